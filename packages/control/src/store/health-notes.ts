// What the owners write about the health of declared workloads. Any member reads it, so a new leader or owner goes on with it.
import * as v from 'valibot'
import type { Declared } from '../plan/declared.js'
import type { CheckResult, ObservedHealth, Release, ReleaseCalls } from '../plan/health-types.js'
import { healthRulesOf } from '../specs/health.js'
import type { Store } from './store.js'

/** A result holds only for what was checked: this check, of this program with these settings, in this epoch. */
export interface CheckNote extends CheckResult {
  readonly subject: string
}

export interface CallsNote extends ReleaseCalls {
  /** When the counting began. */
  readonly sinceMs: number
  /** The node and the time at which its own counts began, and what had been counted before them. */
  readonly meter: string
  readonly earlier: ReleaseCalls['after']
}

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0))
const Counts = v.pipe(
  v.object({ calls: Count, failures: Count }),
  v.check(({ calls, failures }) => failures <= calls),
)
const CheckSchema = v.object({
  subject: v.string(),
  status: v.picklist(['well', 'failing', 'unwell']),
  why: v.string(),
  isMissing: v.optional(v.boolean()),
})
const CallsSchema = v.object({
  releaseMs: v.number(),
  before: Counts,
  after: Counts,
  watchedMs: v.number(),
  sinceMs: v.number(),
  meter: v.string(),
  earlier: Counts,
})
const Flag = v.optional(v.boolean())
const Text = v.optional(v.string())
const Texts = v.optional(v.array(v.string()))

export const ReleaseSchema: v.GenericSchema<Release> = v.object({
  from: v.string(),
  to: v.string(),
  fromSettings: Text,
  toSettings: Text,
  atMs: v.number(),
  hadTrapped: Flag,
  wasUnwell: Flag,
  unfit: Text,
  unfitSettings: Text,
  mistyped: Texts,
  mistypedBefore: Texts,
  worse: Text,
  isBack: Flag,
  stuck: Text,
})

export const checkSubject = ({ spec }: Declared, epoch: number, program = '', settings = ''): string =>
  `${healthRulesOf(spec).check} ${epoch} ${program}${settings && ` ${settings}`}`

export function checkNoteOf(store: Store, name: string, subject: string): CheckNote | undefined {
  const note = store.get(`checks/${name}`)?.value
  return v.is(CheckSchema, note) && note.subject === subject ? note : undefined
}

export function callsNoteOf(store: Store, name: string): CallsNote | undefined {
  const note = store.get(`calls/${name}`)?.value
  return v.is(CallsSchema, note) ? note : undefined
}

/** The digest of the settings that a class has taken. */
export function settingsNoteOf(store: Store, name: string): string | undefined {
  const note = store.get(`settings/${name}`)?.value
  return typeof note === 'string' ? note : undefined
}

export function healthOf(store: Store, { name, spec }: Declared, subject: string): ObservedHealth {
  return { check: spec.health && checkNoteOf(store, name, subject), calls: callsNoteOf(store, name), settings: settingsNoteOf(store, name) }
}
