import { unlessAborted } from '@dwcp/base'
import { DwcpError, type HostedWorkload } from '@dwcp/interface'
import * as v from 'valibot'
import { killCommand } from '../../containers/command-end.js'
import { imageOrders } from '../../containers/image-orders.js'
import type { RestartWatch } from '../../containers/restart-watch.js'
import { upgradeOrders } from '../../containers/upgrade-orders.js'
import type { VersionWatch } from '../../containers/version-watch.js'
import type { NextDefinition } from '../../disk-images/next-definition.js'
import { machineError } from '../../errors.js'
import type { InnerSocket } from '../../network/inner-socket.js'
import type { MachineDefinition } from '../definition.js'
import { execOrder } from '../exec/exec-order.js'
import { isImageName } from '../image-definition.js'
import type { MachineFiles } from '../machine-files.js'
import type { QemuProcess } from '../qemu-process.js'
import { growDisk } from './disk-growth.js'
import type { GuestCondition } from './guest-condition.js'
import { awaitShutdown, holdPower, powerIn, pressPowerButton, resetGuest, restoreActions, resumeGuest } from './guest-power.js'
import type { SerialConsole } from './serial-console.js'

export interface OrderParts {
  readonly id: string
  readonly qemu: QemuProcess
  readonly files: MachineFiles
  readonly condition: GuestCondition
  /** Present if its command is started again when it ends. */
  readonly restarts: RestartWatch | undefined
  /** Present if it runs an image. */
  readonly versions: VersionWatch | undefined
  /** Present if it has no file, and was made from a disk image. */
  readonly next: NextDefinition | undefined
  readonly serial: SerialConsole
  readonly connect: (guestPort: number) => InnerSocket
  readonly definition: () => MachineDefinition
  readonly isMoving: () => boolean
  /** Resolves when a standby has given way, and the node does not hold the guest for a moment, in which no order may let it run. */
  readonly makeWay: () => Promise<void>
  /** Present if the machine is durable. It resolves when the keepers have all writes so far. */
  readonly gate: (() => Promise<void> | undefined) | undefined
}

type Order = NonNullable<HostedWorkload['orders']>[string]

const Reboot = v.object({ timeoutMs: v.number() })
const Growth = v.object({ disk: v.union([v.number(), v.string()]), sizeBytes: v.number() })
const Read = v.object({ from: v.optional(v.number()), waitMs: v.number() })
const Typed = v.object({ data: v.string() })

/**
 * What a running machine can be told. The orders that change it exclude each other, and a move. Those that begin with `guest.` are the steps
 * of a reboot, which the node takes one by one. From `guest.hold` to `guest.release`, the machine takes only what a reboot needs.
 */
export class GuestOrders {
  readonly table: Readonly<Record<string, Order>>
  readonly #parts: OrderParts
  #busyWith: string | undefined

