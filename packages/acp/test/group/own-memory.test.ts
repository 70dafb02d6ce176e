import { createMemoryNetwork } from '@dwcp/compliance'
import { afterEach, expect, test } from 'vitest'
import { createMemoryWal, type Group, joinGroup } from '../../src/internal.ts'

const LENGTH_BYTES = 200
let group: Group | undefined
afterEach(() => group?.close())

const commandOf = (at: number): Uint8Array<ArrayBuffer> => new Uint8Array(LENGTH_BYTES).fill(at)

/** Proposes five commands at once to a machine that handles them with `apply`. @returns their results. */
async function proposeTo(apply: (command: Uint8Array) => Uint8Array): Promise<readonly Uint8Array[]> {
  group = await joinGroup({
    members: ['a'],
    transport: createMemoryNetwork().transport('a'),
    storage: createMemoryWal(),
    electionTimeoutMs: 100,
  })
  const log = group.mount('machine', {
    versions: [1, 1],
    apply: ({ command }) => apply(command),
    query: () => new Uint8Array(0),
    async *snapshot() {},
    restore: async () => undefined,
  })
  const answers = await Promise.all(Array.from({ length: 5 }, (_, at) => log.propose(commandOf(at), { id: `${at}`, version: 1 })))
  return answers.map(({ result }) => result)
}

const taken = (bytes: Uint8Array): Uint8Array => structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] })

test('a machine may take its commands over, memory and all', async () => {
  const results = await proposeTo((command) => taken(command).slice(0, 1))
  expect(results.map(([first]) => first)).toEqual([0, 1, 2, 3, 4])
})

test('whoever takes over the memory of one result harms no other', async () => {
  const results = await proposeTo((command) => command)
  expect(results.map((result) => taken(result).length)).toEqual([LENGTH_BYTES, LENGTH_BYTES, LENGTH_BYTES, LENGTH_BYTES, LENGTH_BYTES])
})

test('a command that cannot be encoded rejects, and throws nothing at its caller', async () => {
  await proposeTo((command) => command)
  const log = group?.mount('other', {
    versions: [1, 1],
    apply: ({ command }) => command,
    query: () => new Uint8Array(0),
    async *snapshot() {},
    restore: async () => undefined,
  })
  await expect(log?.propose(commandOf(1), { id: 'i'.repeat(70_000), version: 1 }).catch((error: unknown) => error)).resolves.toBeInstanceOf(
    RangeError,
  )
})
