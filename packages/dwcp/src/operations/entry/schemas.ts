// The schemas that several operations share. None uses `transform` or `check`, which JSON Schema cannot express.

import * as v from 'valibot'
import type { RunOptions } from '../../scheduling/run-options.js'

type Maybe<T> = v.OptionalSchema<v.GenericSchema<unknown, T>, undefined>

export const Text: v.GenericSchema<string> = v.pipe(v.string(), v.minLength(1), v.maxLength(4096))
export const Amount: v.GenericSchema<number> = v.pipe(v.number(), v.minValue(0))
export const Count: v.GenericSchema<number> = v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(Number.MAX_SAFE_INTEGER))
export const Flag: Maybe<boolean> = v.optional(v.boolean())
export const JobKey: Maybe<string> = v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(256)))
export const Base64: v.GenericSchema<string> = v.pipe(v.string(), v.description('base64'))
/** Its messages do not repeat a value, which may be a secret. */
export const EnvValues: v.GenericSchema<Record<string, string>> = v.record(
  v.string(),
  v.string('it must be a string'),
  'it must be an object of names and values',
)
export const NoArguments: v.GenericSchema<unknown, object> = v.object({})
export const NoResult: v.GenericSchema<null> = v.null()
/** An object whose fields the reference of the SDK describes. */
export const Described = (type: string): v.GenericSchema<unknown, object> => v.pipe(v.object({}), v.description(type))
/** A later version may add values, so any text passes. */
export const StatusName: v.GenericSchema<string> = v.pipe(Text, v.description('WorkloadStatusName'))
export const StateName: v.GenericSchema<string> = v.pipe(Text, v.description('WorkloadState'))
export const ReadProgress: v.GenericSchema<{ readonly readBytes: number }> = v.object({ readBytes: Count })
const STATUS = {
  id: Text,
  uid: v.optional(Text),
  status: v.optional(StatusName),
  state: StateName,
  epoch: Count,
  owner: v.optional(Text),
  durable: v.optional(Described('DurableStatus')),
}
export const Status: v.GenericSchema<unknown, { readonly id: string }> = v.object(STATUS)
export const StartedStatus: v.GenericSchema<unknown, { readonly id: string }> = v.object({
  ...STATUS,
  isNew: Flag,
  ignored: v.optional(v.string()),
  pending: v.optional(v.string()),
  bridge: v.optional(v.object({ name: Text, mac: Text })),
})
export const UpgradedStatus: v.GenericSchema<unknown, { readonly id: string; readonly isDryRun?: boolean | undefined }> = v.object({
  ...STATUS,
  upgrade: v.optional(Described('UpgradeReport')),
  note: v.optional(Text),
  isDryRun: Flag,
})

type PlacementEntries = {
  readonly [Name in 'id' | 'on' | 'demand' | 'nodeLabels' | 'domain']: v.OptionalSchema<
    v.GenericSchema<unknown, NonNullable<RunOptions[Name]>>,
    undefined
  >
}

/** It lets any key pass, since a start has a better message for a wrong one. */
const Demand = v.pipe(
  v.record(v.string(), Amount),
  v.metadata({ jsonSchema: { type: 'object', properties: { cpuMilli: { type: 'number' }, memoryBytes: { type: 'number' } } } }),
)

/** The name of a new workload, and where it may run. */
export const Placement: v.ObjectSchema<PlacementEntries, undefined> = v.object({
  id: v.optional(Text),
  on: v.optional(Text),
  demand: v.optional(Demand),
  nodeLabels: v.optional(v.record(v.string(), v.string())),
  domain: v.optional(v.picklist(['trusted', 'any'])),
})
