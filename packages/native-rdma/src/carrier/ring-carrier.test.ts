import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { prepareSharedMemory, sharedMemoryBackend } from './ring-carrier.ts'

const OPTIONS = { bodyBytesMax: new Map([[4, 100]]) }
const NOTHING = new Uint8Array(0)
const refusal = (reason: string) => expect.objectContaining({ code: 'ERR_NATIVE_UNAVAILABLE', message: expect.stringContaining(reason) })
const mappings = (): number => readFileSync('/proc/self/maps', 'utf8').split('memfd:dwcp').length - 1

describe.runIf(sharedMemoryBackend().kind === 'native')('shared memory', () => {
  test('an invitation is valid once, and its memory ends with the stream', () => {
    const before = mappings()
    using caller = prepareSharedMemory({ isCaller: true })
    const streams = [prepareSharedMemory({ isCaller: false }).open(caller.invitation, OPTIONS), caller.open(NOTHING, OPTIONS)]
    expect(mappings()).toBe(before + 2)
    expect(() => prepareSharedMemory({ isCaller: false }).open(caller.invitation, OPTIONS)).toThrow(refusal('another host'))
    expect(() => caller.open(NOTHING, OPTIONS)).toThrow(refusal('closed or in use'))
    for (const stream of streams) stream.destroy()
    expect(mappings()).toBe(before)
  })

  test('memory is not taken from a process that knows the socket but not the token', () => {
    using caller = prepareSharedMemory({ isCaller: true })
    const guessed = Uint8Array.from(caller.invitation, (byte, at) => (at === 31 ? byte ^ 1 : byte))
    const stream = prepareSharedMemory({ isCaller: false }).open(guessed, OPTIONS)
    expect(() => caller.open(NOTHING, OPTIONS)).toThrow(refusal('no memory'))
    stream.destroy()
  })

  test('a body that is freed before the addon has reported it as sent gives its room back', async () => {
    const options = { bodyBytesMax: new Map([[4, 1 << 17]]), sendQueueBytes: 1 << 17 }
    using caller = prepareSharedMemory({ isCaller: true })
    const peer = prepareSharedMemory({ isCaller: false }).open(caller.invitation, options)
    const stream = caller.open(NOTHING, options)
    const body = new Uint8Array(1 << 17)
    expect(stream.write({ type: 4, id: 1, sequence: 0, ack: 0, body })).toBe(false)
    const moved = structuredClone(body.buffer, { transfer: [body.buffer] })
    await expect.poll(() => stream.writable, { timeout: 4000 }).toBe(true)
    expect([body.length, moved.byteLength]).toEqual([0, 1 << 17])
    for (const one of [peer, stream]) one.destroy()
  })

  test('an invitation of another length is refused', () => {
    expect(() => prepareSharedMemory({ isCaller: false }).open(new Uint8Array(31), OPTIONS)).toThrow(refusal('wrong length'))
  })

  test.runIf(process.getuid?.() === 0)('a process of another user is refused', () => {
    using caller = prepareSharedMemory({ isCaller: true })
    const program = `
      import { prepareSharedMemory, sharedMemoryBackend } from '${new URL('../../dist/internal-stream.js', import.meta.url).href}'
      sharedMemoryBackend()
      process.setuid(65534)
      prepareSharedMemory({ isCaller: false }).open(Uint8Array.of(${caller.invitation.join()}), { bodyBytesMax: new Map() })`
    expect(spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' }).stderr).toContain('another user')
  })
})
