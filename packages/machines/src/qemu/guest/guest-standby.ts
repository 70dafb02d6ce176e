import { DwcpError, type StandbyHold } from '@dwcp/interface'
import { lineageRequirements } from '../../disks/lineage.js'
import { machineError } from '../../errors.js'
import type { MachineFiles } from '../machine-files.js'
import type { Qmp } from '../qmp.js'
import { canHoldSwitchover } from '../switchover-hold.js'
import type { GuestCondition } from './guest-condition.js'

interface StandbyParts {
  readonly id: string
  readonly qmp: Qmp
  readonly files: MachineFiles
  readonly condition: () => GuestCondition
  /** Present while the node holds the guest for a moment. */
  readonly holding: () => Promise<void> | undefined
  /** Rejects if the machine's replicas keep it from moving. */
  readonly requireMovable: () => Promise<void> | undefined
}

/**
 * Keeps the standby of a machine apart from all else that is done to it. QEMU holds its migration only for as long as the guest runs, so
 * the standby gives way to whatever may stop or change the guest.
 */
export class GuestStandby {
  readonly #parts: StandbyParts
  /** Present from the beginning of a standby until its order or its end. */
  #giveWay: (() => Promise<unknown>) | undefined
  #backups = 0

  constructor(parts: StandbyParts) {
    this.#parts = parts
    // A monitor of the user, the guest itself or a full disk can stop the guest too.
    for (const event of ['STOP', 'SUSPEND']) parts.qmp.events.on(event, () => void (parts.holding() ?? this.giveWay()))
  }

  /** Whether the machine has a standby that is no move yet. */
  get isWaiting(): boolean {
    return this.#giveWay !== undefined
  }

  /** Resolves when no standby is left. */
  async giveWay(): Promise<void> {
    await this.#giveWay?.()
  }

  /** Takes a backup in the place of a standby. None can begin meanwhile. */
  async beside(backup: () => Promise<void>): Promise<void> {
    this.#backups++
    try {
      await this.giveWay()
      await backup()
    } finally {
      this.#backups--
    }
  }

  /** @throws `ERR_MACHINE_STATE`, which is retryable, or `ERR_MIGRATION_UNSUPPORTED` */
  async begin(giveWay: () => Promise<unknown>): Promise<StandbyHold> {
    const { condition, files, holding, id, qmp, requireMovable } = this.#parts
    const notNow = (why: string): Error =>
      new DwcpError('ERR_MACHINE_STATE', `the move of ${id} cannot be prepared while ${why}`, { retryable: true })
    const end = (): void => void (this.#giveWay === giveWay && (this.#giveWay = undefined))
    if (this.#backups > 0) throw notNow('a backup or a snapshot of it is being taken')
    this.#giveWay = giveWay
    try {
      const [status, canHold] = await condition().unlessHanging(async () => {
        await holding()
        return Promise.all([qmp.status(), canHoldSwitchover(qmp)])
      })
      if (!canHold)
        throw new DwcpError(
          'ERR_MIGRATION_UNSUPPORTED',
          `the move of ${id} cannot be prepared, since its QEMU would stop the guest by itself: that needs QEMU 8.1 or later`,
        )
      if (status !== 'running') throw notNow(`it stands still (${status})`)
    } catch (error) {
      end()
      throw error
    }
    return {
      async adopt(manifest) {
        end()
        const [{ requires }, now] = await Promise.all([manifest, lineageRequirements(files), requireMovable()])
        // The target has stored these with the disks.
        if (['lineage', 'next', 'note'].some((key) => requires[key] !== now[key]))
          throw machineError('ERR_MACHINE_STATE', `the settings of ${id} have changed since its move was prepared`)
      },
      [Symbol.dispose]: end,
    }
  }
}
