// Compares the store under random commands with the simplest possible one, which copies everything for each revision.
import { IS_WHOLE } from '@dwcp/sim'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Command, Condition, Operation } from '../../src/kv/command.js'
import { encodeCommand, encodeQuery } from '../../src/kv/command-codec.js'
import { decodeReply, type Reply } from '../../src/kv/reply.js'
import type { Selection } from '../../src/kv/selection.js'
import { KvStore } from '../../src/kv/store.js'

interface Cell {
  readonly value: string
  readonly revision: number
  readonly createRevision: number
  readonly version: number
  readonly lease: number
}

class NaiveStore {
  revision = 0
  compacted = 0
  readonly states: Map<string, Cell>[] = [new Map()]
  readonly leases = new Map<number, { readonly ttlMs: number; readonly endsMs: number }>()
  leasesGranted = 0

  get now(): Map<string, Cell> {
    return this.states[this.revision] ?? new Map()
  }

  write(change: (cells: Map<string, Cell>, revision: number) => void): void {
    const cells = new Map(this.now)
    change(cells, this.revision + 1)
    this.states.push(cells)
    this.revision += 1
  }

  end(lease: number): void {
    this.leases.delete(lease)
    const keys = [...this.now].filter(([, cell]) => cell.lease === lease)
    if (keys.length > 0) this.write((cells) => keys.forEach(([key]) => cells.delete(key)))
  }

  pass(nowMs: number): void {
    const due = [...this.leases].filter(([, { endsMs }]) => endsMs <= nowMs)
    due.sort(([id, one], [otherId, other]) => one.endsMs - other.endsMs || id - otherId)
    for (const [id] of due) this.end(id)
  }

  /** The reply, or undefined for a refusal. */
  apply(command: Command, nowMs: number): Partial<Reply> | undefined {
    this.pass(nowMs)
    switch (command.kind) {
      case 'grant':
        this.leasesGranted += 1
        this.leases.set(this.leasesGranted, { ttlMs: command.ttlMs, endsMs: nowMs + command.ttlMs })
        return { lease: this.leasesGranted }
      case 'renew': {
        const lease = this.leases.get(command.lease)
        if (lease === undefined) return undefined
        this.leases.set(command.lease, { ...lease, endsMs: nowMs + lease.ttlMs })
        return {}
      }
      case 'revoke':
        if (!this.leases.has(command.lease)) return undefined
        this.end(command.lease)
        return {}
      case 'compact':
        if (command.revision < this.compacted || command.revision > this.revision) return undefined
        this.compacted = command.revision
        return {}
      case 'transaction':
        return this.transact(command)
      default:
        return {}
    }
  }

  transact({ conditions, steps, otherwise }: Extract<Command, { kind: 'transaction' }>): Partial<Reply> | undefined {
    const succeeded = conditions.every((condition) => holds(condition, this.now.get(condition.key)))
    const operations = succeeded ? steps : otherwise
    const puts = operations.filter((operation) => operation.kind === 'put')
    if (puts.some(({ lease }) => lease !== 0 && !this.leases.has(lease))) return undefined
    const written: string[] = []
    const cells = new Map(this.now)
    const results = operations.map((operation) => {
      if (operation.kind === 'range') return { changed: 0, keys: selected(cells, operation.selection).slice(0, operation.limit) }
      if (operation.kind === 'delete') {
        const keys = selected(cells, operation.selection)
        for (const key of keys) cells.delete(key)
        written.push(...keys)
        return { changed: keys.length, keys: [] }
      }
      const { key, lease } = operation
      const old = cells.get(key)
      const revision = this.revision + 1
      const value = new TextDecoder().decode(operation.value)
      cells.set(key, { value, revision, lease, createRevision: old?.createRevision ?? revision, version: (old?.version ?? 0) + 1 })
      written.push(key)
      return { changed: 1, keys: [] }
    })
    if (written.length > 0) {
      this.states.push(cells)
      this.revision += 1
    }
    return { succeeded, results: results as never }
  }
}

