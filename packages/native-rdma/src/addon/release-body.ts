import { isArrayBuffer } from 'node:util/types'
import { addonWith } from './addon.js'

/**
 * Returns the memory of a received body, or of another result of the addon, for reuse by the next one, sooner than the garbage collector
 * would. Do not use the bytes afterwards. It does nothing for an array that does not span its whole buffer. @public
 */
export function releaseBody(body: Uint8Array): void {
  const { buffer } = body
  if (isArrayBuffer(buffer) && body.byteLength === buffer.byteLength) addonWith('stream').addon?.streamGiveBack(buffer)
}
