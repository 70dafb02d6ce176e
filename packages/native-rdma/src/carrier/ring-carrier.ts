import { checkBoolean, checkBytes } from '@dwcp/base'
import { type Addon, addonWith, type Backend, type NativeHandle } from '../addon/addon.js'
import { unavailable } from '../addon/errors.js'
import { type FrameStream, type FrameStreamOptions, streamSettings } from '../stream/stream-contract.js'
import { NativeFrameStream } from '../stream/stream-native.js'

/**
 * One end of a stream that is written straight into the peer's memory. The caller sends its invitation; the called end opens its stream
 * and answers with its own invitation; then the caller opens its stream. Dispose of it in any case: that leaves an opened stream alone.
 *
 * @public
 */
export interface PreparedCarrier extends Disposable {
  /** It lets its holder write into this end's memory, so send it only over an authenticated session. It is valid for one stream. */
  readonly invitation: Uint8Array
  /** @throws `ERR_NATIVE_UNAVAILABLE`, with the reason why the peer cannot be reached this way. */
  open(invitation: Uint8Array, options: Omit<FrameStreamOptions, 'backend' | 'received'>): FrameStream
}

/** Whether this host can carry streams in shared memory. Where it cannot, they stay on TCP. @public */
export function sharedMemoryBackend(): Backend {
  return addonWith('shared').backend
}

/**
 * Prepares a stream to another process of the same user and network namespace. It takes 4 MiB, of which only used pages are resident.
 *
 * @throws `ERR_NATIVE_UNAVAILABLE`
 * @public
 */
export function prepareSharedMemory({ isCaller }: { readonly isCaller: boolean }): PreparedCarrier {
  checkBoolean('isCaller', isCaller)
  const { addon, backend } = addonWith('shared')
  if (addon === undefined) throw unavailable('shared memory', backend.reason)
  return preparedCarrier('shared memory', addon, backend, addon.carrierPrepareShared(isCaller))
}

/** @param handle - A string is the reason why the addon has made no carrier. */
export function preparedCarrier(name: string, addon: Addon, backend: Backend, handle: NativeHandle<'carrier'> | string): PreparedCarrier {
  if (typeof handle === 'string') throw unavailable(name, handle)
  const close = (): void => addon.carrierClose(handle)
  return {
    invitation: addon.carrierInvitation(handle),
    open(invitation, options) {
      try {
        checkBytes('invitation', invitation)
        const settings = streamSettings(options)
        const seal = settings.secrets && addonWith('seal')
        const problem = seal && !seal.addon ? seal.backend.reason : addon.carrierJoin(handle, invitation)
        if (problem !== '') throw unavailable(name, problem)
        return new NativeFrameStream(addon, backend, handle, new Uint8Array(0), settings)
      } finally {
        close()
      }
    },
    [Symbol.dispose]: close,
  }
}