  constructor(parts: OrderParts) {
    this.#parts = parts
    const { condition, next, qemu, versions } = parts
    const { qmp } = qemu
    const isImage = isImageName(parts.definition().name)
    const kill = (signal: AbortSignal): Promise<boolean> => killCommand(qmp, (keys) => parts.serial.type(keys), signal)
    const hold = async (): Promise<object> => {
      await holdPower(qmp, parts.definition())
      condition.isRebooting = true
      return {}
    }
    const release = async (): Promise<void> => {
      if (!condition.isRebooting) return
      condition.isRebooting = false
      await unlessAborted(condition.hang, restoreActions(qmp, parts.definition()))
    }
    this.table = {
      ...(versions &&
        upgradeOrders({
          ...parts,
          versions,
          alone: (work) => this.#change('taking another version of its image', work),
          hold,
        })),
      ...(isImage && imageOrders(parts, (work) => this.#step('taking its env', work))),
      ...(isImage && {
        exec: execOrder({ ...parts, look: () => parts.condition.unlessHanging(() => parts.condition.look()) }),
        kill: async (_args: unknown, signal: AbortSignal) => ({ hasShutDown: await parts.condition.unlessHanging(() => kill(signal)) }),
      }),
      ...(next && {
        'change-machine': (args: Parameters<Order>[0], signal: AbortSignal) =>
          this.#change('being changed', () => next.change(args['inline'], signal, v.parse(v.optional(v.number()), args['freeBytes']))),
      }),
      pause: () => this.#change('being paused', () => qmp.call('stop').then(() => ({}))),
      resume: () => this.#change('being resumed', () => resumeGuest(qmp).then(() => ({}))),
      'power-button': () => this.#step('being asked to shut down', async () => ({ isHeard: await pressPowerButton(qmp) })),
      'guest.look': ({ version }) =>
        condition.unlessHanging(async () => ({
          isOutdated: version === true && (await versions?.read())?.state === 'waiting',
          power: powerIn(await condition.look()),
          isHeld: condition.isRebooting,
        })),
      'guest.hold': () => this.#step('rebooting', hold),
      'guest.reset': () => this.#step('rebooting', async () => ({ isClean: await resetGuest(qmp) })),
      'guest.release': release,
      // For a program that uses the driver without a node.
      reboot: (args, signal) =>
        this.#change('rebooting', async () => {
          const { timeoutMs } = v.parse(Reboot, args)
          await hold()
          await using _held = { [Symbol.asyncDispose]: release }
          if (timeoutMs > 0) await awaitShutdown(qmp, timeoutMs, signal)
          if (timeoutMs > 0 && isImage && !signal.aborted) await kill(signal)
          if ((await qmp.status()) !== 'shutdown') signal.throwIfAborted()
          return { isClean: await resetGuest(qmp) }
        }),
      'grow-disk': (args) =>
        this.#change('being given a larger disk', async () => {
          const { disk, sizeBytes } = v.parse(Growth, args)
          const grown = await growDisk(qmp, parts.definition(), disk, sizeBytes)
          // Best effort: only the status depends on it.
          await Promise.all([versions?.read().catch(() => undefined), next?.review()])
          return { sizeBytes: grown }
        }),
      async 'console.read'(args, signal) {
        const { from, waitMs } = v.parse(Read, args)
        const { bytes, position } = await parts.serial.read(from, waitMs, signal)
        return { data: bytes.toString('base64'), position, next: position + bytes.length }
      },
      async 'console.type'(args) {
        // The keys would wait in a socket, which no move takes along.
        const name = await parts.condition.unlessHanging(() => parts.condition.look())
        if (name !== 'running')
          throw machineError('ERR_MACHINE_STATE', `${parts.id} stands still (${name}), so nothing was typed: let it run first`)
        await parts.serial.type(Buffer.from(v.parse(Typed, args).data, 'base64'))
        return null
      },
    }
  }

  get isBusy(): boolean {
    return this.#busyWith !== undefined || this.#parts.condition.isRebooting
  }

  /** @throws `ERR_MACHINE_STATE`, which is retryable, while an order is being carried out */
  requireIdle(): void {
    if (this.isBusy) throw this.#busy(this.#busyWith ?? 'rebooting')
  }

  async #change(what: string, work: () => Promise<object>): Promise<object> {
    this.#parts.condition.hang.throwIfAborted()
    this.requireIdle()
    return this.#step(what, work)
  }

  /** As `#change`, but also during a reboot. */
  #step(what: string, work: () => Promise<object>): Promise<object> {
    return this.#parts.condition.unlessHanging(() => this.#alone(what, work))
  }

  async #alone(what: string, work: () => Promise<object>): Promise<object> {
    if (this.#busyWith !== undefined) throw this.#busy(this.#busyWith)
    if (this.#parts.isMoving()) throw this.#busy('being sent to another node')
    this.#busyWith = what
    try {
      await this.#parts.makeWay()
      const result = await work()
      // QEMU may have ended meanwhile, since the guest has shut down.
      return { ...result, condition: await this.#parts.condition.look().catch(() => 'shutdown') }
    } finally {
      this.#busyWith = undefined
    }
  }

  #busy(what: string): DwcpError {
    return new DwcpError('ERR_MACHINE_STATE', `${this.#parts.id} is ${what}: try again when that is over`, { retryable: true })
  }
}
