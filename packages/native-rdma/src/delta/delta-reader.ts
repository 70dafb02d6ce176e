import { ByteReader } from '@dwcp/base'
import { corrupt } from '../addon/errors.js'

export const corruptDelta = (reason: string): Error => corrupt('a delta', reason)

/** Returns a reader for a stream of a delta that may come from anybody. */
export const deltaReader = (stream: Uint8Array): ByteReader => new ByteReader(stream, corruptDelta)
