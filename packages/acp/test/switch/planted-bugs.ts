import type { Mutation } from '../raft/mutant.ts'

export interface PlantedBug extends Mutation {
  readonly kind: 'driver' | 'cores'
  /** What the simulation must say. */
  readonly finding: RegExp
  /** Set if it takes seconds to find. Then only a whole run tries it. */
  readonly isSlow?: true
}

const MACHINES = 'src/group/state/state-machines.ts'

export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    bug: 'the ids of applied commands do not reach the next epoch',
    kind: 'driver',
    finding: /doubled/,
    file: MACHINES,
    text: 'results: this.#results.entries()',
    by: 'results: []',
  },
  ...(['driver', 'cores'] as const).map((kind) => ({
    bug: `Raft does not find the ids that PBFT has applied (${kind})`,
    kind,
    finding: /doubled/,
    file: MACHINES,
    text: 'author !== undefined || this.#untrustedIndex > this.#results.forgottenIndex',
    by: 'author !== undefined',
  })),
  {
    bug: 'the next epoch does not restore its first state',
    kind: 'driver',
    finding: /lost|doubled/,
    file: MACHINES,
    text: 'if (state) await machine.restore(partOf(name, state))',
    by: '',
  },
  {
    bug: 'one member is a quorum of PBFT',
    kind: 'cores',
    finding: /reordered|lost|doubled/,
    isSlow: true,
    file: 'src/pbft/data/configuration.ts',
    text: 'Math.ceil((members + faultsOf(members) + 1) / 2)',
    by: '1',
  },
  {
    bug: 'a member that has lost its disk is not invited',
    kind: 'driver',
    finding: /stands still/,
    isSlow: true,
    file: 'src/group/epochs/virtual-log.ts',
    text: 'if (group.protocol.isBegun) this.#invite(this.#current)',
    by: 'if (group.protocol.isBegun && !pbft) this.#invite(this.#current)',
  },
]
