import { HANG_MS, HangWatch, onAbort, unlessAborted } from '@dwcp/base'
import type { HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../../errors.js'
import { tapsOf, whyOffBridge } from '../bridge-host.js'
import type { MachineRecord } from '../machine-files.js'
import { stallMsOf } from '../memory-padding.js'
import type { Qmp } from '../qmp.js'

type Condition = NonNullable<HostedWorkload['condition']>

const EVENTS = ['STOP', 'RESUME', 'SUSPEND', 'WAKEUP']
/** A migration leads a running guest through these states, and its phase says more than they do. */
const STATES_OF_A_MOVE = ['paused', 'finish-migrate', 'postmigrate']
const REBOOT = 'only "dwcp reboot" or "dwcp stop" leads on from there'
const RESUME = '"dwcp resume" lets it run'

/** The states of QEMU in which a guest stands still although nobody has asked for that. */
const PROBLEMS: Readonly<Record<string, string>> = {
  'io-error':
    'is paused, since a disk cannot be read or written (io-error), as when its file system is full: make room and type "dwcp resume", or move it',
  'internal-error': `has stopped, since its processor has failed (internal-error): ${REBOOT}`,
  'guest-panicked': `has stopped, since its kernel has panicked (guest-panicked): ${REBOOT}`,
  shutdown: `has shut down, and its QEMU was told to stay (shutdown): ${REBOOT}`,
  watchdog: `was paused by its watchdog (watchdog): ${RESUME}`,
  'restore-vm': `is loading a snapshot, or has failed to (restore-vm): ${RESUME}`,
}

const UNRESPONSIVE = {
  name: 'unresponsive',
  problem: `hangs, since its QEMU has not answered for ${HANG_MS / 1000} s: look at the host's disks, or turn it off with "dwcp stop --timeout 0s"`,
}
/** After one sync has failed, QEMU fails each later flush of that disk. */
const DISK_ERROR = {
  name: 'disk-error',
  problem: 'has been told that a write to its disk has failed: check that disk, and then stop and start the machine',
}

const Failures = v.array(
  v.object({
    'node-name': v.optional(v.string()),
    stats: v.object({ failed_wr_operations: v.number(), failed_flush_operations: v.number() }),
  }),
)

interface ConditionParts {
  readonly record: MachineRecord
  /** The process id of the guest’s QEMU, which holds its tap devices. */
  readonly pid: number
  readonly isMoving: () => boolean
  /** Whether QEMU migrates the guest, also for a standby. */
  readonly isExporting: () => boolean
  /** Whether QEMU may be waiting for this node, and so cannot answer. */
  readonly isHeldUp: () => boolean
}

/** Follows the run state of a guest, whoever changes it, and notices a QEMU that hangs or has lost its bridge. */
export class GuestCondition {
  onChange: (() => void) | undefined
  /** A reboot leads through the state `shutdown`, which is no problem then. */
  isRebooting = false
  readonly #qmp: Qmp
  readonly #isMoving: () => boolean
  readonly #watch: HangWatch
  /** Absent while the guest runs. */
  #state: Condition | undefined
  #hasDiskError = false
  #offLan: Condition | undefined
  /** It waits for the first look, since the answer grows with the disks, and would keep an arrived guest from starting. */
  #askForFailures: (() => Promise<void>) | undefined

  constructor(qmp: Qmp, { isExporting, isHeldUp, isMoving, pid, record: { definition, id } }: ConditionParts) {
    this.#qmp = qmp
    this.#isMoving = isMoving
    // This fails when QEMU has ended, which the machine reports.
    const look = (): void => void this.look().catch(() => undefined)
    // A throttled guest is paused many times a second.
    for (const event of EVENTS) qmp.events.on(event, () => isMoving() || look())
    const noteFailure = (node: unknown): void => {
      if (!isOwnDisk(node) || this.#hasDiskError) return
      this.#hasDiskError = true
      this.onChange?.()
    }
    qmp.events.on(
      'BLOCK_IO_ERROR',
      ({ action, operation, 'node-name': node }) => action === 'report' && operation === 'write' && noteFailure(node),
    )
    // An earlier process of this node may have heard of a failure, or none may have run then.
    this.#askForFailures = async (): Promise<void> => {
      for (const { stats, 'node-name': node } of await qmp.query(Failures, 'query-blockstats'))
        if (stats.failed_wr_operations + stats.failed_flush_operations > 0) noteFailure(node)
    }
    let taps: readonly string[] | undefined
    const checkBridge = async (bridge: string): Promise<void> => {
      const why = await whyOffBridge(bridge, (taps ??= await tapsOf(pid)))
      const problem = why && `is cut off from its LAN, since ${why}`
      if (problem === this.#offLan?.problem) return
      this.#offLan = problem === undefined ? undefined : { name: 'off-lan', problem }
      this.onChange?.()
    }
    this.#watch = new HangWatch({
      // QEMU also goes from one stopped state to another without an event.
      ask: () => {
        if (definition.bridge !== undefined) checkBridge(definition.bridge).catch(() => undefined)
        return this.look()
      },
      reason: () => machineError('ERR_MACHINE_QEMU', `${id} ${UNRESPONSIVE.problem}. What QEMU was told before may still take effect`),
      onChange: () => this.onChange?.(),
      isExcused: isHeldUp,
      get limitMs() {
        return HANG_MS + (isMoving() || isExporting() ? stallMsOf(definition) : 0)
      },
    })
    onAbort(qmp.closed, () => this.#watch[Symbol.dispose]())
  }

  /** Absent while the guest runs, and all is well. */
  get current(): Condition | undefined {
    return this.hang.aborted ? UNRESPONSIVE : (this.#state ?? (this.#hasDiskError ? DISK_ERROR : this.#offLan))
  }

  /** Whether the guest would go on if it were booted on another host. */
  get isStuck(): boolean {
    return this.hang.aborted || this.#hasDiskError || this.#state?.name === 'io-error'
  }

  /** Aborts when QEMU hangs. Its commands stay open, so that a move is still undone in order if it answers again. */
  get hang(): AbortSignal {
    return this.#watch.signal
  }

  /** Begins `work` unless QEMU hangs, and stops waiting for it when it does. */
  async unlessHanging<Result>(work: () => Promise<Result>): Promise<Result> {
    this.hang.throwIfAborted()
    return unlessAborted(this.hang, work())
  }

  /** Notes that QEMU works, though it may answer no command. */
  heard(): void {
    this.#watch.heard()
  }

  /** Asks QEMU now, and returns its name for the state. */
  async look(): Promise<string> {
    this.#askForFailures?.().catch(() => undefined)
    this.#askForFailures = undefined
    const name = await this.#qmp.status()
    if (name === (this.#state?.name ?? 'running') || (this.#isMoving() && STATES_OF_A_MOVE.includes(name))) return name
    const problem = this.isRebooting && name === 'shutdown' ? undefined : PROBLEMS[name]
    this.#state = name === 'running' ? undefined : { name, ...(problem && { problem }) }
    this.onChange?.()
    return name
  }
}

/** The guest's device writes through a tap while the machine has keepers. */
const isOwnDisk = (node: unknown): boolean => typeof node === 'string' && /^(disk|dwcp-t[ao]p-)\d+$/.test(node)
