import { DwcpError, isDwcpError } from '@dwcp/interface'

/**
 * - `ERR_HDE_BASELINE_MISSING`: the frames need a baseline that is not here, or that does not fit the regions.
 * - `ERR_HDE_DICTIONARY_MISSING`: the frame needs a dictionary that is not here. `details.digest` is the beginning of its digest.
 * - `ERR_HDE_CORRUPT`: a frame is damaged or out of order.
 * - `ERR_HDE_LIMIT`: a frame, a chunk or a region exceeds a limit.
 * - `ERR_HDE_VERSION`: a frame has a format version that this build does not support.
 * - `ERR_HDE_STATE`: an encoder or decoder that is closed, busy or broken was used.
 * - `ERR_HDE_SOURCE_CHANGED`: a file was written to while it was in use.
 * - `ERR_HDE_STORE_FULL`: an object does not fit into a baseline store beside the objects in use.
 * - `ERR_HDE_STORE_DAMAGED`: a baseline store read damaged bytes, and dropped the objects that they belong to.
 * - `ERR_HDE_STORE_LOCKED`: another process has the directory of a baseline store.
 *
 * @public
 */
export type HdeErrorCode =
  | 'ERR_HDE_BASELINE_MISSING'
  | 'ERR_HDE_DICTIONARY_MISSING'
  | 'ERR_HDE_CORRUPT'
  | 'ERR_HDE_LIMIT'
  | 'ERR_HDE_VERSION'
  | 'ERR_HDE_STATE'
  | 'ERR_HDE_SOURCE_CHANGED'
  | 'ERR_HDE_STORE_FULL'
  | 'ERR_HDE_STORE_DAMAGED'
  | 'ERR_HDE_STORE_LOCKED'

export function corrupt(message: string, details: Readonly<Record<string, unknown>> = {}, cause?: unknown): DwcpError<HdeErrorCode> {
  const text = `invalid data: ${message}. The stream cannot continue: start it again, and without a baseline if it had one`
  return new DwcpError('ERR_HDE_CORRUPT', text, cause === undefined ? { details } : { details, cause })
}

/** Runs a kernel on bytes from a peer. If it refuses them, this throws `ERR_HDE_CORRUPT` with the message. */
export async function unlessCorrupt<Result>(message: string, decode: () => Promise<Result>): Promise<Result> {
  try {
    return await decode()
  } catch (error) {
    throw isDwcpError(error, 'ERR_NATIVE_CORRUPT') ? corrupt(message, {}, error) : error
  }
}

export function unsupportedVersion(what: string, version: number, spoken: number): DwcpError<HdeErrorCode> {
  const text = `unsupported format version ${version} of ${what}: this side supports up to ${spoken}. Update the older side`
  return new DwcpError('ERR_HDE_VERSION', text, { details: { version, spoken: [spoken] } })
}

export function sourceChanged(path: string): DwcpError<HdeErrorCode> {
  const text = `${path} changed while it was read: open it again once nobody writes to it, or use a copy or a snapshot of it`
  return new DwcpError('ERR_HDE_SOURCE_CHANGED', text, { details: { path }, retryable: true })
}

export function limitExceeded(what: string, value: number, limit: number, remedy: string): DwcpError<HdeErrorCode> {
  return new DwcpError('ERR_HDE_LIMIT', `limit exceeded: ${what} is ${value}, and at most ${limit} is allowed; ${remedy}`, {
    details: { what, value, limit },
  })
}
