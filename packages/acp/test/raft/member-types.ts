import type { KeyValueInput, KeyValueOutput, SimNode } from '@dwcp/sim'
import type { Entry, SnapshotMark } from '../../src/raft/entry.ts'
import type { Message } from '../../src/raft/message.ts'
import type { HardState } from '../../src/raft/ready-builder.ts'

export type Values = ReadonlyMap<string, string | number>

/** A snapshot of the application's state. */
export interface Kept {
  readonly mark: SnapshotMark
  readonly values: Values
  /** The highest command version that is allowed. */
  readonly version: number
}

export type Wire =
  | { readonly kind: 'raft'; readonly message: Message }
  /** One of the pieces of a snapshot's state. They may arrive in any order, or be lost. */
  | {
      readonly kind: 'piece'
      readonly message: Message
      readonly mark: SnapshotMark
      readonly version: number
      readonly at: number
      readonly part: Values
    }
  | { readonly kind: 'able'; readonly version: number }
  | { readonly kind: 'ask'; readonly number: number; readonly input: KeyValueInput }
  /** A refused request had no effect. */
  | {
      readonly kind: 'answer'
      readonly number: number
      readonly output?: KeyValueOutput
      readonly isRefused: boolean
      readonly leader?: string | undefined
    }

export interface OnDisk {
  hardState: HardState
  kept: Kept
}

export type MemberNode = SimNode<Wire, Entry, OnDisk>

/** A command in the log: a request to the store, or the permission to use a newer command version from here on. */
export type Command = { readonly version: number } & (KeyValueInput | { readonly kind: 'agree' })
