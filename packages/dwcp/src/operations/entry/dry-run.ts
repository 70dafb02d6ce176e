import { isRecord } from '@dwcp/base'
import * as v from 'valibot'
import type { DryRun } from '../../node/operation-types.js'
import { Flag } from './schemas.js'

interface Previewable {
  readonly args: object
  readonly newArguments?: readonly string[]
  preview?(args: unknown, context: never): Promise<readonly string[] | Omit<DryRun, 'isDryRun'>>
  handle(args: unknown, context: never): Promise<unknown>
}

export const DryRunSchema: v.GenericSchema<DryRun> = v.object({ isDryRun: v.literal(true), effects: v.array(v.string()) })

export const isDryRun = (args: unknown): boolean => isRecord(args) && args['dryRun'] === true

/** Gives an operation that has a `preview` the argument `dryRun`. @throws TypeError if its arguments are not an object. */
export function withDryRun<Entry extends Previewable>(entry: Entry): Entry {
  const { args, newArguments = [] } = entry
  if (entry.preview === undefined) return entry
  if (!isObjectSchema(args)) throw new TypeError('an operation with a preview needs an object schema as args')
  return {
    ...entry,
    args: v.object({ ...args.entries, dryRun: Flag }),
    newArguments: [...newArguments, 'dryRun'],
    async handle(given: unknown, context: never) {
      const { dryRun, ...rest } = isRecord(given) ? given : {}
      if (!dryRun) return entry.handle(rest, context)
      const preview = (await entry.preview?.(rest, context)) ?? []
      return { isDryRun: true, ...('effects' in preview ? preview : { effects: preview }) }
    },
  }
}

export const isObjectSchema = (schema: object): schema is { readonly entries: v.ObjectEntries } => 'entries' in schema
