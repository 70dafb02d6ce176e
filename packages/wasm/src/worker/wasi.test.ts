import { loadHash } from '@dwcp/native-rdma/hash'
import { expect, onTestFinished, test, vi } from 'vitest'
import { assemble, exported, I32, I64, i32Const, importedFunction } from '../../test/assembler.ts'
import { replay } from '../driver/replay.js'
import { checkModule } from '../module/module-check.js'
import { decodeHostState, encodeHostState } from './host-state.js'
import { Program } from './program.js'
import { RunLoop } from './run-loop.js'
import { stateDigest } from './state-digest.js'
import { DEFAULT_MAILBOX_LIMITS as LIMITS } from './worker-limits.js'

const WASI = 'wasi_snapshot_preview1'
const END = 0x0b
const hash = await loadHash()

/** A module whose `step` calls one function of WASI with these arguments, and stores its result at address 0. */
function calling(name: string, ...values: (number | bigint)[]): Uint8Array {
  const results = name === 'proc_exit' ? [] : [I32]
  const pushed = values.flatMap((value) => (typeof value === 'bigint' ? [0x42, 0] : i32Const(value)))
  return assemble({
    types: [[0x60, values.length, ...values.map((value) => (typeof value === 'bigint' ? I64 : I32)), results.length, ...results]],
    imports: [importedFunction(WASI, name, 4)],
    step: [...i32Const(0), ...pushed, 0x10, 0, ...(results.length > 0 ? [0x36, 2, 0] : [0x1a]), ...i32Const(0), END],
  })
}

function load(module: Uint8Array, lines: string[] = []): Program {
  const events = { onAnswer: () => undefined, onLog: (line: string) => lines.push(line) }
  return new Program(checkModule(module, 1 << 20), { hash, limits: LIMITS, events, seed: 1, restoring: false })
}

function draw(program: Program): string {
  program.slice(0, 1)
  return Buffer.from(program.memory.buffer, 8, 21).toString('hex')
}

test('random_get goes on where it was after a move, and differs between two runs with one seed', () => {
  const module = calling('random_get', 8, 21)
  const first = load(module)
  const second = load(module)
  const moved = load(module)
  const drawn = [draw(first), draw(second)]
  moved.restore(decodeHostState(encodeHostState(first.state(0, 1)), LIMITS))
  const next = draw(first)
  expect(draw(moved)).toBe(next)
  expect(new Set([...drawn, next]).size).toBe(3)
})

test('a recording has the key of random_get', async () => {
  const module = calling('random_get', 8, 21)
  const program = load(module)
  const inputs = [program.slice(0, 1), program.slice(1, 1)]
  expect((await replay(module, inputs, { maxMemoryBytes: 1 << 20 })).digest).toBe(stateDigest(program, hash))
})

test('without steady timers the clock is the time of day, does not follow it back, and says so', () => {
  vi.useFakeTimers({ now: 1_800_000_000_000, toFake: ['Date'] })
  onTestFinished(() => void vi.useRealTimers())
  const program = load(calling('clock_time_get', 0, 0n, 8))
  const slice = (nowMs: number): void => void program.slice(nowMs, 1)
  const steps = { mayStep: () => program.bearsSteps, onStep() {} }
  const loop = new RunLoop(program, { sliceMs: 2, tickMs: 1e6, budget: 1, sinceMs: 0, slice, ...steps, onFinished() {}, onTrapped() {} })
  const hourAt = (hour: number): number => {
    vi.setSystemTime(1_800_000_000_000 + hour * 3_600_000)
    loop.onRequest()
    loop.runDue()
    return Math.round((Number(new DataView(program.memory.buffer).getBigUint64(8, true)) / 1e6 - 1_800_000_000_000) / 3_600_000)
  }
  loop.start()
  expect([1, 5, 2].map(hourAt)).toEqual([1, 5, 5])
  expect(loop.aheadMs).toBeCloseTo(3 * 3_600_000, -5)
  loop.stop()
})

test('fd_write joins its parts to one line of the log', () => {
  const lines: string[] = []
  const program = load(calling('fd_write', 2, 16, 2, 8), lines)
  new Uint32Array(program.memory.buffer, 16).set([100, 2, 200, 3])
  Buffer.from(program.memory.buffer).fill('h\xc3', 100, 102, 'latin1').fill('\xa9!\n', 200, 203, 'latin1')
  program.slice(0, 1)
  expect([lines, new Uint32Array(program.memory.buffer)[2]]).toEqual([['hé!'], 5])
})

test.each([
  ['fd_write', [3, 16, 0, 8], 8],
  ['fd_prestat_get', [3, 8], 8],
  ['fd_seek', [3, 0n, 0, 8], 52],
  ['environ_sizes_get', [8, 12], 0],
])('%s %s returns %i', (name, values, errno) => {
  const program = load(calling(name, ...values))
  program.slice(0, 1)
  expect(new Uint32Array(program.memory.buffer)[0]).toBe(errno)
})

test.each([
  ['proc_exit', [3], 'exited with status 3'],
  ['poll_oneoff', [0, 0, 0, 0], 'use wake'],
  ['random_get', [65_530, 7], 'trapped'],
])('%s traps', (name, values, message) => {
  expect(() => load(calling(name, ...values)).slice(0, 1)).toThrow(message)
})

test('a function that WASI does not have, or has with another type, is refused', () => {
  expect(() => load(calling('fd_dance', 1))).toThrow('fd_dance, which does not exist')
  expect(() => load(calling('random_get', 1))).toThrow('its type is (i32,i32->i32)')
})

test('_initialize runs before init, except in a module that former versions run', () => {
  const timesTenPlus = (digit: number): number[] => [0x23, 0, ...i32Const(10), 0x6c, ...i32Const(digit), 0x6a, 0x24, 0, END]
  const calls = [importedFunction(WASI, 'fd_prestat_get', 3), importedFunction('dwcp', 'now', 2)].map((imported) => {
    const program = load(
      assemble({
        imports: [imported],
        globals: [[I32, 1, ...i32Const(0), END]],
        functions: [1, 2].map((digit) => [1, timesTenPlus(digit)]),
        exports: ['step', '_initialize', 'init'].map((name, at) => exported(name, 0, at + 1)),
      }),
    )
    program.slice(0, 1)
    return program.state(0, 1).globals[0]
  })
  expect(calls).toEqual([12, 2])
})
