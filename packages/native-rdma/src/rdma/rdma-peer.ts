import { checkArray } from '@dwcp/base'
import type { Addon, NativeHandle } from '../addon/addon.js'
import { checkInteger } from '../addon/check-arguments.js'
import { closed, rdmaError } from '../addon/errors.js'
import { checkWait, type Jobs, type RdmaWaitOptions, TIMEOUT_MS, watch } from './rdma-jobs.js'
import { parseRemote, type RdmaRegion, type Regions } from './rdma-region.js'

/** One range of a batch, in bytes. @public */
export interface RdmaPiece {
  readonly offset: number
  readonly remoteOffset: number
  readonly length: number
}

/** The options of `batch`. @public */
export interface RdmaBatchOptions extends RdmaWaitOptions {
  /** @defaultValue `'write'` */
  readonly direction?: 'write' | 'read'
}

/**
 * Another endpoint. Offsets and lengths are in bytes, and a range outside of either region throws a `RangeError` at once. Operations that
 * are under way together may be carried out in any order. One that fails, is aborted or takes too long ends the peer: the others reject
 * too, and each may have been carried out in part, or still be. They reject with `ERR_NATIVE_PEER_LOST`, `ERR_NATIVE_TIMEOUT`,
 * `ERR_NATIVE_CLOSED` or the signal's reason.
 *
 * @public
 */
export interface RdmaPeer extends AsyncDisposable {
  /** Resolves when the bytes are in the peer's memory. No JavaScript runs there. */
  write(region: RdmaRegion, offset: number, remote: string, remoteOffset: number, length: number, options?: RdmaWaitOptions): Promise<void>
  read(region: RdmaRegion, offset: number, remote: string, remoteOffset: number, length: number, options?: RdmaWaitOptions): Promise<void>
  /** Writes or reads up to 1,048,576 pieces with one promise. */
  batch(region: RdmaRegion, remote: string, pieces: readonly RdmaPiece[], options?: RdmaBatchOptions): Promise<void>
  /** Sends an integer from 0 to 2^53 - 1 to the peer's `receive`, after all earlier operations have succeeded. Resolves when it is sent. */
  notify(value: number, options?: RdmaWaitOptions): Promise<void>
  /** Waits for the operations that are under way, and ends the peer. */
  close(): Promise<void>
}

/** What the peers of one endpoint share. */
export interface PeerContext {
  readonly addon: Addon
  readonly endpoint: NativeHandle<'endpoint'>
  readonly jobs: Jobs
  readonly regions: Regions
  readonly peers: Set<Peer>
  readonly isShm: boolean
}

const PIECES_MAX = 1 << 20
const POLLED_BYTES_MAX = 4096
/** The addon copies the numbers at once, so all single operations share this. */
const onePiece = new Float64Array(3)

export class Peer implements RdmaPeer {
  readonly #context: PeerContext
  readonly #link: NativeHandle<'link'>
  readonly #token: Uint8Array
  readonly #pending = new Map<number, (reason: unknown) => void>()
  #refusal: Error | undefined
  #closing: Promise<void> | undefined
  #onIdle: (() => void) | undefined
  #lastRemote: { readonly text: string; readonly bytes: Uint8Array } | undefined

  constructor(context: PeerContext, link: NativeHandle<'link'>, token: Uint8Array) {
    this.#context = context
    this.#link = link
    this.#token = token
    context.peers.add(this)
  }

  readonly write: RdmaPeer['write'] = this.#single('write')
  readonly read: RdmaPeer['read'] = this.#single('read')

  batch(region: RdmaRegion, remote: string, pieces: readonly RdmaPiece[], options: RdmaBatchOptions = {}): Promise<void> {
    const { direction = 'write' } = options
    if (direction !== 'write' && direction !== 'read') throw new TypeError(`direction must be write or read, not ${String(direction)}`)
    checkArray('pieces', pieces)
    checkInteger('the number of pieces', pieces.length, 0, PIECES_MAX)
    const numbers = new Float64Array(3 * pieces.length)
    let at = 0
    for (const piece of pieces) {
      numbers[at++] = numberOf(piece.offset)
      numbers[at++] = numberOf(piece.remoteOffset)
      numbers[at++] = numberOf(piece.length)
    }
    return this.#transfer(direction, region, remote, numbers, options)
  }

