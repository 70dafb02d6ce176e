// A mistake in a schedule would test something else, and pass. So all that can be told before a run is refused here.
import * as v from 'valibot'
import { MOVE_PHASES } from './moves.js'
import { STEP_NAMES } from './run-schedule.js'
import { ROLES } from './run-state.js'
import { EVENTS, type Schedule, type Step } from './schedule.js'

const NODE = /^n\d+$/
/** A schedule as `printSchedule` writes it, among other lines. */
const PRINTED = /^\{\r?\n {2}"(?:about|fleet)".*?^\}/ms

/** Valibot's own message would not say which fields there are. */
const fields = <Entries extends v.ObjectEntries>(entries: Entries): v.StrictObjectSchema<Entries, v.ErrorMessage<v.StrictObjectIssue>> =>
  v.strictObject(entries, ({ expected, received }) => {
    if (expected === 'Object') return `it must be an object, not ${received}`
    return expected === 'never' ? `there is no such field, but ${Object.keys(entries).join(', ')}` : 'it is missing'
  })
const oneOf = <const Names extends readonly string[]>(names: Names): v.GenericSchema<Names[number]> =>
  v.picklist(names, ({ received }) => `${received} is none of: ${names.join(', ')}`)
const countFrom = (least: number): v.GenericSchema<number> => v.pipe(v.number(), v.integer(), v.minValue(least))

const flag = v.exactOptional(v.boolean())
const text = v.exactOptional(v.string())
const amount = v.exactOptional(v.pipe(v.number(), v.minValue(0)))
const pattern = v.exactOptional(v.pipe(v.string(), v.check(isPattern, 'it is no regular expression')))
const host = v.exactOptional(
  v.pipe(
    v.string(),
    v.check(
      (name) => NODE.test(name) || ROLES.some((role) => role === name),
      ({ received }) => `${received} is no node, such as n0, and none of: ${ROLES.join(', ')}`,
    ),
  ),
)

const SCHEDULE: v.GenericSchema<Schedule> = fields({
  about: text,
  isLong: flag,
  fleet: fields({
    nodes: countFrom(1),
    members: v.exactOptional(countFrom(0)),
    voters: v.exactOptional(countFrom(1)),
    fanOut: v.exactOptional(countFrom(2)),
    released: v.exactOptional(v.pipe(v.array(v.pipe(v.string(), v.regex(NODE))), v.readonly())),
    identities: flag,
    flags: text,
    segmentBytes: amount,
    snapshotEntries: amount,
    calmMs: amount,
    sleepAfterMs: amount,
  }),
  steps: v.pipe(
    v.array(
      fields({
        do: oneOf(Object.values(STEP_NAMES).flat()),
        upon: v.exactOptional(oneOf(EVENTS)),
        afterMs: amount,
        on: host,
        to: host,
        workload: text,
        forMs: amount,
        strength: v.exactOptional(v.pipe(v.number(), v.minValue(0), v.maxValue(1))),
        files: pattern,
        phase: v.exactOptional(oneOf(MOVE_PHASES)),
        says: pattern,
        inBackground: flag,
        isClumsy: flag,
        count: v.exactOptional(countFrom(1)),
        as: v.exactOptional(
          fields({
            kind: oneOf(['program', 'class', 'sleeping objects', 'machine']),
            isDurable: flag,
            replicas: v.exactOptional(countFrom(0)),
            isDeclared: flag,
            pauseMs: amount,
            requestBytes: amount,
            logBytes: amount,
            durable: v.exactOptional(fields({ takeOverMs: amount, whenFewer: v.exactOptional(oneOf(['go on', 'wait'])) })),
          }),
        ),
      }),
    ),
    v.readonly(),
  ),
})

/**
 * Reads a schedule, also from the saved output of the command.
 *
 * @throws A `RangeError` that lists each mistake.
 */
export function readSchedule(file: string, content: string): Schedule {
  const refusal = (lines: readonly string[]): RangeError => new RangeError(lines.map((line) => `${file}: ${line}`).join('\n'))
  let value: unknown
  try {
    const trimmed = content.trim()
    value = JSON.parse(/^\{.*\}$/s.test(trimmed) ? trimmed : (PRINTED.exec(trimmed)?.[0] ?? trimmed))
  } catch (error) {
    throw refusal([`it is no JSON: ${Object(error).message}`])
  }
  const { issues, output, success } = v.safeParse(SCHEDULE, value)
  if (!success) throw refusal(issues.map((issue) => `${v.getDotPath(issue) ?? 'the schedule'}: ${issue.message}`))
  const mistakes = mistakesOf(output)
  if (mistakes.length > 0) throw refusal(mistakes)
  return output
}

/** Names the steps that could not mean what they say. */
export function mistakesOf({ steps }: Schedule): readonly string[] {
  const started = new Set<string>()
  const mistakeOf = ({ count = 1, do: name, on, to, workload }: Step): string | undefined => {
    if (name === 'start') return void started.add(workload ?? 'w')
    if (name === 'start many') return void Array.from({ length: count }, () => started.add(`w${started.size}`))
    if (on === to && NODE.test(on ?? '')) return `"on" and "to" are both ${on}`
    if (workload !== undefined && !started.has(workload)) return `no step before it starts ${workload}`
    const needsWorkload = name === 'expect answers' || [on, to].some((role) => role === 'owner' || role === 'replica')
    return needsWorkload && started.size === 0 ? 'no step before it starts a workload' : undefined
  }
  return steps.map(mistakeOf).flatMap((mistake, index) => (mistake === undefined ? [] : [`steps.${index}: ${mistake}`]))
}

function isPattern(source: string): boolean {
  try {
    return Boolean(new RegExp(source))
  } catch {
    return false
  }
}
