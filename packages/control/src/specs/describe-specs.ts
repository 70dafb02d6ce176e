import { isRecord } from '@dwcp/base'
import * as v from 'valibot'
import { KINDS } from './check-specs.js'

/**
 * A spec among the arguments or in the result of an operation. It lets any mapping pass, because `checkSpecs` has better messages. Its
 * metadata tells OpenAPI the keys of each kind.
 */
export const SpecSchema: v.GenericSchema<unknown, object> = v.pipe(
  v.looseObject({}),
  v.description('Spec'),
  v.metadata({ jsonSchema: { description: 'Spec', oneOf: Object.values(KINDS).map(describe) } }),
)

/** The keys and types of a schema of `check-specs.ts` as JSON Schema. That file's own checks are left out. */
function describe(schema: unknown): object {
  const { item, literal, options, pipe, type, value, wrapped } = isRecord(schema) ? schema : {}
  const steps = Array.isArray(pipe) ? pipe.filter(isRecord) : []
  const entries = steps.map(({ metadata }) => isRecord(metadata) && metadata['entries']).find(isRecord)
  const record = steps.find((step) => step['type'] === 'record')
  if (entries !== undefined) {
    const fields = Object.entries(entries)
    const required = fields.flatMap(([key, field]) => (isRecord(field) && field['type'] === 'optional' ? [] : key))
    return { type: 'object', properties: Object.fromEntries(fields.map(([key, field]) => [key, describe(field)])), required }
  }
  if (record !== undefined) return describe(record)
  if (type === 'optional') return describe(wrapped)
  if (type === 'record') return { type: 'object', additionalProperties: describe(value) }
  if (type === 'array') return { type, items: describe(item) }
  if (type === 'unknown') return {}
  if (type === 'literal') return { const: literal }
  if (type === 'picklist') return { enum: options }
  if (type === 'union' && Array.isArray(options)) return { anyOf: options.map(describe) }
  // The only custom types are a program and an image, which are texts in JSON.
  return { type: type === 'custom' ? 'string' : type }
}