const includes = (selection: Selection, key: string): boolean => {
  if (typeof selection === 'string') return key === selection
  if ('prefix' in selection) return key.startsWith(selection.prefix)
  return key >= selection.from && (selection.to === undefined || key < selection.to)
}
const selected = (cells: ReadonlyMap<string, Cell>, selection: Selection): string[] =>
  [...cells.keys()].filter((key) => includes(selection, key)).sort()

function holds(condition: Condition<Uint8Array>, cell: Cell | undefined): boolean {
  if (condition.field === 'value' && cell === undefined) return false
  const [one, other] =
    condition.field === 'value' ? [cell?.value ?? '', new TextDecoder().decode(condition.to)] : [cell?.[condition.field] ?? 0, condition.to]
  return { '=': one === other, '!=': one !== other, '<': one < other, '>': one > other }[condition.is]
}

const bytes = (value: string): Uint8Array => new TextEncoder().encode(value)
const keys = fc.constantFrom('', 'a', 'a/', 'a/b', 'a\uffff', 'b', 'ba')
const values = fc.constantFrom('', 'x', 'y', 'yy').map(bytes)
const lease = fc.integer({ min: 1, max: 4 })
const selections = fc.oneof(
  keys,
  fc.record({ prefix: keys }),
  fc.record({ from: keys, to: keys }),
  fc.record({ from: keys }),
) as fc.Arbitrary<Selection>
const operations = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('put' as const), key: keys, value: values, lease: fc.oneof(fc.constant(0), lease) }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('delete' as const), selection: selections }) },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constant('range' as const), selection: selections, limit: fc.nat(5), isKeysOnly: fc.boolean() }),
  },
) as fc.Arbitrary<Operation>
const is = fc.constantFrom('=', '!=', '<', '>')
const conditions = fc.oneof(
  fc.record({ key: keys, is, field: fc.constant('value'), to: values }),
  fc.record({ key: keys, is, field: fc.constantFrom('version', 'createRevision', 'revision'), to: fc.nat(20) }),
) as fc.Arbitrary<Condition<Uint8Array>>
const commands = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('transaction' as const),
      conditions: fc.array(conditions, { maxLength: 2 }),
      steps: fc.array(operations, { maxLength: 3 }),
      otherwise: fc.array(operations, { maxLength: 3 }),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('grant' as const), ttlMs: fc.integer({ min: 1, max: 150 }) }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constantFrom('renew' as const, 'revoke' as const), lease }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('compact' as const), revision: fc.nat(40) }) },
) as fc.Arbitrary<Command>

const reply = (store: KvStore, command: Command, timeMs: number): Reply | string => {
  try {
    return decodeReply(store.apply({ index: 1, epoch: 1, version: 1, timeMs, command: encodeCommand(command, []) }))
  } catch (error) {
    return (error as { code: string }).code
  }
}

async function snapshotOf(store: KvStore): Promise<Buffer> {
  const frames: Uint8Array[] = []
  for await (const frame of store.snapshot()) frames.push(frame)
  return Buffer.concat(frames)
}

async function* pieces(all: Uint8Array, length: number): AsyncGenerator<Uint8Array> {
  await Promise.resolve()
  for (let at = 0; at < all.length; at += length) yield all.subarray(at, at + length)
}

const read = (store: KvStore, revision: number): unknown => {
  const range = { kind: 'range', selection: { prefix: '' }, limit: 1000, isKeysOnly: false } as const
  const { entries } = decodeReply(store.query(encodeQuery({ revision, range, roles: [] }))).results[0] ?? { entries: [] }
  return entries.map((entry) => ({ ...entry, value: new TextDecoder().decode(entry.value) }))
}

