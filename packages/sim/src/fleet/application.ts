// The applications of a run. Each has one client of `@dwcp/core`, and keeps calling each workload.
import type { SeededRandom } from '../seeded-random.js'
import { type Inside, Process } from '../system/process.js'
import type { Fleet } from './fleet.js'
import type { LedgerCall } from './ledger.js'
import type { NodeHost } from './node-host.js'
import type { Workload } from './workload.js'

type Answer = readonly [count: number, previous: string, version?: number]

interface Client {
  request(workload: string, payload: Uint8Array, options: object): Promise<{ readonly payload: Uint8Array }>
  program(workload: string, object: string | undefined, options: object): { append(name: string): Promise<Answer> }
}

interface Core {
  connectClient(options: object): Promise<Client>
}
interface Identities {
  openIdentity(directory: string): Promise<unknown>
  openTrustStore(directory: string): Promise<unknown>
}

interface Samples {
  readonly kv: {
    put(key: string, value: Uint8Array): Uint8Array
    cas(key: string, expected: Uint8Array | undefined, value: Uint8Array): Uint8Array
    decode(reply: Uint8Array): { readonly status: string; readonly value: Uint8Array }
  }
}

/** One application's calls to one workload. */
export interface Caller {
  readonly application: string
  readonly workload: Workload
  /** When the last call began that was answered. */
  answeredSinceMs: number
  /** When the first call began that still has no answer. */
  waitsSinceMs: number | undefined
  /** The release that gave the last answer. */
  version: number | undefined
  lastError: string
  answers: number
  /** Whether its application makes no calls at present. */
  readonly isIdle: () => boolean
  /** Ends the present pause. */
  hurry(): void
}

const CALL = { timeoutMs: 20_000 }
const OTHER_KEYS = 64
const PAUSE_AFTER_ERROR_MS = 1000

export class Application {
  /** While it is set, it begins no call. */
  isIdle = false
  readonly #fleet: Fleet
  readonly #host: NodeHost
  readonly #process: Process
  readonly #random: SeededRandom
  #connected: Promise<{ readonly client: Client; readonly samples: Samples }> | undefined

  constructor(fleet: Fleet, host: NodeHost) {
    this.#fleet = fleet
    this.#host = host
    this.#random = fleet.simulation.random.stream(`application ${host.name}`)
    // The timer keeps the process alive between its calls.
    const main = (inside: Inside): void => {
      Object(inside.globals.require('node:timers')).setInterval(() => undefined, 2 ** 30)
      this.#connected = this.#connect(inside)
    }
    this.#process = new Process(fleet.network, host.host, { program: host.product, main })
  }

  /** Calls a workload until the run ends, whenever it should answer. */
  call(workload: Workload): Caller {
    const { simulation } = this.#fleet
    const caller: Caller = {
      application: this.#host.name,
      workload,
      answeredSinceMs: -1,
      waitsSinceMs: undefined,
      version: undefined,
      lastError: 'it has not refused any call',
      answers: 0,
      isIdle: () => this.isIdle,
      hurry: () => undefined,
    }
    const random = simulation.random.stream(`${caller.application} calls ${workload.id}`)
    const known = { value: '' }
    const repeat = async (): Promise<void> => {
      // It ends with the run.
      for (let isAnswered = true; ;) {
        await new Promise<void>((resolve) => {
          caller.hurry = () => simulation.later(0, resolve)
          simulation.later(isAnswered ? 2 * random.unit() * (workload.options.pauseMs ?? 1000) : PAUSE_AFTER_ERROR_MS, resolve)
        })
        isAnswered = this.#connected === undefined || this.isIdle || !workload.isServing || (await this.#callOnce(caller, known))
        if (this.isIdle || !workload.isServing) caller.waitsSinceMs = undefined
      }
    }
    void repeat()
    return caller
  }

