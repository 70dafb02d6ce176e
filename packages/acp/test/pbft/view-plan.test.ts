import { expect, test } from 'vitest'
import type { ViewChange } from '../../src/pbft/data/message.ts'
import { mayBeDecided } from '../../src/pbft/view-plan.ts'

/** A digest and a view, such as `a2`, or nothing. */
type Vote = string
type Reports = { readonly accepted: Vote; readonly prepared: Vote }

/** One sequence number in a group with one liar. */
interface State {
  readonly honest: readonly Reports[]
  readonly certificates: readonly Vote[]
  readonly decided: readonly string[]
}

const DIGESTS = ['a', 'b']

const listOf = (vote: Vote) => (vote ? [{ digest: vote.slice(0, 1), view: Number(vote.slice(1)), sequence: 1, signatures: [] }] : [])
const changeOf = ({ accepted, prepared }: Reports) => ({ accepted: listOf(accepted), prepared: listOf(prepared) }) as unknown as ViewChange
const combinations = <Value>(choices: readonly (readonly Value[])[]): Value[][] =>
  choices.reduce<Value[][]>((all, values) => all.flatMap((former) => values.map((value) => [...former, value])), [[]])

/** What a lying primary can make a member vote for, by its choice of all view changes but one. */
function possibleDigests({ certificates, honest }: State, view: number, plan: typeof mayBeDecided): ReadonlySet<string> {
  const lies = ['', ...DIGESTS.flatMap((digest) => Array.from({ length: view }, (_, former) => digest + former))]
  const sets = lies.flatMap((accepted) => ['', ...certificates].map((prepared) => [...honest, { accepted, prepared }].map(changeOf)))
  return new Set(sets.flatMap((all) => all.flatMap((_, left) => plan(all.toSpliced(left, 1), honest.length - 1).get(1) ?? DIGESTS)))
}

function* successorsOf(state: State, view: number, plan: typeof mayBeDecided): Generator<State> {
  const votes = [...possibleDigests(state, view, plan)].map((digest) => digest + view)
  const choices = (former: Reports): Reports[] => [
    former,
    ...votes.flatMap((vote) => [former.prepared, vote].map((prepared) => ({ accepted: vote, prepared }))),
  ]
  for (const honest of combinations(state.honest.map(choices))) {
    const lacking = (part: keyof Reports, vote: Vote): number => honest.filter((reports) => reports[part] !== vote).length
    // With the liar, all honest members but one are a quorum.
    const proven = votes.filter((vote) => lacking('accepted', vote) <= 1)
    if (honest.some(({ prepared }) => votes.includes(prepared) && !proven.includes(prepared))) continue
    const decided = votes
      .filter((vote) => lacking('accepted', vote) === 0 || lacking('prepared', vote) <= 1)
      .map((vote) => vote.slice(0, 1))
    yield {
      honest: honest.toSorted((one, other) => `${one.accepted} ${one.prepared}`.localeCompare(`${other.accepted} ${other.prepared}`)),
      certificates: [...state.certificates, ...proven],
      decided: [...new Set([...state.decided, ...decided])],
    }
  }
}

/** Goes through all that can happen in so many views. */
function canDisagree(members: number, views: number, plan: typeof mayBeDecided): boolean {
  let states: State[] = [
    { honest: Array.from({ length: members - 1 }, () => ({ accepted: '', prepared: '' })), certificates: [], decided: [] },
  ]
  for (let view = 0; view < views; view += 1) {
    const next = new Map<string, State>()
    for (const state of states) for (const one of successorsOf(state, view, plan)) next.set(JSON.stringify(one), one)
    states = [...next.values()]
  }
  return states.some(({ decided }) => decided.length > 1)
}

test.each([4, 5])(
  '%i members never decide two batches in one place, by commits or by the votes of all',
  { timeout: 600_000 },
  (members) => {
    expect(canDisagree(members, Number(process.env['DWCP_PBFT_VIEWS'] ?? 3), mayBeDecided)).toBe(false)
  },
)

const without = (part: keyof Reports, changes: readonly ViewChange[]): ViewChange[] => changes.map((change) => ({ ...change, [part]: [] }))
const preferring =
  (first: keyof Reports, second: keyof Reports): typeof mayBeDecided =>
  (changes, honest) =>
    new Map([...mayBeDecided(without(first, changes), honest), ...mayBeDecided(without(second, changes), honest)])

test.each<[string, typeof mayBeDecided]>([
  ['a proof always counts more than votes', preferring('prepared', 'accepted')],
  ['votes always count more than a proof', preferring('accepted', 'prepared')],
  ['one vote fewer is enough', (changes, honest) => mayBeDecided(changes, honest - 1)],
  ['one vote more is needed', (changes, honest) => mayBeDecided(changes, honest + 1)],
])('they can if %s', (_, plan) => {
  expect(canDisagree(4, 3, plan)).toBe(true)
})
