import type { Digest, Parser } from '@dwcp/interface/internal'
import * as v from 'valibot'

export function parserOf<T>(schema: v.GenericSchema<T>): Parser<T> {
  return (value) => {
    const result = v.safeParse(schema, value)
    return result.success ? result.output : undefined
  }
}

export const Name: v.GenericSchema<string> = v.pipe(v.string(), v.minLength(1), v.maxLength(256))
export const Count: v.GenericSchema<number> = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
export const Reason: v.GenericSchema<string> = v.pipe(v.string(), v.maxLength(4096))
export const DigestSchema: v.GenericSchema<Digest> = v.custom<Digest>(
  (value) => typeof value === 'string' && /^[a-z0-9-]{1,32}:[0-9a-f]{8,128}$/.test(value),
)