  notify(value: number, options: RdmaWaitOptions = {}): Promise<void> {
    checkInteger('value', value, 0, Number.MAX_SAFE_INTEGER)
    const { addon, endpoint, isShm } = this.#context
    return this.#run('notification', isShm, options, (job) => addon.fabricNotify(endpoint, this.#link, job, this.#token, value))
  }

  close(): Promise<void> {
    this.#refusal ??= closed('the peer')
    this.#closing ??= new Promise<void>((resolve) => {
      this.#onIdle = resolve
      if (this.#pending.size === 0) resolve()
    }).then(() => this.end(closed('the peer')))
    return this.#closing
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  /** Rejects all operations, and all later ones. */
  end(reason: Error): void {
    this.#refusal ??= reason
    this.#context.peers.delete(this)
    this.#context.addon.fabricDisconnect(this.#context.endpoint, this.#link)
    for (const fail of this.#pending.values()) fail(reason)
  }

  #single(what: 'write' | 'read'): RdmaPeer['write'] {
    return (region, offset, remote, remoteOffset, length, options = {}) => {
      onePiece.set([numberOf(offset), numberOf(remoteOffset), numberOf(length)])
      return this.#transfer(what, region, remote, onePiece, options)
    }
  }

  #transfer(what: 'write' | 'read', region: RdmaRegion, remote: string, pieces: Float64Array, options: RdmaWaitOptions): Promise<void> {
    const { addon, endpoint, regions, isShm } = this.#context
    if (this.#lastRemote === undefined || this.#lastRemote.text !== remote) this.#lastRemote = { text: remote, bytes: parseRemote(remote) }
    const { bytes } = this.#lastRemote
    const isPolled = isShm && pieces.length === 3 && (pieces[2] ?? 0) <= POLLED_BYTES_MAX
    return this.#run(what, isPolled, options, (job) =>
      addon.fabricTransfer(endpoint, this.#link, job, regions.handleOf(region), bytes, pieces, what === 'read'),
    )
  }

  #run(what: string, isPolled: boolean, options: RdmaWaitOptions, submit: (job: number) => boolean): Promise<void> {
    if (this.#refusal !== undefined) return Promise.reject(this.#refusal)
    if (options.signal?.aborted) return Promise.reject(options.signal.reason)
    checkWait(options)
    const { addon, jobs } = this.#context
    const job = jobs.nextNumber()
    if (!submit(job)) throw new RangeError(`the offsets and lengths of a ${what} must be integers, and lie within both regions`)
    return new Promise((resolve, reject) => {
      let endWatch = (): void => {}
      const leave = (): void => {
        endWatch()
        jobs.forget(job)
        this.#pending.delete(job)
        if (this.#pending.size === 0) this.#onIdle?.()
      }
      const fail = (reason: unknown): void => {
        leave()
        reject(reason)
      }
      this.#pending.set(job, fail)
      jobs.expect(job, (error) => {
        if (error !== 0)
          return this.end(lost(`a ${what} has failed (${addon.fabricDescribe(error)}): the peer is gone, or refuses the key`))
        leave()
        resolve()
      })
      if (isPolled) jobs.poll()
      if (!this.#pending.has(job)) return
      endWatch = watch(`a ${what}`, { ...options, timeoutMs: options.timeoutMs ?? TIMEOUT_MS }, (reason) => {
        fail(reason)
        this.end(lost(`a ${what} was given up, which has ended the peer`))
      })
    })
  }
}

/** A Float64Array would turn a string or null into a number. The addon refuses NaN. */
const numberOf = (value: unknown): number => (typeof value === 'number' ? value : Number.NaN)

const lost = (what: string): Error => rdmaError('ERR_NATIVE_PEER_LOST', what)
