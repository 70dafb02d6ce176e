import { createHash, randomBytes } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { isIP } from 'node:net'

const MAX_SESSIONS = 64

const secret = (bytes = 24): string => randomBytes(bytes).toString('base64url')
/** Secrets are compared by their digests, so that the time taken reveals nothing about them. */
const digest = (text: string): string => createHash('sha256').update(text).digest('hex')

/** Decides who may use the dashboard. Sessions end with the process. */
export class Access {
  /** Browsers send a cookie to every port of a host. A path that nobody can guess keeps ours from other servers there. */
  readonly root: string = `/${secret(9)}/`
  readonly #host: string
  readonly #onLogin: () => void
  #sessions: readonly string[] = []
  #token = secret()

  constructor(host: string, onLogin: () => void) {
    this.#host = host.toLowerCase()
    this.#onLogin = onLogin
  }

  /** The token is in the fragment, so that a program that previews links does not use it up. */
  get loginPath(): string {
    return `${this.root}#${this.#token}`
  }

  /** Refuses other sites, also those whose name was pointed at this address. The port is free, because a tunnel may change it. */
  isOwnSite({ method, headers: { host = '', origin } }: IncomingMessage): boolean {
    const name = host.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')
    const isOwnHost = name === this.#host || name === 'localhost' || isIP(name) !== 0
    return isOwnHost && (origin === undefined ? method === 'GET' : origin === `http://${host}`)
  }

  /** Trades the current token for a session cookie. */
  logIn(token: string): string | undefined {
    if (digest(token) !== digest(this.#token)) return undefined
    const cookie = `dwcp=${secret()}`
    this.#sessions = [...this.#sessions, digest(cookie)].slice(-MAX_SESSIONS)
    this.#token = secret()
    this.#onLogin()
    return `${cookie}; Path=${this.root}; HttpOnly; SameSite=Strict`
  }

  isLoggedIn({ headers: { cookie = '' } }: IncomingMessage): boolean {
    return cookie.split('; ').some((each) => this.#sessions.includes(digest(each)))
  }
}
