import { checkObject, checkString } from '@dwcp/base'
import type { Addon, NativeHandle } from '../addon/addon.js'
import { checkInteger, checkOptions } from '../addon/check-arguments.js'
import { closed, outOfMemory, unavailable } from '../addon/errors.js'

/** The options of `allocate`. @public */
export interface RdmaRegionOptions {
  /** What a peer that has the region's `remote` may do. @defaultValue `'none'` */
  readonly remote?: 'none' | 'read' | 'write' | 'read-write'
  /** Keeps the pages in RAM with a provider in software too. A device always pins them. @defaultValue false */
  readonly pin?: boolean
}

/** Registered memory. @public */
export interface RdmaRegion extends Disposable {
  /** Whole pages of its own, which start as zeros. They cannot be transferred, and stay valid after `close`. */
  readonly bytes: Uint8Array
  /** What a peer passes to `write`, `read` and `batch`. It contains the key, so send it only over an authenticated channel. */
  readonly remote: string
  /** Ends the key. A write that has begun may still arrive. With a device, the key ends after the region's own operations. */
  close(): void
}

const ACCESS = ['none', 'read', 'write', 'read-write']
const REGION_BYTES_MAX = 2 ** 32
/** A key, an address and a length. */
export const REMOTE_BYTES = 24

/** The open regions of one endpoint. */
export class Regions {
  readonly #addon: Addon
  readonly #endpoint: NativeHandle<'endpoint'>
  readonly #open = new Map<RdmaRegion, NativeHandle<'region'>>()

  constructor(addon: Addon, endpoint: NativeHandle<'endpoint'>) {
    this.#addon = addon
    this.#endpoint = endpoint
  }

  allocate(lengthBytes: number, options: RdmaRegionOptions = {}): RdmaRegion {
    checkOptions(options)
    const { remote = 'none', pin = false } = options
    checkInteger('lengthBytes', lengthBytes, 1, REGION_BYTES_MAX)
    if (!ACCESS.includes(remote)) throw new TypeError(`remote must be one of ${ACCESS.join(', ')}, not ${remote}`)
    if (typeof pin !== 'boolean') throw new TypeError('pin must be a boolean')
    const made = this.#addon.fabricAllocate(this.#endpoint, lengthBytes, remote.includes('read'), remote.includes('write'), pin)
    if (made === undefined) throw unavailable('a read-only region', "iWARP would let peers write into it: use 'read-write'")
    if (typeof made === 'string') throw outOfMemory(`${lengthBytes} bytes cannot be registered for RDMA`, made)
    // Node does not transfer an addon's buffer. With markAsUntransferable, Node 24 would abort when the thread ends.
    const close = (): void => {
      this.#open.delete(region)
      this.#addon.fabricRevoke(made.handle)
    }
    const region = { bytes: new Uint8Array(made.buffer), remote: Buffer.from(made.remote).toString('hex'), close, [Symbol.dispose]: close }
    this.#open.set(region, made.handle)
    return region
  }

  handleOf(region: RdmaRegion): NativeHandle<'region'> {
    checkObject('region', region)
    const handle = this.#open.get(region)
    if (handle === undefined) throw closed('the region belongs to another endpoint, or')
    return handle
  }

  close(): void {
    for (const region of this.#open.keys()) region.close()
  }
}

export function parseRemote(remote: string): Uint8Array {
  checkString('remote', remote)
  const bytes = Buffer.from(remote, 'hex')
  if (bytes.length !== REMOTE_BYTES) throw new TypeError('remote must be the `remote` of a region')
  return bytes
}
