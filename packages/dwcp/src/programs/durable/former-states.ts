import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { open, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { codeOf, isSystemError, makeDirectory, replaceFile, SteadyDeadlines, sleepUntilAborted, writeAll } from '@dwcp/base'
import { DwcpError, isDwcpError, type NodeId, type Principal, type UpgradeReport, type WorkloadId } from '@dwcp/interface'
import { type DurableWorkload, programDigest, type UpgradeOptions } from '@dwcp/wasm/internal/durable'
import * as v from 'valibot'
import type { DurableParts } from '../../durable/durable-parts.js'
import { featureOfProgram } from '../../kinds/kind-names.js'
import { sendStream } from '../../send-stream.js'
import { splitHead } from '../../stream-head.js'
import { traitsOf } from '../../workloads/owned-programs.js'

/** Describes the checkpoint that a workload had when it was upgraded. */
export interface FormerState {
  readonly workload: WorkloadId
  /** Tells the workload from a later one of its name. */
  readonly life: string
  /** Its position in the workload's log, which tells the later of two upgrades. */
  readonly index: number
  /** The digests of the programs before and after the upgrade. */
  readonly formerProgram: string
  readonly program: string
  readonly savedMs: number
  readonly untilMs: number
}

type Parts = Pick<DurableParts, 'clock' | 'dataDirectory' | 'logger' | 'ownership' | 'peers' | 'self' | 'transport'> & {
  /** The workload, if it runs here and is not being changed. */
  readonly settled: (workload: WorkloadId) => DurableWorkload | undefined
  readonly loaded: (workload: WorkloadId) => DurableWorkload | undefined
}

/** How long the state from before an upgrade is kept. A bad release usually shows within a day. */
const KEEP_MS = 86_400_000
const SWEEP_MS = 10_000
const CHANNEL = 'former-states'
/** A file is its description as JSON, padded to this length, and then the checkpoint. */
const HEAD_BYTES = 4096
const StateSchema: v.GenericSchema<FormerState> = v.object({
  workload: v.string(),
  life: v.string(),
  index: v.number(),
  formerProgram: v.string(),
  program: v.string(),
  savedMs: v.number(),
  untilMs: v.number(),
})

/** Keeps the state from before each workload's last upgrade on the disk of its owner. After a move or a take-over it follows the workload. */
export class FormerStates implements Disposable {
  readonly #parts: Parts
  readonly #directory: string
  readonly #states = new Map<string, FormerState>()
  readonly #sending = new Set<string>()
  readonly #receiver: Disposable
  readonly #deadlines: SteadyDeadlines

  constructor(parts: Parts) {
    this.#parts = parts
    this.#deadlines = new SteadyDeadlines(parts.clock, KEEP_MS)
    this.#directory = join(parts.dataDirectory, 'former-states')
    this.#receiver = parts.transport.receiveObject(CHANNEL, (from, { stream }) => this.#receive(from, stream))
  }

  /** Reads the descriptions, and deletes what a crash has left half written. */
  async open(): Promise<void> {
    for (const name of await readdir(this.#directory).catch(() => [])) {
      const path = join(this.#directory, name)
      const state = name.endsWith('.state') ? await readHead(path) : undefined
      if (state === undefined) await rm(path, { force: true })
      else this.#states.set(path, state)
    }
  }

  /** Sweeps until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const workload of new Set([...this.#states.values()].map((state) => state.workload))) this.review(workload, signal)
      await sleepUntilAborted(this.#parts.clock, SWEEP_MS, signal)
    }
  }

  /** Deletes what is too old or no longer fits, and sends the owner what it should have. A failure is tried again at the next sweep. */
  review(id: WorkloadId, signal: AbortSignal): void {
    for (const [path, state] of this.#statesOf(id))
      this.#removeOrSend(path, state, signal).catch((error: unknown) =>
        this.#parts.logger.debug({ workload: id, error }, 'the state from before an upgrade stays here for now'),
      )
  }

  async #removeOrSend(path: string, state: FormerState, signal: AbortSignal): Promise<void> {
    const { ownership, self, settled } = this.#parts
    const grant = ownership.known(state.workload)
    const running = settled(state.workload)
    const isSuperseded = running !== undefined && this.#find(running)?.path !== path
    const isObsolete = this.#hasExpired(state) || grant?.ended !== undefined || isSuperseded
    const hasOtherOwner = grant !== undefined && grant.owner !== self
    if (isObsolete) await this.#remove(path)
    else if (hasOtherOwner) await this.#send(path, grant.owner, signal)
  }

  /** @throws `ERR_CORE_NO_FORMER_STATE` */
  require(workload: DurableWorkload): FormerState & { readonly path: string } {
    const state = this.#find(workload)
    if (state !== undefined) return state
    const rule = 'That state is kept for 24 hours and for one revert, and not for a class that 3.0.0 has built'
    const message = `${this.#parts.self} has no state of ${workload.id} from before its last upgrade. ${rule}. After a move or a failover, it follows when the former owner is up`
    throw new DwcpError('ERR_CORE_NO_FORMER_STATE', message, { details: { workload: workload.id } })
  }

  /** The digest of the program before the last upgrade, for as long as its state is kept. */
  formerProgramOf(workload: DurableWorkload): string | undefined {
    return this.#find(workload)?.formerProgram
  }

  #hasExpired(state: FormerState): boolean {
    return this.#deadlines.hasExpired(state, state.untilMs - KEEP_MS)
  }

  /** The state from before the upgrade that gave the workload its present program. */
  #find(workload: DurableWorkload): (FormerState & { readonly path: string }) | undefined {
    const fitting = this.#statesOf(workload.id).filter(
      ([, state]) => state.life === workload.position?.life && state.program === workload.program && !this.#hasExpired(state),
    )
    return fitting.map(([path, state]) => ({ ...state, path })).sort((one, other) => other.index - one.index)[0]
  }

  /**
   * Refuses a program that a replica could not run. A shard keeps former builds for the objects that still sleep, which its digest does not
   * tell. So it gains or loses such a need only when no node of the fleet lacks what it needs.
   *
   * @throws `ERR_CORE_UNSUPPORTED`
   */
  requireAbleNodes(workload: DurableWorkload, nextProgram: string): void {
    const { ownership, peers, self } = this.#parts
    const { id } = workload
    const [present, next] = [workload.program, nextProgram].map(featureOfProgram)
    const needsAll = present !== next && traitsOf(workload).sleeps === true
    const feature = needsAll ? (present ?? next) : next
    const nodes = [...(ownership.known(id)?.keepers ?? []), ...(needsAll ? peers.members() : [])]
    const old = feature && nodes.find((node) => node !== self && peers.labelsOf(node) && !peers.supports(node, feature))
    if (old === undefined) return
    const role = needsAll ? 'may get the objects' : 'keeps a copy'
    const which = next === undefined ? 'present' : 'next'
    const message = `the ${which} class uses crypto.subtle, and ${old}, which ${role} of ${id}, is too old for that; upgrade that node first`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload: id, node: old } })
  }

  /** Objects that sleep are carried in the log, which a replica of 3.4.0 would replay without their variables. @throws `ERR_CORE_UNSUPPORTED` */
  requireAbleKeepers(workload: DurableWorkload): void {
    const { ownership, peers, self } = this.#parts
    const { id } = workload
    const keepers = traitsOf(workload).sleeps ? ownership.known(id)?.keepers : undefined
    const old = keepers?.find((node) => node !== self && peers.labelsOf(node) && !peers.supports(node, 'set-ups-of-sleepers'))
    if (old === undefined) return
    const message = `${old}, which keeps a copy of ${id}, is too old to carry the variables of objects that sleep; upgrade that node first`
    throw new DwcpError('ERR_CORE_UNSUPPORTED', message, { details: { workload: id, node: old } })
  }

  /** Upgrades a workload, and keeps its former state in place of any earlier one. It fails if that cannot be kept. */
  async upgrade(
    workload: DurableWorkload,
    module: Uint8Array,
    options: Pick<UpgradeOptions, 'formerProgram' | 'interruptible' | 'isEarlierRevision' | 'isRepeated'>,
  ): Promise<UpgradeReport | undefined> {
    const { clock, self } = this.#parts
    const { id, program: formerProgram } = workload
    this.requireAbleNodes(workload, programDigest(module))
    if (!options.isRepeated) this.requireAbleKeepers(workload)
    const earlier = options.isRepeated ? [] : this.#statesOf(id)
    const path = this.#newPath()
    const keepFormer = async (checkpoint: AsyncIterable<Uint8Array>, index: number): Promise<void> => {
      const life = workload.position?.life ?? ''
      const savedMs = clock.nowMs()
      const state = { workload: id, life, index, formerProgram, program: programDigest(module), savedMs, untilMs: savedMs + KEEP_MS }
      await this.#write(path, state, checkpoint).catch((cause: unknown) => {
        if (isDwcpError(cause)) throw cause
        const retryable = isSystemError(cause, 'ENOSPC', 'EDQUOT')
        const what = `${id} was not upgraded, since ${self} cannot keep its present state as the way back (${codeOf(cause)})`
        const remedy = retryable ? 'free some space in its data directory' : 'repair its folder former-states'
        const code = retryable ? 'ERR_WORKLOAD_DISK_FULL' : 'ERR_WORKLOAD_DISK_FAILED'
        throw new DwcpError(code, `${what}: ${remedy}, or move ${id}`, { cause, retryable, details: { workload: id, node: self } })
      })
    }
    let report: UpgradeReport | undefined
    await workload.upgrade(module, { ...options, keepFormer, onReport: (given) => (report = given) }).catch(async (error: unknown) => {
      if (this.#states.has(path)) await this.#remove(path)
      throw error
    })
    for (const [other] of earlier) await this.#remove(other)
    return report
  }

  /** Lets a workload go on from a state that {@link FormerStates.require} has given, which is then used up. */
  async revert(workload: DurableWorkload, { path }: { readonly path: string }): Promise<void> {
    await workload.revert(() => createReadStream(path, { start: HEAD_BYTES }))
    await this.forget(workload.id)
  }

  async forget(id: WorkloadId): Promise<void> {
    for (const [path] of this.#statesOf(id)) await this.#remove(path)
  }

  [Symbol.dispose](): void {
    this.#receiver[Symbol.dispose]()
  }

  #statesOf(id: WorkloadId): readonly (readonly [string, FormerState])[] {
    return [...this.#states].filter(([, { workload }]) => workload === id)
  }

  #newPath(): string {
    return join(this.#directory, `${randomUUID()}.state`)
  }

  async #write(path: string, state: FormerState, checkpoint: AsyncIterable<Uint8Array>): Promise<void> {
    await makeDirectory(this.#directory, 0o700)
    await replaceFile(path, async (file) => {
      const head = Buffer.alloc(HEAD_BYTES, ' ')
      head.write(JSON.stringify(state))
      await writeAll(file, head)
      for await (const bytes of checkpoint) await writeAll(file, bytes)
    })
    this.#states.set(path, state)
  }

  async #remove(path: string): Promise<void> {
    this.#states.delete(path)
    await rm(path, { force: true })
  }

  async #send(path: string, owner: NodeId, signal: AbortSignal): Promise<void> {
    if (this.#sending.has(path) || this.#parts.peers.labelsOf(owner) === undefined) return
    this.#sending.add(path)
    // The file may be deleted before the transport reads it. Its reader gets that error then, and the process does not.
    const stream = createReadStream(path).on('error', () => undefined)
    try {
      await sendStream(this.#parts, { to: owner, channel: CHANNEL, signal }, { stream })
      await this.#remove(path)
    } finally {
      stream.destroy()
      this.#sending.delete(path)
    }
  }

  async #receive(from: Principal, stream: AsyncIterable<Uint8Array>): Promise<void> {
    const { loaded, peers, self } = this.#parts
    peers.authorize(from)
    const { head, rest } = await splitHead(stream, HEAD_BYTES)
    const state = parseHead(head)
    if (state === undefined || loaded(state.workload)?.position?.life !== state.life)
      throw new DwcpError('ERR_CORE_UNKNOWN_WORKLOAD', `${self} does not run the workload to which this state belongs`)
    await this.#write(this.#newPath(), state, rest)
  }
}

async function readHead(path: string): Promise<FormerState | undefined> {
  const file = await open(path)
  try {
    return parseHead((await file.read({ buffer: Buffer.alloc(HEAD_BYTES) })).buffer)
  } finally {
    await file.close()
  }
}

function parseHead(bytes: Uint8Array): FormerState | undefined {
  const read = v.safeParse(v.pipe(v.string(), v.parseJson(), StateSchema), new TextDecoder().decode(bytes))
  return read.success ? read.output : undefined
}
