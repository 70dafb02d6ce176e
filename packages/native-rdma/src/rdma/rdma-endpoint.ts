import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkObject, checkString } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { type Addon, addonWith, type NativeHandle } from '../addon/addon.js'
import { closed, tooManyNotifications, unavailable } from '../addon/errors.js'
import { checkWait, Jobs, type RdmaWaitOptions, watch } from './rdma-jobs.js'
import { Peer, type PeerContext, type RdmaPeer } from './rdma-peer.js'
import { providersToTry } from './rdma-providers.js'
import { type RdmaRegion, type RdmaRegionOptions, REMOTE_BYTES, Regions } from './rdma-region.js'
import { reserveShmFile, whyNoShm } from './shm-limits.js'

/** The options of {@link openRdma}. @public */
export interface RdmaOptions {
  /** A provider of libfabric. @defaultValue `DWCP_RDMA_PROVIDER`, or the first of `verbs;ofi_rxm`, `tcp;ofi_rxm` and `shm` that opens */
  readonly provider?: string | undefined
  /** The local IP address of the device. `shm` ignores it. @defaultValue the provider's first device */
  readonly host?: string | undefined
}

/** One end of RDMA, with a native thread that serves its peers. It keeps the event loop alive until it is closed. @public */
export interface RdmaEndpoint extends AsyncDisposable {
  readonly provider: string
  /** What a peer passes to `connect`. Its holder can send notifications to this endpoint. */
  readonly address: string
  /**
   * Registers new memory of 1 byte to 4 GiB, until the region or the endpoint is closed.
   *
   * @throws `ERR_NATIVE_OUT_OF_MEMORY`, which names the limit of pinned memory; `ERR_NATIVE_CLOSED`
   */
  allocate(lengthBytes: number, options?: RdmaRegionOptions): RdmaRegion
  /** Resolves when the peer has answered. @throws `ERR_NATIVE_UNAVAILABLE`, `ERR_NATIVE_PEER_LOST`, `ERR_NATIVE_TIMEOUT` */
  connect(address: string, options?: RdmaWaitOptions): Promise<RdmaPeer>
  /**
   * Waits for notifications, and takes all that have arrived. Those of one peer are in order. Up to 65,536 are kept.
   *
   * @throws `ERR_NATIVE_TOO_LARGE` in place of those that were dropped; `ERR_NATIVE_TIMEOUT`, `ERR_NATIVE_CLOSED`
   */
  receive(options?: RdmaWaitOptions): Promise<number[]>
  /** Rejects what is under way, and closes all peers and regions. */
  close(): Promise<void>
}

const TOKEN_BYTES = 8
/** The thread is given up after this time. With `shm` it can wait for ever for a lock that a killed peer holds. */
const CLOSE_MS = 5000
const CLOSING_JOB = 0
/** For up to 10 ms after a connection has broken, rxm still uses it, so a new peer may fail at first. */
const CONNECT_TRIES = 4
const CONNECT_PAUSE_MS = 12

/**
 * Opens libfabric and an endpoint, off the event loop.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE`, with the reason of each provider.
 * @public
 */
export async function openRdma(options: RdmaOptions = {}): Promise<RdmaEndpoint> {
  checkObject('options', options)
  const { provider, host = '' } = options
  if (typeof host !== 'string' || typeof (provider ?? '') !== 'string') throw new TypeError('provider and host must be strings')
  const { addon, backend } = addonWith('fabric')
  if (addon === undefined) throw unavailable('RDMA', backend.reason)
  const problems = new Set<string>()
  for (const name of providersToTry(provider)) {
    const handle = await addon.fabricOpen(name, host)
    if (typeof handle === 'string') {
      problems.add(handle)
      continue
    }
    const found = name === 'shm' ? addon.fabricProbe(name) : ''
    const shmVersion = typeof found === 'string' ? undefined : found.version
    const endpoint = new Endpoint(addon, handle, name, shmVersion)
    const refusal = shmVersion === undefined ? undefined : whyNoShm(shmVersion)
    if (refusal === undefined) return endpoint
    await endpoint.close()
    problems.add(refusal)
  }
  throw unavailable('RDMA', [...problems].join(', and '))
}

interface Receiver {
  readonly resolve: (values: number[]) => void
  readonly reject: (reason: unknown) => void
}

class Endpoint implements RdmaEndpoint {
  readonly provider: string
  readonly address: string
  readonly #context: PeerContext
  readonly #receivers = new Set<Receiver>()
  /** A peer that connects reads the first byte of this, into the second byte of its own. The values mean nothing. */
  readonly #greeting: RdmaRegion
  /** The version of libfabric, if the provider is `shm`, whose files differ between versions. */
  readonly #shmVersion: string | undefined
  #closing: Promise<void> | undefined

