import * as v from 'valibot'

/** What a machine does when it boots: it joins under this name, and runs a node with these options. */
export interface Boot {
  readonly token: string
  /** The member that has made the token. */
  readonly address: string
  readonly name: string
  readonly node: readonly string[]
}

const HEAD = '#cloud-config\n'
/** cloud-init runs a command once, and the member that admits the machine may be restarting. The token is valid for ten minutes. */
const RETRY = ['sh', '-c', 'for _ in $(seq 120); do "$@" && exit; sleep 5; done; exit 1', 'sh']
const SERVICE = [...RETRY, '/usr/local/bin/dwcp', 'service']
const Config = v.object({ runcmd: v.tuple([v.array(v.string())]) })

/**
 * Writes cloud-init data for an image that has DWCP installed. `dwcp service` makes the user and the unit, and joins at the first address.
 * JSON is YAML, and no shell interprets the words.
 */
export function writeUserData({ address, name, node, token }: Boot): string {
  return `${HEAD}${JSON.stringify({ runcmd: [[...SERVICE, '--token', token, '--node-id', name, '--join', address, ...node]] })}\n`
}

export function readUserData(text: string): Boot {
  const { runcmd } = v.parse(Config, JSON.parse(text.slice(HEAD.length)))
  const [, token = '', , name = '', , address = '', ...node] = runcmd[0].slice(SERVICE.length)
  return { token, address, name, node }
}