  /** Gives a program so many writes at once through one node, of keys that no ledger judges. An owner that is cut off collects them. */
  async burst({ id, options }: Workload, through: NodeHost, count: number): Promise<void> {
    const { samples } = (await this.#connected) ?? {}
    for (let index = 0; samples && options.kind === 'program' && index < count; index++) {
      const put = await this.#process.call(async () => samples.kv.put(`other ${index % OTHER_KEYS}`, Buffer.from([index])))
      through.call((node) => node.request(id, put, CALL)).catch(() => undefined)
    }
  }

  async #connect(inside: Inside): Promise<{ readonly client: Client; readonly samples: Samples }> {
    const core = await inside.load<Core>('core')
    const identities = this.#fleet.options.identities && (await inside.load<Identities>('security'))
    const security = identities
      ? { tls: await identities.openIdentity('identity'), trust: await identities.openTrustStore('identity') }
      : { plaintext: 'trusted-network' }
    const { members, nodes } = this.#fleet
    const client = await core.connectClient({ nodes: (members.length > 0 ? members : nodes).map(({ address }) => address), ...security })
    return { client, samples: await inside.load<Samples>('samples') }
  }

  /** @param known - The value of a program's key, as this application last saw it. */
  async #callOnce(caller: Caller, known: { value: string }): Promise<boolean> {
    const { promises, simulation, story } = this.#fleet
    const { id, ledger } = caller.workload
    const startMs = simulation.nowMs
    const call = ledger.begin(caller.application)
    caller.waitsSinceMs ??= startMs
    const judge = await this.#process
      .call(() => this.#append(caller, call, known))
      .catch((error: unknown) => {
        const text = `${Object(error).code}: ${Object(error).message}`
        if (text !== caller.lastError) story.tell(`${id} does not answer: ${text}`, caller.application)
        caller.lastError = text
      })
    if (judge === undefined) return false
    try {
      judge()
    } catch (error) {
      simulation.fail('no answer is lost or doubled', `${id}: ${Object(error).message}`)
    }
    if (call.isEntry) promises.answers(caller.workload, call.name, startMs)
    caller.workload.history.push({ atMs: simulation.nowMs, count: ledger.acknowledged })
    const waitedMs = simulation.nowMs - (caller.waitsSinceMs ?? startMs)
    if (waitedMs > 1000) story.tell(`${id} answers after ${(waitedMs / 1000).toFixed(1)} s`, caller.application)
    Object.assign(caller, { answeredSinceMs: startMs, waitsSinceMs: undefined, answers: caller.answers + 1 })
    return true
  }

  /** Runs in the application's process. @returns what shows the answer to the ledger */
  async #append(caller: Caller, call: LedgerCall, known: { value: string }): Promise<() => void> {
    const { client, samples }: { readonly client: Client; readonly samples: Samples } = Object(await this.#connected)
    const { id, options } = caller.workload
    if (options.kind !== 'program') {
      const [count, previous, version]: Answer =
        options.kind === 'machine'
          ? JSON.parse(Buffer.from((await client.request(id, Buffer.from(call.name), CALL)).payload).toString())
          : await client.program(id, options.kind === 'class' ? undefined : 'list', CALL).append(call.name)
      caller.version = version
      return () => call.answered(count, previous)
    }
    // Otherwise each call would change the same pages, and a checkpoint that misses one would be mended by the next.
    if (options.requestBytes && this.#random.chance(0.5))
      await client.request(id, samples.kv.put(`other ${this.#random.below(OTHER_KEYS)}`, Buffer.alloc(4000, this.#random.below(256))), CALL)
    // The program is a key-value store, so the count and the last entry are one value, which a call swaps.
    const entryOf = (value: string): readonly [number, string] => [Number(value.split(' ')[0]), value.split(' ')[1] ?? '']
    const [count, previous] = entryOf(known.value)
    const next = `${count + 1} ${call.name}`.padEnd((options.requestBytes ?? 0) / 2)
    const swap = samples.kv.cas('list', count === 0 ? undefined : Buffer.from(known.value), Buffer.from(next))
    const { status, value } = samples.kv.decode((await client.request(id, swap, CALL)).payload)
    const found = (known.value = status === 'done' ? next : Buffer.from(value).toString())
    return () => {
      if (status === 'done') return call.answered(count + 1, previous)
      if (found === next) throw new Error(`a call is doubled: ${call.name} finds its own entry`)
      call.saw(...entryOf(found))
    }
  }
}
