import type { CallCounts } from '@dwcp/core'

/** What the loop remembers of a new program or new settings, in order to judge it and to take it back. For shards, the memo of the first one has it. */
export interface Release {
  /** The digests of the program to go back to, and of the new one. */
  readonly from: string
  readonly to: string
  /** The digests of the settings that go with each. Absent if the workload just follows its spec. */
  readonly fromSettings?: string | undefined
  readonly toSettings?: string | undefined
  /** When it was ordered. This also tells it from another upgrade to the same program. */
  readonly atMs: number
  /** Whether the former program had trapped, and whether it was failing its health check. */
  readonly hadTrapped?: boolean | undefined
  readonly wasUnwell?: boolean | undefined
  /** The program and the settings that it has replaced, if those were failing while their own release was still watched. */
  readonly unfit?: string | undefined
  readonly unfitSettings?: string | undefined
  /** The fields that the new program has got with another type than it expects. */
  readonly mistyped?: readonly string[] | undefined
  /** The same for the release before. Going back does no harm to those fields. */
  readonly mistypedBefore?: readonly string[] | undefined
  /** Why the new program does worse. Once one workload has this, all that got the release go back. */
  readonly worse?: string | undefined
  readonly isBack?: boolean | undefined
  /** Why it cannot go back. */
  readonly stuck?: string | undefined
}

/** The calls of a workload before and since an upgrade, as its owners have counted them. */
export interface ReleaseCalls {
  /** The `atMs` of the release. */
  readonly releaseMs: number
  readonly before: CallCounts
  readonly after: CallCounts
  /** For how long they had been counted when this was written. */
  readonly watchedMs: number
}

/** What the health check of a workload has found. It is `failing` until the grace period is over, and then `unwell`. */
export interface CheckResult {
  readonly status: 'well' | 'failing' | 'unwell'
  readonly why: string
  /** Set if the program has no such method. */
  readonly isMissing?: boolean | undefined
}

/** What the owner of a workload has written about its health. */
export interface ObservedHealth {
  /** The result for its present program, owner and spec. */
  readonly check?: CheckResult | undefined
  readonly calls?: ReleaseCalls | undefined
  /** The digest of the settings that its class has taken. It is written only after a release that changes them. */
  readonly settings?: string | undefined
}