  constructor(addon: Addon, endpoint: NativeHandle<'endpoint'>, provider: string, shmVersion: string | undefined) {
    const jobs = new Jobs(addon, endpoint)
    const regions = new Regions(addon, endpoint)
    this.provider = provider
    this.#shmVersion = shmVersion
    this.#context = { addon, endpoint, jobs, regions, peers: new Set(), isShm: provider === 'shm' }
    this.#greeting = regions.allocate(2, { remote: 'read-write' })
    const token = randomBytes(TOKEN_BYTES)
    const name = addon.fabricStart(endpoint, token, () => {
      jobs.take()
      this.#serveReceivers()
    })
    this.address = `${provider}/${token.toString('hex')}/${this.#greeting.remote}/${Buffer.from(name).toString('hex')}${shmVersion ? `/${shmVersion}` : ''}`
  }

  allocate(lengthBytes: number, options?: RdmaRegionOptions): RdmaRegion {
    this.#checkOpen()
    return this.#context.regions.allocate(lengthBytes, options)
  }

  async connect(address: string, options: RdmaWaitOptions = {}): Promise<RdmaPeer> {
    this.#checkOpen()
    checkWait(options)
    checkString('address', address)
    const [provider, token, greeting, name, version = this.#shmVersion] = address.split('/')
    if (token?.length !== 2 * TOKEN_BYTES || greeting?.length !== 2 * REMOTE_BYTES || name === undefined)
      throw new TypeError('address must be the `address` of an endpoint')
    if (provider !== this.provider) throw unavailable('RDMA with this peer', `it uses ${provider}, and this endpoint ${this.provider}`)
    if (version !== this.#shmVersion)
      throw unavailable(
        'shm with this peer',
        `it has loaded libfabric ${version}, and this process ${this.#shmVersion}: restart the older one`,
      )
    using _room = this.#shmVersion === undefined ? undefined : reserveShmFile()
    for (let tries = 1; tries < CONNECT_TRIES; tries += 1) {
      try {
        return await this.#greet(name, token, greeting, options)
      } catch (error) {
        if (!isDwcpError(error, 'ERR_NATIVE_PEER_LOST')) throw error
        await sleep(CONNECT_PAUSE_MS)
      }
    }
    return await this.#greet(name, token, greeting, options)
  }

  receive(options: RdmaWaitOptions = {}): Promise<number[]> {
    return new Promise((resolve, reject) => {
      this.#checkOpen()
      checkWait(options)
      const leaving =
        <Value>(settle: (value: Value) => void) =>
        (value: Value): void => {
          endWatch()
          this.#receivers.delete(receiver)
          settle(value)
        }
      const receiver: Receiver = { resolve: leaving(resolve), reject: leaving(reject) }
      const endWatch = watch('the wait for a notification', options, receiver.reject)
      this.#receivers.add(receiver)
      this.#serveReceivers(this.#context.isShm && this.#receivers.size === 1 ? this.#context.jobs.patienceUs() : 0)
    })
  }

  close(): Promise<void> {
    const { addon, endpoint, jobs, regions, peers } = this.#context
    this.#closing ??= new Promise((resolve) => {
      for (const peer of peers) peer.end(closed('the endpoint'))
      for (const receiver of this.#receivers) receiver.reject(closed('the endpoint'))
      const finish = (): void => {
        clearTimeout(timer)
        regions.close()
        addon.fabricRelease(endpoint)
        resolve()
      }
      const timer = setTimeout(finish, CLOSE_MS)
      jobs.expect(CLOSING_JOB, finish)
      addon.fabricClose(endpoint)
    })
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #greet(name: string, token: string, greeting: string, options: RdmaWaitOptions): Promise<RdmaPeer> {
    this.#checkOpen()
    const link = this.#context.addon.fabricConnect(this.#context.endpoint, Buffer.from(name, 'hex'))
    if (typeof link === 'string') throw unavailable('RDMA with this peer', link)
    const peer = new Peer(this.#context, link, Buffer.from(token, 'hex'))
    try {
      await peer.read(this.#greeting, 1, greeting, 0, 1, options)
      return peer
    } catch (error) {
      await peer.close()
      throw error
    }
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw closed('the endpoint')
  }

  #serveReceivers(patienceUs = 0): void {
    for (const receiver of this.#receivers) {
      const taken = this.#context.addon.fabricTakeNotifications(this.#context.endpoint, patienceUs)
      if (taken === undefined) return
      if (typeof taken === 'number') receiver.reject(tooManyNotifications(taken))
      else receiver.resolve(Array.from(taken))
    }
  }
}
