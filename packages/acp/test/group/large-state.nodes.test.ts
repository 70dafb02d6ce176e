import { createHash } from 'node:crypto'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, onTestFinished, test } from 'vitest'
import { type Group, joinGroup, openWal } from '../../src/index.ts'
import { Journal, text } from './journal.ts'
import { TestGroup } from './test-group.ts'

const STATE_MIB = Number(process.env['DWCP_STATE_MIB'] ?? 96)
/** Memory for the pieces that are in flight, on both ends and in the threads of both disks. */
const HELD_MIB = 48
const PIECE_BYTES = 2 ** 20
const OPTIONS = { electionTimeoutMs: 300, heartbeatMs: 50, snapshotEntries: 20 }

/** Like a {@link Journal}, but its state is computed from the number of lines, and is never in memory as a whole. */
class Mountain extends Journal {
  restored = 0

  override async *snapshot(): AsyncGenerator<Uint8Array> {
    const count = this.lines.length
    for (let at = 0; at < STATE_MIB; at += 1) yield fill(new Uint8Array(PIECE_BYTES), count, at)
  }

  override async restore(snapshot: AsyncIterable<Uint8Array>): Promise<void> {
    const hash = createHash('sha256')
    let count: number | undefined
    for await (const bytes of snapshot) {
      count ??= new DataView(bytes.buffer, bytes.byteOffset).getUint32(0)
      hash.update(bytes)
    }
    const expected = createHash('sha256')
    const again = new Uint8Array(PIECE_BYTES)
    for (let at = 0; at < STATE_MIB; at += 1) expected.update(fill(again, count ?? 0, at))
    if (hash.digest('hex') !== expected.digest('hex')) throw new Error('another state than was sent')
    this.restored += 1
    this.lines = Array.from({ length: count ?? 0 }, (_, at) => `${at}`)
  }
}

function fill(piece: Uint8Array, count: number, at: number): Uint8Array {
  piece.fill(at)
  new DataView(piece.buffer).setUint32(0, count)
  return piece
}

test(`a state of ${STATE_MIB} MiB gets to a member that lacks the log, over a link that breaks, and is never in memory as a whole`, async () => {
  const testGroup = new TestGroup(['a'], OPTIONS)
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-large-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  const comeIn = async (
    id: string,
  ): Promise<{ readonly group: Group; readonly mountain: Mountain; readonly log: ReturnType<Group['mount']> }> => {
    const transport = testGroup.network.transport(id)
    const storage = await openWal(join(directory, id))
    const group = await joinGroup({ members: id === 'a' ? ['a'] : [], transport, storage, ...OPTIONS })
    onTestFinished(async () => {
      await group.close()
      await transport[Symbol.asyncDispose]()
      await storage.close()
    })
    const mountain = new Mountain()
    return { group, mountain, log: group.mount('mountain', mountain) }
  }
  const one = await comeIn('a')
  setFlagsFromString('--expose-gc')
  const collect: () => void = runInNewContext('gc')
  const heldBytes = (): number => {
    // What the first collection finds is surely freed only when the second one begins.
    collect()
    collect()
    return process.memoryUsage().arrayBuffers
  }
  const before = heldBytes()
  let mostBytes = before
  const look = setInterval(() => {
    // A collection takes long, and is not needed while the buffers are within the limit together with their garbage.
    if (process.memoryUsage().arrayBuffers - before >= HELD_MIB * 2 ** 20) mostBytes = Math.max(mostBytes, heldBytes())
  }, 250)
  onTestFinished(() => clearInterval(look))
  for (let n = 0; n < 30; n += 1) await one.log.propose(text(`${n}`), { id: `${n}`, version: 1 })
  // This waits until the snapshot has replaced the log.
  while (!(await readdir(join(directory, 'a'))).some((name) => name.endsWith('.snapshot')))
    await new Promise((resolve) => setTimeout(resolve, 5))
  await one.log.propose(text('30'), { id: '30', version: 1 })
  const other = await comeIn('b')
  await one.group.reconfigure({ addLearners: ['b'] })
  testGroup.network.cut('a', 'b')
  testGroup.network.heal('a', 'b')
  await other.log.read(text(''))
  expect(other.mountain.lines).toHaveLength(31)
  expect(other.mountain.restored).toBe(1)
  expect(mostBytes - before).toBeLessThan(HELD_MIB * 2 ** 20)
}, 120_000)
