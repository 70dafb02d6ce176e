// The workloads that go through gray faults: how each starts, what its clients ask, and which files a copy cannot do without.
import { on, once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { connectClient, type WorkloadClient } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import type { DoorStatus } from '@dwcp/interface'
import { CounterJudge } from '../machines/counter-judge.ts'
import { HOSTS, type HostName, type ThreeHosts } from '../machines/three-hosts.ts'
import type { GrayTools } from './gray-tools.ts'

/** `ask` resolves when one request was answered, and rejects if its outcome is unknown. */
export interface Client {
  ask(): Promise<void>
  /** Ends its connection. The next request opens a new one. */
  disconnect(): Promise<void>
}

export interface NeededFile {
  readonly path: RegExp
  /** Bytes of the file that the workload needs and never changes. */
  readonly constantIn: (content: Buffer) => Buffer
}

export interface GrayWorkload {
  readonly files: readonly NeededFile[]
  /** The answers that contradict earlier ones. */
  readonly contradictions: readonly string[]
  start(hosts: ThreeHosts, replicas: number): Promise<unknown>
  /** A client that turns to this host first, so that a replaced owner still has somebody to answer. */
  connect(hosts: ThreeHosts, home: HostName): Client
}

export const WORKLOAD = 'guest'
/** A client of a machine tries another door after this silence. */
const SILENCE_MS = 8000
const KIB = 1024
const NEVER_WRITTEN = Buffer.from(Uint32Array.from({ length: 16 * KIB }, (_, at) => Math.imul(at, 2654435761)).buffer)

export type WorkloadKind = 'program' | 'machine'
export const WORKLOAD_KINDS: Readonly<Record<WorkloadKind, (definitions: string, tools: GrayTools) => GrayWorkload>> = { program, machine }

const startingAt = (home: HostName): readonly HostName[] => [home, ...HOSTS.filter((name) => name !== home)]

/** Each client raises a number of its own by compare-and-swap, which shows a lost or repeated request, and races the others for a shared one. */
function program(): GrayWorkload {
  const contradictions: string[] = []
  const won = new Set<number>()
  let highest = 0
  return {
    contradictions,
    files: [
      // An image begins with the module.
      { path: /^durable\/[^/]+\.image$/, constantIn: (content) => content.subarray(0, KIB) },
      { path: /^durable\/wal\/\d+\.wal$/, constantIn: (content) => content.subarray(0, 40) },
      { path: /^durable\/wal\/\d+\.snapshot$/, constantIn: (content) => content },
    ],
    start: (hosts, replicas) => hosts.call('a', 'run-durable', { program: 'kv', id: WORKLOAD, replicas }),
    connect(hosts, home) {
      let client: WorkloadClient | undefined
      const disconnect = async (): Promise<void> => {
        const former = client
        client = undefined
        await former?.close()
      }
      const raise = async (key: string, from: number): Promise<{ readonly isDone: boolean; readonly found: number }> => {
        client ??= await connectClient({ nodes: startingAt(home).map((name) => hosts.addressOf(name)), plaintext: true })
        const swap = kv.cas(key, from === 0 ? undefined : Buffer.from(`${from}`), Buffer.from(`${from + 1}`))
        const { status, value } = kv.decode((await client.request(WORKLOAD, swap, { timeoutMs: 120_000 })).payload)
        return { isDone: status === 'done', found: status === 'done' ? from + 1 : Number(Buffer.from(value).toString()) }
      }
      let told = 0
      let isOpen = false
      const raiseOwn = async (): Promise<void> => {
        // A request that has failed may have been carried out.
        const mayBeDone = isOpen
        isOpen = true
        const { isDone, found } = await raise(home, told)
        if (!isDone && !(mayBeDone && found === told + 1))
          contradictions.push(`a request was ${found > told ? 'repeated' : 'lost'}: ${home} was told ${told}, and finds ${found}`)
        told = found
        isOpen = false
      }
      const raiseShared = async (): Promise<void> => {
        const from = highest
        const { isDone, found } = await raise('shared', from)
        if (found <= from) contradictions.push(`the shared number was ${from}, and ${home} finds ${found}`)
        if (isDone && won.has(found)) contradictions.push(`two copies answer: ${found} was given twice`)
        if (isDone) won.add(found)
        highest = Math.max(highest, found)
      }
      let turn = 0
      return { ask: () => (turn++ % 2 === 0 ? raiseOwn() : raiseShared()), disconnect }
    },
  }
}

/** The guest of counter-guest.c. Each answer names its boot, and says what that has found on the disk. */
function machine(definitions: string, tools: GrayTools): GrayWorkload {
  writeFileSync(join(definitions, 'base.raw'), Buffer.concat([Buffer.alloc(64 * KIB), NEVER_WRITTEN]))
  writeFileSync(join(definitions, 'kernel'), readFileSync(tools.guest))
  // Older versions of QEMU lose changed pages if the size of the memory is a multiple of 256 KiB.
  const definition = { memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '4MiB', base: 'base.raw' }], ports: ['0:7'] }
  writeFileSync(join(definitions, `${WORKLOAD}.json`), JSON.stringify({ ...definition, args: ['-nodefaults', '-kernel', 'kernel'] }))
  const judge = new CounterJudge()
  return {
    contradictions: judge.faults,
    files: [{ path: /^machines\/[^/]+\/disk-0\.qcow2$/, constantIn: () => NEVER_WRITTEN }],
    start: (hosts, replicas) => hosts.call('a', 'run-machine', { machine: WORKLOAD, durable: { replicas } }),
    connect(hosts, home) {
      let door: Door | undefined
      let failures = 0
      const ask = async (): Promise<void> => {
        door ??= await openDoor(hosts, startingAt(home)[failures % HOSTS.length] ?? home)
        const question = judge.ask()
        const answer = await door.ask()
        const [id, countAtBoot = 0, count = 0, isDamaged] = [0, 4, 8, 12].map((at) => answer.readUInt32LE(at))
        const boot = `boot ${id} from ${countAtBoot}`
        if (isDamaged) judge.faults.push(`${boot} has found its disk damaged`)
        if (!judge.boots.includes(boot) && countAtBoot < question.highest)
          judge.faults.push(`an acknowledged write is missing: ${boot} came after ${question.highest}`)
        judge.answer(question, boot, count)
        failures = 0
      }
      const retreat = (error: unknown): never => {
        door?.close()
        door = undefined
        failures++
        throw error
      }
      return { ask: () => ask().catch(retreat), disconnect: () => Promise.resolve(door?.close()) }
    },
  }
}

interface Door {
  ask(): Promise<Buffer>
  close(): void
}

async function openDoor(hosts: ThreeHosts, name: HostName): Promise<Door> {
  const { doors } = await hosts.call<{ readonly doors?: readonly DoorStatus[] }>(name, 'status', {}, 2000)
  const port = doors?.[0]?.ports[0]?.port
  if (!port) throw new Error(`${name} publishes no port`)
  const socket = connect({ port, host: '127.0.0.1', noDelay: true, timeout: SILENCE_MS })
  const close = (): void => void socket.destroy(new Error('the connection has ended'))
  socket
    .on('timeout', close)
    .on('end', close)
    .on('error', () => undefined)
  const answers = on(socket, 'data')
  await once(socket, 'connect')
  return {
    close,
    async ask() {
      socket.write('+')
      // An answer is one small segment, so it arrives in one piece.
      const { value } = await answers.next()
      return value?.[0]
    },
  }
}
