import { randomBytes } from 'node:crypto'
import { codeOf, disposable, SharedAbort, sleep } from '@dwcp/base'
import { type Clock, DwcpError, type HostedWorkload, isDwcpError, type WorkloadId, type WorkloadSleep } from '@dwcp/interface'
import { laneName, type ModuleTraits, moduleTraits, NODE_REQUEST_BYTE, type WasmStats } from '@dwcp/wasm/internal/host'

/** A kind of effect that a class needs its node to allow. */
export interface EffectUse {
  readonly kind: 'fetch' | 'function'
  /** The origin of the URL, or the name of the function. */
  readonly name: string
}

/** How many hosts and functions of a class are checked before a move. If it uses more, the latest count. */
export const EFFECT_USES_MAX = 64

/** A class, for as long as this node runs it. */
export interface OwnedProgram {
  readonly id: WorkloadId
  /** Aborts when the workload has moved, ended or become something else than a class. */
  readonly signal: AbortSignal
  /** Present while it sleeps. A request wakes it. */
  readonly sleep: WorkloadSleep | undefined
  /**
   * Sends a request in the name of the node. Any number may be open. It waits while the program is stopped or has failed.
   *
   * @param onHeld - Is called if the program puts the request aside.
   * @throws `signal.reason`, or `ERR_WORKLOAD_TRAPPED` if the program has failed at this request.
   */
  request(payload: Uint8Array, onHeld?: () => void): Promise<Uint8Array>
  /** The most memory that it may have here, if that can be told now. */
  maxMemoryBytes(): Promise<number | undefined>
  /** Notes that the class has an effect open, until the result is disposed. */
  noteUse(use: EffectUse): Disposable
}

export type WithModule = Pick<HostedWorkload, 'module' | 'outline'>

const RETRY_MS = 50
/** A class that has used a host or a function this recently is taken to need it. */
const USE_MS = 600_000
const NO_TRAITS: ModuleTraits = { hasLaterImports: false, source: undefined }
const knownTraits = new WeakMap<Uint8Array, ModuleTraits>()

/** As much of a workload's module as tells what it is. Unlike the module, that is in memory while the workload sleeps. */
export const outlineOf = (workload: WithModule | undefined): Uint8Array | undefined => workload?.outline ?? workload?.module

export function traitsOf(workload: WithModule): ModuleTraits {
  const module = outlineOf(workload)
  if (module === undefined) return NO_TRAITS
  const traits = knownTraits.get(module) ?? moduleTraits(module)
  knownTraits.set(module, traits)
  return traits
}

/** A class cannot tell who asks. @throws `ERR_CORE_DENIED` for a request that only its node may send. */
export function checkClientRequest(workload: WithModule, payload: Uint8Array): void {
  if (payload[0] === NODE_REQUEST_BYTE && traitsOf(workload).source !== undefined)
    throw new DwcpError('ERR_CORE_DENIED', 'only its node may send a class a request that begins with "!"')
}

/** Tells of the classes that this node runs, so that their effects can be carried out. */
export class OwnedPrograms {
  readonly #clock: Clock
  readonly #programs = new Map<WorkloadId, NodeCaller>()
  readonly #listeners = new Set<(program: OwnedProgram) => void>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Calls `listener` for each class that runs here, now and later. */
  attend(listener: (program: OwnedProgram) => void): Disposable {
    this.#listeners.add(listener)
    for (const program of this.#programs.values()) listener(program)
    return disposable(() => void this.#listeners.delete(listener))
  }

  /** The hosts and functions for which a class waits, or which it has used lately. */
  usesOf(id: WorkloadId): readonly EffectUse[] {
    return this.#programs.get(id)?.uses() ?? []
  }

  /** Call this when a workload begins to run here, is upgraded, stopped or started, or is gone. */
  update(id: WorkloadId, workload: HostedWorkload | undefined): void {
    const former = this.#programs.get(id)
    const current = workload && traitsOf(workload).source !== undefined && workload.stoppedBy === undefined ? workload : undefined
    if (former?.workload === current) return
    this.#programs.delete(id)
    former?.end()
    if (current === undefined) return
    const program = new NodeCaller(current, this.#clock)
    this.#programs.set(id, program)
    for (const listener of this.#listeners) listener(program)
  }
}

class NodeCaller implements OwnedProgram {
  readonly id: WorkloadId
  readonly signal: AbortSignal
  readonly workload: HostedWorkload
  readonly #clock: Clock
  readonly #ending = new SharedAbort()
  /** No client can guess it, and so get the answers. */
  readonly #name = `!node-${randomBytes(12).toString('base64url')}`
  readonly #freeLanes: number[] = []
  /** The latest comes last. */
  readonly #uses = new Map<string, { readonly use: EffectUse; openCount: number; endedMs: number }>()
  #lanes = 0
  #sequence = 0

  constructor(workload: HostedWorkload, clock: Clock) {
    this.id = workload.id
    this.signal = this.#ending.signal
    this.workload = workload
    this.#clock = clock
  }

  get sleep(): WorkloadSleep | undefined {
    return this.workload.sleep
  }

  async maxMemoryBytes(): Promise<number | undefined> {
    const stats: Pick<WasmStats, 'memoryBytes' | 'maxMemoryBytes'> | undefined = await this.workload.stats().catch(() => undefined)
    return stats?.maxMemoryBytes
  }

  noteUse(use: EffectUse): Disposable {
    const key = `${use.kind} ${use.name}`
    const noted = this.#uses.get(key) ?? { use, openCount: 0, endedMs: 0 }
    noted.openCount++
    this.#uses.delete(key)
    this.#uses.set(key, noted)
    const [oldest = key] = this.#uses.keys()
    if (this.#uses.size > EFFECT_USES_MAX) this.#uses.delete(oldest)
    return disposable(() => {
      noted.openCount--
      noted.endedMs = this.#clock.monotonicMs()
    })
  }

  uses(): readonly EffectUse[] {
    const sinceMs = this.#clock.monotonicMs() - USE_MS
    return [...this.#uses.values()].flatMap(({ endedMs, openCount, use }) => (openCount > 0 || endedMs > sinceMs ? use : []))
  }

  end(): void {
    this.#ending.abort(new DwcpError('ERR_WORKLOAD_MOVED', `${this.id} is no longer a class that this node runs`))
  }

  readonly request = async (payload: Uint8Array, onHeld?: () => void): Promise<Uint8Array> => {
    const { signal, workload } = this
    const lane = this.#freeLanes.pop() ?? ++this.#lanes
    const client = laneName(this.#name, lane)
    // Repeats until it has a final result, or the workload is gone.
    for (let sequence = ++this.#sequence; ;) {
      if (traitsOf(workload).source === undefined) this.end()
      signal.throwIfAborted()
      try {
        const answer = await workload.request?.({ client, sequence, payload }, onHeld ? { signal, onHeld } : { signal })
        this.#freeLanes.push(lane)
        return answer ?? new Uint8Array(0)
      } catch (error) {
        // A later request has overtaken this one while it was not taken.
        if (codeOf(error) === 'ERR_WORKLOAD_STALE_REQUEST') sequence = ++this.#sequence
        else if (isDwcpError(error) && (error.retryable || error.details['waitsForRevival'])) await sleep(this.#clock, RETRY_MS, signal)
        else throw error
      }
    }
  }
}
