import * as Automerge from '@automerge/automerge/slim'
import { seededRandom } from '@dwcp/base'
import { beforeAll, expect, test } from 'vitest'
import { actorPrefix } from '../../src/documents/change-format.ts'
import type { AuthoredChange } from '../../src/documents/document-types.ts'
import { recordEdits } from '../../src/documents/draft.ts'
import { type Edit, recordTextEdit } from '../../src/documents/edits.ts'
import { MergedDocument } from '../../src/documents/merged-document.ts'
import { automergeMemory } from './automerge-memory.ts'

// oxlint-disable-next-line typescript/no-explicit-any
type Json = any
type Path = (string | number)[]

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const LIVES = process.env['DWCP_WHOLE'] === '1' ? 300 : 2

beforeAll(automergeMemory)

class Node {
  readonly changes = new Set<AuthoredChange>()
  readonly #document: MergedDocument
  #json = '{}'

  constructor(name: string) {
    this.#document = new MergedDocument(name)
  }

  get value(): Json {
    return JSON.parse(this.#json)
  }

  change(edit: (draft: Json) => unknown): void {
    this.#make(recordEdits(this.value, edit))
  }

  editText(path: Path, edit: (text: string) => string): void {
    this.#make([recordTextEdit(this.value, path, edit)])
  }

  merge(other: Node): void {
    const added = [...other.changes].filter((change) => !this.changes.has(change))
    for (const change of added) this.changes.add(change)
    const { json, refused } = this.#document.take({ added, removed: [] })
    expect(refused).toEqual([])
    this.#json = json
  }

  #make(edits: readonly Edit[]): void {
    const { json, made, failure } = this.#document.take({ edits })
    expect(failure).toBeUndefined()
    if (made !== undefined) this.changes.add(made)
    this.#json = json
  }
}

/** A document's own properties follow patches, which miss a concurrent value that a deletion has uncovered. This reads its operations. */
const contentOf = (plain: Automerge.Doc<Json>): Json => JSON.parse(JSON.stringify(Automerge.toJS(plain)))

const placesOf = (value: Json, path: Path = []): { path: Path; value: Json }[] => [
  { path, value },
  ...(typeof value === 'object' && value !== null
    ? Object.keys({ ...JSON.parse(JSON.stringify(value)) })
        .sort()
        .flatMap((key) => placesOf(value[key], [...path, Array.isArray(value) ? Number(key) : key]))
    : []),
]

/** Returns a function that makes the same few calls on each draft that it is given. */
function randomCalls(seed: number): (draft: Json) => void {
  return (draft) => {
    const random = seededRandom(seed)
    const below = (count: number): number => Math.floor(random() * count)
    // Whether Automerge ignores the assignment of an equal integer depends on how the old one was written, so there are none.
    const scalar = (): Json => [null, true, 0.5, 1.5, 0.1, '', 'x', 'one two', '🙂é'][below(9)]
    const value = (): Json => [scalar(), scalar(), [scalar(), scalar()], { a: scalar(), b: [scalar()] }, []][below(5)]
    const values = (): Json[] => Array.from({ length: below(3) }, value)
    for (let left = 1 + below(4); left > 0; left--) {
      const places = placesOf(draft).filter((place) => typeof place.value === 'object' && place.value !== null && place.path.length < 4)
      const target = places[below(places.length)]?.value
      const key = 'abc'.charAt(below(3))
      const index = below(target.length)
      const calls = Array.isArray(target)
        ? [
            () => target.push(...values()),
            () => target.unshift(...values()),
            () => target.pop(),
            () => target.shift(),
            () => target.splice(index, below(target.length - index + 1), ...values()),
            () => target.splice(index),
            () => (target[below(target.length + 1)] = value()),
            () => target.length > 0 && Reflect.deleteProperty(target, index),
            () => target.fill(scalar(), index),
          ]
        : [
            () => (target[key] = value()),
            () => (target[key] ??= value()),
            () => Object.assign(target, { c: scalar() }),
            () => delete target[key],
          ]
      calls[below(calls.length)]?.()
    }
  }
}

