import type { FleetLinkStatus, NodeResources, OffWorkload } from '@dwcp/core'
import type { PeerPrices, PeerQuota, PeerSpec, Spec } from '../specs/spec.js'
import type { ObservedHealth, Release } from './health-types.js'

/** A spec as the store has it. */
export interface StoredSpec {
  readonly spec: Spec<string>
  /** Changes whenever the spec is written. */
  readonly revision: number
  /** Set from the deletion of a spec until its workloads have ended. */
  readonly isDeleted?: boolean | undefined
  /** Set beside `isDeleted` if the store may have been restored since. The deletion may then have been meant for earlier workloads. */
  readonly isInDoubt?: boolean | undefined
}

/** A member of the group. */
export interface ObservedNode {
  readonly id: string
  readonly state: 'alive' | 'suspect' | 'gone'
  readonly isVoter: boolean
  readonly capacity: NodeResources
  readonly labels: Readonly<Record<string, string>>
  readonly kinds: readonly string[]
  readonly bridges?: readonly string[]
  readonly isDraining?: boolean
  /** Present while a disk of it takes no writes. */
  readonly disk?: 'failed' | 'full'
  readonly isUntrusted?: boolean
  /** Whether it needs a relay. It gets a vote only if no other learner can. */
  readonly isHidden?: boolean
  /** How far the observer trusts it, from 0 to 1. @defaultValue 1 */
  readonly reputation?: number
}

/** A workload that the group knows, declared or not. */
export interface ObservedWorkload {
  /** Its owner, as the group has agreed. */
  readonly node: string
  readonly epoch: number
  /** Why it has ended. Only this, and never the silence of its node, says that it does not run. */
  readonly ended?: string | undefined
  /** Present for a durable workload. */
  readonly keepers?: readonly string[] | undefined
  /** The members whose version could not run its program. A copy there would not count. */
  readonly tooOld?: readonly string[] | undefined
  /** What its owner says of it. Absent while the owner says nothing. */
  readonly report?:
    | {
        readonly condition: 'running' | 'recovering' | 'short of copies' | 'held up' | 'failed'
        /** The last trap of its present program, also if it was revived since. */
        readonly trap?: string | undefined
        /** Whether `trap` is a fault of the program, and not another reason why it has failed. */
        readonly hasTrapped?: boolean | undefined
        /** How often the command of an image was started again. */
        readonly restarts?: number | undefined
        /** The change that waits for the next start of a machine. */
        readonly pending?: string | undefined
        /** The bridge that a machine is on. Its spec may name another, or leave that to a definition. */
        readonly bridge?: string | undefined
        /** Why it is held up. */
        readonly reason?: string | undefined
        readonly program?: string | undefined
        /** Present while its program is stopped. */
        readonly stoppedBy?: 'order' | 'spec' | undefined
        readonly movingTo?: string | undefined
        readonly demand: NodeResources
      }
    | undefined
  /** Why its owner cannot load it. There is no `report` then. */
  readonly whyDown?: string | undefined
  /** Present instead of `whyDown` while its owner is only slow to load it. */
  readonly whySlow?: string | undefined
  /** Present for a declared workload whose owner's version checks it and counts its calls. */
  readonly health?: ObservedHealth | undefined
  /** What it was measured to use, if that is more than its demand. */
  readonly use?: NodeResources | undefined
}

/** What another cluster tells this one. It is a hint: that cluster decides when it is asked to take a workload. */
export interface PeerOffer {
  /** The revision of that cluster's store. */
  readonly revision: number
  /** What is free on each of its border nodes. */
  readonly room: readonly (NodeResources & { readonly jurisdiction?: string | undefined })[]
  readonly prices?: PeerPrices | undefined
  /** The quotas that it has given this cluster, for a tenant or for workloads without one. */
  readonly admits: readonly { readonly tenant?: string | undefined; readonly quota: PeerQuota }[]
  /** How many workloads it exports. */
  readonly exported: number
}

/** A cluster whose card was applied. */
export interface Peer {
  readonly spec: PeerSpec
  readonly isLinked: boolean
  /** Which border nodes have a link, or why none has. */
  readonly why: string
  readonly offer?: PeerOffer | undefined
  /** Without a link, the last time at which the offer is known to have held. */
  readonly heardMs?: number | undefined
}

/** The group, as one of its members sees it. */
export interface Observed {
  readonly nodes: readonly ObservedNode[]
  readonly workloads: ReadonlyMap<string, ObservedWorkload>
  /** The machines that are off, each with the node that has its newest disks. */
  readonly off?: readonly OffWorkload[]
  /** Which nodes have snapshots of which machines. */
  readonly snapshots?: readonly { readonly workload: string; readonly node: string }[] | undefined
  /** The durable workloads that have lost their state, each with what to tell its operator. The loop does not start them. */
  readonly lost?: ReadonlyMap<string, string>
  readonly peers?: readonly Peer[]
  /** The workloads that another cluster has or may have, which the loop leaves alone. */
  readonly handOvers?: ReadonlyMap<string, WorkloadReport>
  /** Whether the flag `enableV3Placement` is on for the observer, which is the default, and the measured links with their forecasts. */
  readonly placement?: { readonly isV3?: boolean; readonly links?: readonly FleetLinkStatus[] }
  /** False under PBFT, where that needs an operator's signature, and while the members are being changed. */
  readonly mayChangeVoters: boolean
}

