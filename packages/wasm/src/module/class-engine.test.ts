import { expect, test } from 'vitest'
import { assemble, i32Const, u32 } from '../../test/assembler.ts'
import { instantiate } from './class-engine.js'
import type { EngineMemory } from './engine-types.js'
import { checkModule } from './module-check.js'
import { PATCHED_MEMORY } from './module-patch.js'

const END = 0x0b
const NOP = 0x01
const content = [12, ...Buffer.from(`dwcp.program${JSON.stringify({ source: 'a'.repeat(64) })}`)]
const tail = [0, ...u32(content.length), ...content]

function load(parts: Parameters<typeof assemble>[0], restore = false) {
  const { code, exports } = instantiate(checkModule(assemble({ tail, ...parts }), 1 << 20), {}, restore)
  return {
    code,
    memory: new Uint8Array((exports[PATCHED_MEMORY] as EngineMemory).buffer),
    step: exports['step'] as (budget: number) => number,
  }
}

test('two classes have one engine, and each has only its own data', () => {
  const small = load({ memories: [[0, 1]], data: [[0, ...i32Const(8), END, 2, 1, 2]] })
  const large = load({ memories: [[0, 3]], data: [[0, ...i32Const(70_000), END, 1, 9]] })
  expect(small.code).toBeDefined()
  expect(large.code?.engineBytes).toEqual(small.code?.engineBytes)
  expect([small.memory.length, ...small.memory.filter(Boolean), small.memory.indexOf(1)]).toEqual([65_536, 1, 2, 8])
  expect([large.memory.length, ...large.memory.filter(Boolean), large.memory.indexOf(9)]).toEqual([196_608, 9, 70_000])
})

test('a restored class begins with its whole memory, and all of it is zero', () => {
  const { memory } = load({ memories: [[0, 2]], data: [[0, ...i32Const(8), END, 1, 7]] }, true)
  expect([memory.length, memory.some(Boolean)]).toEqual([131_072, false])
})

test('a module with the section of a class keeps the data that its code reads', () => {
  const init = [...i32Const(128), ...i32Const(0), ...i32Const(2), 0xfc, 8, 0, 0, ...i32Const(0), END]
  const { code, memory, step } = load({ dataCount: 1, data: [[1, 2, 8, 9]], step: init })
  step(1)
  expect([code, ...memory.subarray(128, 130)]).toEqual([undefined, 8, 9])
})

test('large code is scanned unless the very same bytes have passed before', () => {
  const withEnd = (end: number[]) => {
    const module = Buffer.from(assemble({ step: [NOP, NOP, NOP, ...i32Const(0), END] }))
    const body = [0, ...end, ...i32Const(0), END]
    const padding = Buffer.alloc(300_000, NOP)
    const sizeOfBody = u32(body.length + padding.length)
    const head = module.subarray(0, module.lastIndexOf(10))
    const size = u32(1 + sizeOfBody.length + body.length + padding.length)
    return Buffer.concat([head, Buffer.from([10, ...size, 1, ...sizeOfBody, 0]), padding, Buffer.from(body.slice(1))])
  }
  const module = withEnd([NOP, NOP, NOP])
  checkModule(module, 1 << 20)
  checkModule(module, 1 << 20)
  module.set(withEnd([0xfc, 9, 0]))
  expect(() => checkModule(module, 1 << 20)).toThrow(/data\.drop/)
  expect(() => checkModule(module, 1 << 20)).toThrow(/data\.drop/)
})
