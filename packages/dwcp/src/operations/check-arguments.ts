import { isRecord, similarWord } from '@dwcp/base'
import * as v from 'valibot'
import { type Operation, operationError } from './operation.js'

/** A call with more unknown arguments than this gets no further warnings. */
const WARNINGS_MAX = 16
/** Both alphabets, with or without padding and line breaks: all that is decoded without a loss. */
const BASE64 = /^[\w+/\r\n-]*(?:=[\r\n]*){0,2}$/

type Schema = Readonly<Record<string, unknown>>

/**
 * Looks for what the schema of an operation would silently drop or alter, at any depth.
 *
 * @returns a warning for each unknown argument that is like no known one.
 * @throws `ERR_CORE_OPERATION` for a misspelt argument, a dry run that the operation lacks, text that is not base64, and with `isStrict`
 * for any unknown argument.
 */
export function checkArguments(name: string, entry: Operation, args: unknown, isStrict: boolean): readonly string[] {
  const warnings: string[] = []
  const onUnknown = (path: string, key: string, given: Schema, known: readonly string[]): void => {
    const shown = JSON.stringify(path + key.slice(0, 64))
    const meant = similarWord(
      key,
      known.filter((one) => given[one] === undefined),
    )
    if (meant !== undefined) throw operationError(`"${name}" has no argument ${shown}: did you mean "${path}${meant}"? Nothing was done`)
    if (entry.right !== 'view' && given[key] !== false && similarWord(key, ['dryRun']) !== undefined)
      throw operationError(`"${name}" has no argument ${shown}, and would have been carried out. Nothing was done`)
    if (isStrict) throw operationError(`"${name}" has no argument ${shown} in the version of this node. Nothing was done`)
    if (warnings.length < WARNINGS_MAX) warnings.push(`"${name}" has no argument ${shown}, and has ignored it`)
  }
  // The depth of the schema bounds the recursion.
  const visit = (schema: unknown, value: unknown, path: string): void => {
    if (!isRecord(schema) || value === undefined) return
    const { entries, item, options, type, wrapped } = schema
    if (wrapped !== undefined) visit(wrapped, value, path)
    else if (typeof value === 'string') {
      if (descriptionOf(schema) === 'base64' && !isBase64(value)) throw operationError(`"${path.slice(0, -1)}" is not base64`)
    } else if (Array.isArray(options))
      visit(
        options.find((one) => isSchema(one) && v.is(one, value)),
        value,
        path,
      )
    else if (Array.isArray(value)) for (const [index, one] of value.entries()) visit(item, one, `${path}${index}.`)
    else if (isRecord(value) && (type === 'record' || isRecord(entries)))
      for (const [key, one] of Object.entries(value)) {
        const fields = isRecord(entries) ? entries : {}
        const field = Object.hasOwn(fields, key) ? fields[key] : type === 'record' ? schema['value'] : schema['rest']
        if (field !== undefined) visit(field, one, `${path}${key.slice(0, 64)}.`)
        else if (one !== undefined && type !== 'loose_object') onUnknown(path, key, value, Object.keys(fields))
      }
  }
  visit(entry.args, args, '')
  return warnings
}

const isSchema = (schema: unknown): schema is v.GenericSchema => isRecord(schema) && '~run' in schema

const descriptionOf = (schema: Schema): string | undefined => (isSchema(schema) ? v.getDescription(schema) : undefined)

/** A last group of one character holds no byte. */
const isBase64 = (text: string): boolean => BASE64.test(text) && text.replace(/[=\r\n]/g, '').length % 4 !== 1
