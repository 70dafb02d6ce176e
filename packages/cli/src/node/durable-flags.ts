import { withoutUndefined } from '@dwcp/base'
import type { DurableOptions } from '@dwcp/core'
import type { Command } from 'commander'
import { usageError } from '../errors.js'
import { parseDuration, wholeNumber } from '../units.js'

export interface DurableFlags {
  readonly durable?: boolean
  readonly replicas?: number
  readonly waitForCopies?: boolean
  readonly takeOver?: number
}

/** A keeper waits for two heartbeats in any case. */
const LEAST_TAKE_OVER_MS = 500

export function addDurableFlags(command: Command): Command {
  return command
    .option('--durable', 'keep the workload on disk, so that it outlives its node; if it exists already, it goes on')
    .option(
      '--replicas <count>',
      'how many other members keep a copy (default: 1 in a group of three or more, else 0)',
      wholeNumber('--replicas', 0, 999),
    )
    .option('--wait-for-copies', 'hold answers back while there are fewer copies than wanted')
    .option('--take-over <duration>', 'how long the owner may be silent before a keeper takes over (default: 3s)', parseTakeOver)
}

/** Returns undefined without `--durable`. @throws `ERR_CLI_USAGE` */
export function readDurable({ durable, replicas, takeOver: takeOverMs, waitForCopies }: DurableFlags): DurableOptions | undefined {
  if (durable) return { ...withoutUndefined({ replicas, takeOverMs }), ...(waitForCopies ? { whenFewer: 'wait' } : {}) }
  if (replicas !== undefined || waitForCopies) throw usageError('--replicas and --wait-for-copies need --durable')
  if (takeOverMs !== undefined) throw usageError('--take-over needs --durable')
  return undefined
}

function parseTakeOver(text: string): number {
  const takeOverMs = parseDuration(text, '--take-over')
  if (takeOverMs < LEAST_TAKE_OVER_MS) throw usageError(`--take-over ${text}: give at least ${LEAST_TAKE_OVER_MS}ms`)
  return takeOverMs
}
