import { isRecord, similarWord } from '@dwcp/base'
import * as v from 'valibot'
import type { OperationCaller } from '../node/operation-types.js'
import { isDryRun } from './entry/dry-run.js'
import { type Operation, operationError } from './entry/operation.js'

/** Both alphabets, with or without padding and line breaks: all that is decoded without a loss. */
const BASE64 = /^[\w+/\r\n-]*(?:=[\r\n]*){0,2}$/

/** What other tools call a dry run, in lower case and without separators. */
const DRY_RUN = /^(?:is|as)?(?:dryrun(?:mode)?|preview|simulate|simulation|whatif|noop|pretend|(?:check|validate|plan|test)only)$/
/** What other tools call a `value`. An operation that gets none deletes or empties its key. */
const VALUE = /^(?:data|contents?|body|payload|text|bytes|json|newvalue)$/
/** How deep an unknown argument is searched for a dry run. */
const DEPTH_MAX = 3

type Schema = Readonly<Record<string, unknown>>

/**
 * Refuses what the schema of an operation would silently drop or alter, at any depth.
 *
 * @throws `ERR_CORE_OPERATION` for an unknown argument, an argument in the query, and text that is not base64.
 */
export function checkArguments(name: string, entry: Operation, args: unknown, { query = '' }: Pick<OperationCaller, 'query'>): void {
  const names = Object.keys('entries' in entry.args && isRecord(entry.args.entries) ? entry.args.entries : {})
  const isForReal = entry.right !== 'view' && !(names.includes('dryRun') && isDryRun(args))
  const refuseDryRun = (shown: string): never => {
    const what = names.includes('dryRun') ? ': did you mean "dryRun"?' : ', and would have been carried out.'
    throw operationError(`"${name}" has no argument ${shown}${what} Nothing was done`)
  }
  for (const [key, text] of new URLSearchParams(query)) {
    const given = isRecord(args) ? args : {}
    const shown = JSON.stringify(key.slice(0, 64))
    const isDry = isForReal && asksForDryRun(key, text !== 'false')
    const meant = meantBy(key, names) ?? (isDry ? 'dryRun' : undefined)
    // A parameter that only repeats what the body says does no harm.
    if (meant === undefined || text === (JSON.stringify(given[meant]) ?? 'false') || text === given[meant]) continue
    if (!names.includes(meant)) refuseDryRun(shown)
    throw operationError(`"${name}" takes no query parameter ${shown}: give "${meant}" in the JSON body. Nothing was done`)
  }
  const onUnknown = (path: string, key: string, given: Schema, known: readonly string[]): void => {
    const shown = JSON.stringify(path + key.slice(0, 64))
    const meant = meantBy(
      key,
      known.filter((one) => given[one] === undefined),
    )
    if (meant !== undefined) throw operationError(`"${name}" has no argument ${shown}: did you mean "${path}${meant}"? Nothing was done`)
    if (isForReal && asksForDryRun(key, given[key])) refuseDryRun(shown)
    const advice = name === 'run' && key === 'durable' ? ': call "run-durable"' : ' in the version of this node'
    throw operationError(`"${name}" has no argument ${shown}${advice}. Nothing was done`)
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
}

const lettersOf = (key: string): string => key.toLowerCase().replace(/[-_\s]/g, '')

const meantBy = (key: string, known: readonly string[]): string | undefined =>
  similarWord(key, known) ?? (known.includes('value') && VALUE.test(lettersOf(key)) ? 'value' : undefined)

function asksForDryRun(key: string, value: unknown, depth = 0): boolean {
  if (value === false || value === undefined) return false
  if (DRY_RUN.test(lettersOf(key)) || similarWord(key, ['dryRun']) !== undefined) return true
  return depth < DEPTH_MAX && isRecord(value) && Object.entries(value).some(([inner, one]) => asksForDryRun(inner, one, depth + 1))
}

const isSchema = (schema: unknown): schema is v.GenericSchema => isRecord(schema) && '~run' in schema

const descriptionOf = (schema: Schema): string | undefined => (isSchema(schema) ? v.getDescription(schema) : undefined)

/** A last group of one character holds no byte. */
const isBase64 = (text: string): boolean => BASE64.test(text) && text.replace(/[=\r\n]/g, '').length % 4 !== 1
