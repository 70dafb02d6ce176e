import type { Address } from '@dwcp/interface'
import type { SimulationOptions } from '@dwcp/wasm/internal'

/**
 * How a node moves workloads, in the order of the names: by @dwcp/core as it is, with one encoding for the link's class, under
 * `forceV1Mode`, or in the plainest way.
 */
export type MoveStyle = 'v3' | 'v3 profile' | 'v1' | 'stop-and-copy'

export interface OpenNode {
  readonly id: string
  readonly host: string
  readonly style: MoveStyle
  /** The directory for the files of one contender's nodes. */
  readonly directory: string
}

export interface OpenedNode {
  /** The address to which other nodes send workloads. */
  readonly address: Address
  /** The address for clients. With @dwcp/core it is the same. */
  readonly door: Address
}

export interface OnWorkload {
  readonly workload: string
  readonly options: SimulationOptions
}

export interface MoveOrder {
  readonly workload: string
  readonly to: Address
  readonly downtimeMs?: number
}

/** What the source node measured in a migration. */
export interface MoveReport {
  readonly totalMs: number
  readonly pausedMs: number
  readonly rawBytes: number
  readonly wireBytes: number
  readonly rounds: number
}

/** What a node can do, whether it is one of @dwcp/core or a plain one. */
export interface SuiteNode extends OpenedNode {
  run(workload: string): Promise<void>
  request(workload: string, payload: Uint8Array): Promise<Uint8Array>
  move(order: MoveOrder): Promise<MoveReport>
  end(workload: string): Promise<void>
}
