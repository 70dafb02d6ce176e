import { decodeBounded } from '@dwcp/interface/internal'
import { decode } from '@msgpack/msgpack'
import * as v from 'valibot'

/** Returns undefined if the bytes are not a message of this version. */
export type MessageParser<T> = (payload: Uint8Array) => T | undefined

export function messageParser<T>(schema: v.GenericSchema<T>): MessageParser<T> {
  return (payload) => {
    const result = v.safeParse(schema, decodeBounded(payload, decode))
    return result.success ? result.output : undefined
  }
}

export const Name: v.GenericSchema<string> = v.pipe(v.string(), v.minLength(1), v.maxLength(256))