test.each(Array.from({ length: LIVES }, (_, life) => SEED + life))(
  'random concurrent edits merge as in plain Automerge (seed %i)',
  (seed) => {
    const random = seededRandom(seed)
    const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)] as T
    const pairs = ['ann', 'bob', 'cy'].map((name) => ({ ours: new Node(name), plain: Automerge.init<Json>({ actor: actorPrefix(name) }) }))
    type Pair = (typeof pairs)[number]
    const change = (pair: Pair, calls: (draft: Json) => void): void => {
      pair.ours.change(calls)
      pair.plain = Automerge.change(pair.plain, calls)
    }
    const merge = (pair: Pair, other: Pair): void => {
      pair.ours.merge(other.ours)
      if (pair !== other) pair.plain = Automerge.merge(pair.plain, other.plain)
    }
    const first = pick(pairs)
    change(first, (draft) => void Object.assign(draft, { list: [{ a: 'job' }, 'item', 1], map: { a: 'some text' }, text: 'hello world' }))
    for (const pair of pairs) merge(pair, first)
    for (let step = 0; step < 40; step++) {
      const pair = pick(pairs)
      const text = pick(placesOf(pair.ours.value).filter(({ value }) => typeof value === 'string'))
      const kind = pick(['change', 'change', 'text', 'merge'])
      if (kind === 'merge') merge(pair, pick(pairs))
      else if (kind === 'change' || text === undefined) change(pair, randomCalls(seed * 1000 + step))
      else {
        const characters = Array.from<string>(text.value)
        const next = characters.toSpliced(random() * (characters.length + 1), pick([0, 1, 2]), pick(['', 'a', 'so ', '😀'])).join('')
        pair.ours.editText(text.path, () => next)
        pair.plain = Automerge.change(pair.plain, (draft: Json) => Automerge.updateText(draft, [...text.path], next))
      }
      expect(pair.ours.value, `step ${step}`).toEqual(contentOf(pair.plain))
    }
    for (const pair of pairs) {
      for (const other of pairs) merge(pair, other)
      expect(pair.ours.value).toEqual(contentOf(pair.plain))
    }
  },
)

const START = { jobs: [{ id: 2 }, { id: 1, tags: ['x'] }, { id: 3 }], user: { name: 'ann' } }

test.each<(draft: Json) => unknown>([
  (draft) => (draft.done ??= []).push(draft.jobs.shift()),
  (draft) => draft.jobs.sort((a: Json, b: Json) => a.id - b.id).shift(),
  // oxlint-disable-next-line unicorn/no-array-reverse
  (draft) => (draft.jobs.reverse()[0].id = 9),
  (draft) => (draft.jobs.length = 1),
  (draft) => ([draft.jobs[0], draft.jobs[2]] = [draft.jobs[2], draft.jobs[0]]),
  (draft) => [(draft.jobs = draft.jobs.filter(({ id }: Json) => id < 3)), draft.jobs.push(4), draft.jobs[1].tags.pop()],
  (draft) => [(draft.copy = draft.user), (draft.user.name = 'bob'), draft.jobs.push(draft.copy), (draft.copy.age = 3)],
  (draft) => [(draft.copy = structuredClone({ of: draft.jobs })), draft.copy.of.pop(), (draft.user = { ...draft.user, jobs: draft.jobs })],
  (draft) => [(draft.n = Number.NaN), (draft.n = 1), (draft.jobs[4] = 4), (draft.jobs[3] = undefined), draft.jobs.splice(-2, 1)],
  (draft) => [(draft.fixed = Object.freeze({ inner: {} })), (draft.fixed.inner.n = 1)],
  (draft) => {
    const job = { id: 4 }
    const list = [1]
    draft.jobs.push(job, list)
    job.id = draft.jobs.indexOf(job)
    list.push(2, 3)
    draft.jobs[4].splice(2, 1, 4)
    const held = draft.jobs[1]
    draft.jobs.unshift(0)
    held.id = 7
  },
])('a draft also takes the calls of a plain object that Automerge refuses or ignores (%#)', (edit) => {
  const node = new Node('ann')
  node.change((draft) => Object.assign(draft, structuredClone(START)))
  node.change(edit)
  const plain = structuredClone(START)
  edit(plain)
  expect(node.value).toEqual(plain)
})

