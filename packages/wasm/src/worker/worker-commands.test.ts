import { loadHash } from '@dwcp/native-rdma/hash'
import { expect, onTestFinished, test, vi } from 'vitest'
import { loadWorkload } from '../driver/bundled-programs.js'
import { kv } from '../samples/kv.js'
import { decodeHostState } from './host-state.js'
import { type Handlers, WorkerWorkload } from './worker-commands.js'
import { wasmLimits } from './worker-limits.js'
import { LATER, type WorkerSetup } from './worker-protocol.js'

const ANSWERED_BEFORE_INPUT = -1
const hash = await loadHash()
const module = new Uint8Array(await loadWorkload('kv'))
const setup: WorkerSetup = {
  module,
  limits: wasmLimits({}),
  seed: 1,
  restoring: false,
  memoryBytes: 0,
  recording: true,
  dirtyTracking: undefined,
}

function make(records: Uint8Array[] = []): {
  readonly worker: { readonly handlers: Handlers }
  readonly answered: Promise<readonly [number, Uint8Array]>
  readonly slices: number[]
} {
  let answer: (value: readonly [number, Uint8Array]) => void = () => undefined
  const answered = new Promise<readonly [number, Uint8Array]>((resolve) => {
    answer = resolve
  })
  const slices: number[] = []
  const worker = new WorkerWorkload(hash, {
    answered: (id, payload) => answer([slices.length > 0 ? id : ANSWERED_BEFORE_INPUT, payload]),
    post: (message) => void (message.kind === 'record' && slices.push(message.input.slice)),
    sliced: ({ data }) => void records.push(data),
  })
  return { worker, answered, slices }
}

const plain = <Value>(value: Value | typeof LATER): Value => {
  if (value === LATER) throw new Error('an answer that will come later')
  return value
}

test('commands between slices carry a program over, page by page', async () => {
  const { worker, answered, slices } = make()
  const source = worker.handlers
  source.load(setup, 1)
  const { pages } = plain(source.track(undefined, 2))
  expect(source.request({ client: 'a', sequence: 1, payload: kv.put('x', Uint8Array.of(5)) }, 3)).toBe(LATER)
  expect(source.request({ client: 'a', sequence: 1, payload: kv.put('x', Uint8Array.of(5)) }, 4)).toBe(LATER)
  source.run(undefined, 5)
  const [id, reply] = await answered
  expect([id, kv.decode(reply).status]).toEqual([3, 'done'])
  source.throttle(0.5, 6)
  const dirty = plain(source.stop(undefined, 7))
  expect(dirty.length).toBeGreaterThan(0)
  expect(dirty.length).toBeLessThan(pages)
  expect(plain(source.collect(undefined, 8))).toHaveLength(0)
  expect(slices.length).toBeGreaterThan(0)
  const all = Uint32Array.from({ length: plain(source.stats(undefined, 9)).memoryBytes / 4096 }, (_, page) => page)
  const bytes = plain(source.copy({ pages: all, into: new ArrayBuffer(all.length * 4096 + 1) }, 10))
  const state = decodeHostState(plain(source.state(undefined, 11)), setup.limits)
  source.untrack(undefined, 12)

  const target = make().worker.handlers
  target.load({ ...setup, module: new Uint8Array(module), restoring: true, memoryBytes: all.length * 4096 }, 1)
  expect(plain(target.stats(undefined, 2)).memoryBytes).toBe(all.length * 4096)
  expect(target.write({ pages: all, bytes }, 2)).toBe(bytes)
  target.restore(state, 3)
  expect(target.digest(undefined, 4)).toBe(source.digest(undefined, 13))
  expect(plain(target.request({ client: 'a', sequence: 1, payload: kv.put('x', Uint8Array.of(5)) }, 5))).toEqual(reply)
  expect(plain(target.stats(undefined, 6))).toMatchObject({ running: false, finished: false, slices: state.slices })
  expect(() => target.restore({ ...state, memoryPages: 0 }, 7)).toThrow(/beyond the memory/)
})

test('the log has the time that a program sleeps, through several crashes and whatever the time of day does', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const DAY_MS = 86_400_000
  const records: Uint8Array[] = []
  const recover = (): Handlers => {
    vi.clearAllTimers()
    const { handlers } = make(records).worker
    handlers.load({ ...setup, recording: false, limits: wasmLimits({ tickMs: 10 * DAY_MS }) }, 1)
    handlers.record({ failure: null, refused: [] }, 2)
    handlers.replay([...records], 3)
    return handlers
  }
  let recoveredMs = 0
  for (const [sleptMs, lostMs, jumpMs] of [
    [15_000, 2500, 90 * DAY_MS],
    [3_600_000, 61_000, -180 * DAY_MS],
  ] as const) {
    recover().run(undefined, 4)
    vi.setSystemTime(Date.now() + jumpMs)
    vi.advanceTimersByTime(sleptMs)
    const { nowMs } = plain(recover().stats(undefined, 5))
    expect(nowMs).toBeLessThanOrEqual(recoveredMs + sleptMs)
    expect(nowMs).toBeGreaterThan(recoveredMs + sleptMs - lostMs)
    recoveredMs = nowMs
  }
  expect(records.length).toBeLessThan(120)
})

test('a command before there is a program is refused', () => {
  const { handlers } = make().worker
  expect(() => handlers.run(undefined, 1)).toThrow(expect.objectContaining({ code: 'ERR_WORKLOAD_STATE' }))
  expect(() => handlers.collect(undefined, 1)).toThrow(expect.objectContaining({ code: 'ERR_WORKLOAD_STATE' }))
})
