import type { GuestLab } from '@dwcp/cli/internal/guest'
import type { Measurement } from '../../harness/suite.js'
import type { WanLab } from '../../wanlab/lab.js'
import type { WanSide } from '../../wanlab/place.js'
import type { ProcessorTime } from './processor-time.js'
import type { SavedMachine } from './saved-machine.js'

/** Everything that one run needs. */
export interface Stage {
  readonly lab: Pick<GuestLab, 'directory' | 'define'>
  readonly machine: Pick<SavedMachine, 'guest' | 'loadArgs' | 'diskBytes' | 'placeDisks'>
  /** The raw image of the second disk. */
  readonly dataDisk?: string | undefined
  /** The emulated link between the two sides. Without it both use the loopback. */
  readonly wan?: WanLab | undefined
  /** Whether nodes keep a replica of the machine on the other side. */
  readonly isDurable?: boolean | undefined
}

/** The machine, running on side a. */
export interface MovableMachine extends AsyncDisposable {
  /** Starts the target's QEMU, moves the machine there, and ends the source's. @returns what the mover has measured itself */
  move(from: WanSide, to: WanSide): Promise<Measurement>
  /** Resolves when the next move only has to switch over. Only nodes have this. */
  prepare?(from: WanSide, to: WanSide): Promise<void>
  /** The figures of `STAGE_METRICS` for the last move. QEMU alone has none. */
  stages?(from: WanSide, to: WanSide): Promise<Measurement>
  /** Resolves to the replica's disks when that side has a current one. Only a durable machine has this. */
  replicaOn?(side: WanSide): Promise<readonly string[]>
  disksOn(side: WanSide): readonly string[]
  /** The processes of the nodes. QEMU alone has none. */
  readonly nodePids: readonly number[]
  /** The process of the QEMU that runs the machine now. */
  qemuPid(): number
  /** What the mover's processes have used since they started. */
  processorTime(): Promise<ProcessorTime>
}

/** One way to move a machine. */
export interface Mover {
  readonly name: string
  readonly ours: boolean
  start(stage: Stage): Promise<MovableMachine>
}

export function hostOf({ wan }: Stage, side: WanSide): string {
  return wan?.address(side) ?? '127.0.0.1'
}

export function aroundFor({ wan }: Pick<Stage, 'wan'>, side: WanSide): (command: readonly string[]) => readonly string[] {
  return (command) => wan?.command(side, command) ?? command
}