test('strings that are too long for a text are stored whole, and the short ones beside them still merge', () => {
  const ann = new Node('ann')
  const bob = new Node('bob')
  const long = 'x'.repeat(100_000)
  ann.change((draft) => Object.assign(draft, { long, short: 'b' }))
  bob.merge(ann)
  ann.editText(['short'], (text) => `a${text}`)
  bob.editText(['short'], (text) => `${text}c`)
  ann.merge(bob)
  expect(ann.value).toEqual({ long, short: 'abc' })
})

/** Three nodes that share strings which are stored whole, since their change had no room for texts. */
function withWholeStrings(value: object): readonly [Node, Node, Node] {
  const nodes = [new Node('ann'), new Node('bob'), new Node('cy')] as const
  nodes[0].change((draft) => Object.assign(draft, value, { ballast: Array.from({ length: 100 }, () => 'x'.repeat(250)) }))
  nodes[0].change((draft) => delete draft.ballast)
  for (const node of nodes) node.merge(nodes[0])
  return nodes
}

test('first edits of a string that is stored whole merge with each other, with an assignment and with a deletion', () => {
  const [ann, bob] = withWholeStrings({ both: 'be kind', set: 'old', gone: 'old', list: ['one', 'two', 'three'] })
  for (const path of [['both'], ['set'], ['gone'], ['free'], ['list', 0], ['list', 1]]) ann.editText(path, (text) => `${text}!`)
  bob.change((draft) => [(draft.set = 'old one'), delete draft.gone, draft.list.shift()])
  for (const path of [['both'], ['list', 0]]) bob.editText(path, (text) => `🙂 ${text}`)
  bob.editText(['free'], () => '!')
  ann.merge(bob)
  expect(ann.value).toEqual({ both: '🙂 be kind!', set: 'old one', free: '!!', list: ['🙂 two!', 'three'] })
  ann.change((draft) => draft.list.splice(1, 1, 'four'))
  ann.editText(['both'], () => '🙂🙂 be kind?')
  bob.merge(ann)
  expect(bob.value).toEqual({ both: '🙂🙂 be kind?', set: 'old one', free: '!!', list: ['🙂 two!', 'four'] })
})

test.each(Array.from({ length: LIVES }, (_, life) => SEED + life))(
  'random edits of a string that is stored whole keep what plain Automerge keeps (seed %i)',
  (seed) => {
    const random = seededRandom(seed)
    const below = (count: number): number => Math.floor(random() * count)
    const old = 'abcdefgh🙂ijklmnop'
    const start = Automerge.from<Json>({ text: old })
    const pairs = withWholeStrings({ text: old }).map((ours) => ({ ours, plain: Automerge.clone(start) }))
    // Insertions at one place may come in either order, so each character is used once and the sets are compared.
    const sorted = (text: string): string => Array.from(text).sort().join('')
    for (let step = 0; step < 30; step++) {
      const pair = pairs[step % 3]
      const other = pairs[below(3)]
      if (pair === undefined || other === undefined) throw new RangeError('there are three nodes')
      if (step > 2 && pair !== other && below(2) === 0) {
        pair.ours.merge(other.ours)
        pair.plain = Automerge.merge(pair.plain, other.plain)
      } else {
        const characters = Array.from<string>(pair.ours.value.text)
        const added = String.fromCodePoint(0x4e00 + step, 0x1f400 + step)
        const removed = characters.splice(below(characters.length + 1), below(3), added)
        pair.ours.editText(['text'], () => characters.join(''))
        expect(pair.ours.value.text).toBe(characters.join(''))
        const next = Array.from<string>(pair.plain['text']).filter((character) => !removed.includes(character))
        pair.plain = Automerge.change(pair.plain, (draft: Json) => Automerge.updateText(draft, ['text'], next.join('') + added))
      }
      expect(sorted(pair.ours.value.text), `step ${step}`).toBe(sorted(pair.plain['text']))
    }
    for (const pair of pairs) for (const other of pairs) pair.ours.merge(other.ours)
    expect(new Set(pairs.map(({ ours }) => ours.value.text)).size).toBe(1)
  },
)