/** What the loop has done to a workload. It is kept in the store, for the next leader. */
export interface Memo {
  /** The revision of the spec that it is about. After a change of the spec, only moves, `use`, settings, `version` and `release` still hold. */
  readonly revision: number
  /** The epoch that the name had before the loop last started it. */
  readonly epoch?: number | undefined
  /** How often it was revived or started again in a row, and when last. */
  readonly attempts?: number | undefined
  readonly attemptedMs?: number | undefined
  readonly upgradedMs?: number | undefined
  readonly release?: Release | undefined
  /** The digest of the settings that its owner gives it. Without it, those are the spec's. For shards, the first one's memo has it. */
  readonly settings?: string | undefined
  /** The settings that hold instead as soon as it runs this program, so that both change in one step. */
  readonly next?: { readonly program: string; readonly settings: string } | undefined
  /** The version with which the machine of an image was last started, or that it had when its spec changed. */
  readonly version?: string | undefined
  /** When it last moved for room, and what it used then. */
  readonly movedMs?: number | undefined
  readonly use?: NodeResources | undefined
  /** When it last moved to a place that is only better. That needs no rest afterwards. */
  readonly spreadMs?: number | undefined
  /** Why the upgrade to the spec's program has halted. */
  readonly halt?: string | undefined
  /** The `halt` that holds while a manual upgrade has given it another program. */
  readonly manualHalt?: string | undefined
  /** What the upgrade to the spec's program has dropped or ended. */
  readonly losses?: string | undefined
  /** Why the loop no longer starts or revives it. */
  readonly gaveUp?: string | undefined
  readonly isFinished?: boolean | undefined
  /** The orders that have failed in a row: how many, why on which node, and when to try there again. */
  readonly errors?:
    | {
        readonly count: number
        readonly byNode: Readonly<Record<string, string>>
        readonly retryMs: number
        /** Set if none of those nodes could run the program at all. One with another version or other limits may. */
        readonly isUnsupported?: boolean | undefined
      }
    | undefined
}

/** A decision of the planner. `halt`, `give up` and `finish` only change the memo. An `upgrade` goes back if its memo's release is `worse`. */
export interface Action {
  readonly action: 'start' | 'upgrade' | 'revive' | 'move' | 'end' | 'halt' | 'give up' | 'finish' | 'replace'
  /** The workload, or the voter that is replaced. */
  readonly subject: string
  /** Where it happens: the target of a start or a move, the learner that gets the vote, or else the owner. */
  readonly node: string
  readonly why: string
  /** Set for a move that nothing forces. It is given up if it would pause the workload for longer than usual. */
  readonly isOptional?: boolean
  /** Set for an `upgrade` of settings alone, which the owner takes from the memo, and for a `start` that needs no image. */
  readonly keepsProgram?: boolean
  /** What to remember of the workload from now on. */
  readonly memo?: Memo
}

/** What the loop remembers. */
export interface History {
  readonly memos: ReadonlyMap<string, Memo>
  /** The actions that are under way, by their subjects. */
  readonly busy: ReadonlyMap<string, Action>
  /** Since when nodes have been gone, draining or too full. Pass on what the last plan has returned. */
  readonly since: ReadonlyMap<string, number>
  /** How many more programs may be started, or upgraded by a wide release, in all and on each node. The others wait. @defaultValue any number */
  readonly room?: { readonly total: number; on(node: string): number }
  /** How many upgrades of a wide release may be planned beyond that, to be given as room becomes free. @defaultValue none */
  readonly ahead?: { readonly total: number; readonly onNode: number }
}

/** How far a workload is what its spec declares. With `running` it is as declared, and has all its copies. */
export type WorkloadState =
  | 'running'
  | 'waiting'
  | 'starting'
  | 'upgrading'
  | 'moving'
  | 'degraded'
  | 'halted'
  | 'failed'
  | 'finished'
  | 'paused'
  | 'handed over'
  | 'ending'

/** The state of a declared workload, and its reason. */
export interface WorkloadReport {
  readonly state: WorkloadState
  /** Set for a workload that is `finished` because it was stopped. Lists of specs show it as `stopped`. */
  readonly isStopped?: true
  readonly why: string
  readonly node?: string | undefined
}

/** What to do now, and how each declared workload does. */
export interface Plan {
  readonly actions: readonly Action[]
  readonly workloads: ReadonlyMap<string, WorkloadReport>
  readonly since: History['since']
  /** Says for each node why the workload is there, could be there, or cannot be. */
  nodesFor(workload: string): Readonly<Record<string, string>>
  /** Says what a workload's health check has found, or how the calls of its release compare with those before. */
  readonly healthOf?: (workload: string) => string | undefined
  /** The digest of the program that a workload has now, if its owner has told it. */
  readonly programOf?: (workload: string) => string | undefined
}

/** What would come of the workloads if the loop had all the time that it needs. */
export interface Rehearsal {
  /** Those that must start or move, and find no room. */
  readonly homeless: readonly string[]
  /** The targets of those that would move. */
  readonly moves: ReadonlyMap<string, string>
  /** The nodes that could keep a copy of a workload. */
  readonly keepersFor: (workload: string) => readonly string[]
}
