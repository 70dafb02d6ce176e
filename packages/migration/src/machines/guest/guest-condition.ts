import { onAbort } from '@dwcp/base'
import type { HostedWorkload } from '@dwcp/interface'
import type { Qmp } from '../qmp.js'

type Condition = NonNullable<HostedWorkload['condition']>

/** QEMU goes from one stopped state to another without an event, so it is also asked this often. */
const LOOK_MS = 1000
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

/** Follows the run state of a guest, whoever changes it. */
export class GuestCondition {
  /** Absent while the guest runs. */
  current: Condition | undefined
  onChange: (() => void) | undefined
  readonly #qmp: Qmp
  readonly #isMoving: () => boolean

  constructor(qmp: Qmp, isMoving: () => boolean) {
    this.#qmp = qmp
    this.#isMoving = isMoving
    // This fails when QEMU has ended, which the machine reports.
    const look = (): void => void this.look().catch(() => undefined)
    // A throttled guest is paused many times a second.
    for (const event of EVENTS) qmp.events.on(event, () => isMoving() || look())
    const timer = setInterval(look, LOOK_MS).unref()
    onAbort(qmp.closed, () => clearInterval(timer))
  }

  /** Asks QEMU now, and returns its name for the state. */
  async look(): Promise<string> {
    const name = await this.#qmp.status()
    if (name === (this.current?.name ?? 'running') || (this.#isMoving() && STATES_OF_A_MOVE.includes(name))) return name
    const problem = PROBLEMS[name]
    this.current = name === 'running' ? undefined : { name, ...(problem && { problem }) }
    this.onChange?.()
    return name
  }
}