test('does what a naive store does, also after it went through a snapshot; two machines have the same bytes', {
  timeout: 60_000,
}, async () => {
  const steps = fc.array(
    fc.record({ command: commands, afterMs: fc.constantFrom(0, 1, 5, 60), isSaved: fc.nat(9).map((at) => at === 0) }),
    {
      maxLength: 60,
      size: 'max',
    },
  )
  await fc.assert(
    fc.property(steps, async (all) => {
      const naive = new NaiveStore()
      const undisturbed = new KvStore()
      let store = new KvStore()
      let nowMs = 0
      for (const { command, afterMs, isSaved } of all) {
        nowMs += afterMs
        const answer = reply(store, command, nowMs)
        expect(reply(undisturbed, command, nowMs)).toEqual(answer)
        if (answer === 'ERR_KV_OVERLAP') {
          naive.pass(nowMs)
          continue
        }
        const expected = naive.apply(command, nowMs)
        expect(typeof answer === 'string').toBe(expected === undefined)
        if (typeof answer !== 'string') {
          const results = answer.results.map(({ changed, entries }) => ({ changed, keys: entries.map(({ key }) => key) }))
          expect({ ...answer, results }).toMatchObject({ revision: naive.revision, ...expected })
        }
        if (isSaved) {
          const saved = await snapshotOf(store)
          store = new KvStore()
          await store.restore(pieces(saved, 1 + (nowMs % 100)))
        }
      }
      for (let revision = Math.max(naive.compacted, 1); revision <= naive.revision; revision += 1) {
        const cells = naive.states[revision] ?? new Map<string, Cell>()
        expect(read(store, revision)).toEqual([...cells.keys()].sort().map((key) => ({ key, ...cells.get(key) })))
      }
      expect(store.state.revisions.bytes).toBe(undisturbed.state.revisions.bytes)
      expect((await snapshotOf(store)).equals(await snapshotOf(undisturbed))).toBe(true)
    }),
    { numRuns: IS_WHOLE ? 100 : 40 },
  )
})

test('hostile commands and queries are refused with a code, and change nothing', async () => {
  const store = new KvStore()
  reply(store, { kind: 'transaction', conditions: [], steps: [{ kind: 'put', key: 'a', value: bytes('x'), lease: 0 }], otherwise: [] }, 1)
  const before = await snapshotOf(store)
  const whole = encodeCommand(
    { kind: 'transaction', conditions: [], steps: [{ kind: 'put', key: 'b', value: bytes('long'), lease: 0 }], otherwise: [] },
    ['r'],
  )
  const hostile = [...whole.keys()].map((length) => whole.subarray(0, length))
  hostile.push(Buffer.concat([whole, bytes('!')]), new Uint8Array(2 ** 22 + 1), new Uint8Array(20).fill(0xff))
  for (const command of hostile) {
    expect(() => decodeReply(store.apply({ index: 1, epoch: 1, version: 1, timeMs: 1, command }))).toThrow(
      expect.objectContaining({ code: expect.stringMatching(/^ERR_KV_(MALFORMED|LIMIT)$/) }),
    )
  }
  expect((await snapshotOf(store)).equals(before)).toBe(true)
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (noise) => {
      // The store must answer or refuse, and never throw.
      expect(store.apply({ index: 1, epoch: 1, version: 1, timeMs: 1, command: noise }).length).toBeGreaterThan(0)
      expect(store.query(noise).length).toBeGreaterThan(0)
    }),
    { numRuns: IS_WHOLE ? 2000 : 800 },
  )
})

test('a snapshot that is cut off, or no snapshot, is refused and leaves the store as it was', async () => {
  const store = new KvStore()
  reply(store, { kind: 'grant', ttlMs: 50 }, 1)
  reply(store, { kind: 'transaction', conditions: [], steps: [{ kind: 'put', key: 'a', value: bytes('x'), lease: 1 }], otherwise: [] }, 1)
  const saved = await snapshotOf(store)
  for (let length = 0; length < saved.length; length += 1) {
    await expect(store.restore(pieces(saved.subarray(0, length), 7))).rejects.toMatchObject({ code: 'ERR_KV_MALFORMED' })
  }
  expect((await snapshotOf(store)).equals(saved)).toBe(true)
})
