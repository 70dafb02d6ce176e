import { once } from 'node:events'
import { type IncomingMessage, request as requestHttp } from 'node:http'
import { request as requestHttps } from 'node:https'
import { messageOf, readJsonLines, readStreamLimited, writeAddress } from '@dwcp/base'
import { cliError, usageError } from '../../errors.js'
import { readText } from '../../files/text-files.js'

const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount'
const LIMIT = { maxBytes: 256 << 20, refuse: (text: string): Error => cliError('ERR_CLI_KUBE', text) }
const ANSWER_MS = 30_000
/** A connection that has died silently looks like a quiet watch, so each watch is ended after this time. */
const WATCH_SECONDS = 300

/** Reads the JSON body of an answer or a request of Kubernetes. */
export const readJson = async <Body>(message: IncomingMessage): Promise<Body> =>
  JSON.parse((await readStreamLimited(message, 'a message of Kubernetes', LIMIT)).toString())

/** Calls the Kubernetes API with the service account of this pod, or through a proxy that adds the credentials. */
export class KubeApi {
  readonly #url: string
  readonly #isInPod: boolean
  readonly #signal: AbortSignal

  constructor(proxy: string | undefined, signal: AbortSignal) {
    const { KUBERNETES_SERVICE_HOST: host = '', KUBERNETES_SERVICE_PORT: port = '443' } = process.env
    if (proxy === undefined && host === '') throw usageError('this is no pod: give --kube-api with the address of "kubectl proxy"')
    if (proxy !== undefined && !/^https?:\/\/./.test(proxy))
      throw usageError(`--kube-api ${proxy}: write a URL, such as http://127.0.0.1:8001`)
    this.#url = proxy ?? `https://${writeAddress({ host, port: Number(port) })}`
    this.#isInPod = proxy === undefined
    this.#signal = signal
  }

  /** Reads an object, or changes it by a JSON merge patch. @throws `ERR_CLI_KUBE` */
  async call<Body>(path: string, patch?: object): Promise<Body> {
    return readJson(await this.#open(path, ANSWER_MS, patch))
  }

  /** Gives the changes of a list for some minutes. @param path - Has a query with the `resourceVersion` of the list. */
  async *watch(path: string): AsyncGenerator {
    const response = await this.#open(`${path}&watch=1&timeoutSeconds=${WATCH_SECONDS}`, WATCH_SECONDS * 1000 + ANSWER_MS)
    try {
      yield* readJsonLines(response, LIMIT.maxBytes)
    } finally {
      response.destroy()
    }
  }

  async #open(path: string, timeout: number, patch?: object): Promise<IncomingMessage> {
    const method = patch ? 'PATCH' : 'GET'
    try {
      // The kubelet replaces the token before it expires, so it is read for each call.
      const [token, ca] = this.#isInPod
        ? await Promise.all(['token', 'ca.crt'].map((file) => readText(`${ACCOUNT}/${file}`, 'reading')))
        : []
      const headers = { 'content-type': 'application/merge-patch+json', ...(token && { authorization: `Bearer ${token.trim()}` }) }
      const options = { method, headers, timeout, signal: this.#signal, ...(ca && { ca }) }
      const request = (this.#url.startsWith('https:') ? requestHttps : requestHttp)(new URL(path, this.#url), options)
      request.on('error', () => undefined).on('timeout', () => request.destroy(new Error(`no answer within ${timeout} ms`)))
      const [response] = await once(request.end(JSON.stringify(patch)), 'response')
      if (response.statusCode === 200) return response
      throw new Error(`${response.statusCode}: ${(await readJson<{ readonly message?: string }>(response)).message}`)
    } catch (cause) {
      throw cliError('ERR_CLI_KUBE', `${method} ${path} at ${this.#url}: ${messageOf(cause)}`, cause)
    }
  }
}
