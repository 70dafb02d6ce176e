import { join } from 'node:path'
import { isSystemError, readFileLimited, replaceFile } from '@dwcp/base'
import type { Logger } from '@dwcp/interface'
import * as v from 'valibot'
import { digestOf, type FlagOrder, flagsSetBy, mergeOrders, OrdersSchema } from './flag-orders.js'
import { type FlagsStatus, watchFlags } from './flags-file.js'

/** The flags of a node: those of its own file, and above them the orders of its fleet. */
export interface NodeFlags extends AsyncDisposable {
  readonly status: FlagsStatus
  readonly orders: readonly FlagOrder[]
  readonly digest: string
  /** Obeys these orders at once. Resolves when they are stored, or when that has failed. */
  obey(orders: readonly FlagOrder[]): Promise<void>
}

interface NodeFlagsOptions {
  /** The node's own flags file. */
  readonly path: string | undefined
  readonly dataDirectory: string
  readonly fleet: string
  /** The cluster that this node recovers from, whose orders stay in force. */
  readonly formerFleet: string | undefined
  readonly onChange: (status: FlagsStatus) => void
  readonly logger: Logger
}

const Stored = v.object({ fleet: v.string(), orders: OrdersSchema })
const MAX_STORED_BYTES = 1 << 20

/**
 * Reads the flags file and the stored orders. The orders have a file of their own, because they must hold before the node's first link,
 * and because a flag changes how the shared state travels.
 */
export async function openNodeFlags(options: NodeFlagsOptions): Promise<NodeFlags> {
  const { fleet, logger, onChange, path } = options
  const storePath = join(options.dataDirectory, 'fleet-flags.json')
  const orders = await readOrders(storePath, options)
  let stored = Promise.resolve()
  const update = (): void => {
    flags.status = withOrders(file.status, flags.orders)
    onChange(flags.status)
  }
  const store = (): Promise<void> =>
    replaceFile(storePath, (handle) => handle.writeFile(JSON.stringify({ fleet, orders: flags.orders }))).catch((error: unknown) =>
      logger.warn({ error }, 'the flags of the fleet could not be stored; after a restart, this node must learn them from another'),
    )
  const file = await watchFlags(path, update, logger)
  const flags = {
    status: withOrders(file.status, orders),
    orders,
    digest: digestOf(orders),
    obey(heard: readonly FlagOrder[]): Promise<void> {
      const merged = mergeOrders(flags.orders, heard)
      if (digestOf(merged) === flags.digest) return stored
      flags.orders = merged
      flags.digest = digestOf(merged)
      update()
      stored = stored.then(store)
      return stored
    },
    [Symbol.asyncDispose](): Promise<void> {
      file[Symbol.dispose]()
      return stored
    },
  }
  return flags
}

/** The fleet cannot undo the kill switch of a node's own file. */
function withOrders(own: FlagsStatus, orders: readonly FlagOrder[]): FlagsStatus {
  if (orders.length === 0) return own
  const fleet = flagsSetBy(orders)
  return { ...own, fleet, flags: { ...own.flags, ...fleet, forceV1Mode: own.flags.forceV1Mode || fleet.forceV1Mode === true } }
}

async function readOrders(path: string, { fleet, formerFleet, logger }: NodeFlagsOptions): Promise<readonly FlagOrder[]> {
  try {
    const bytes = await readFileLimited(path, { maxBytes: MAX_STORED_BYTES })
    const stored = v.parse(Stored, JSON.parse(bytes.toString()))
    return stored.fleet === fleet || stored.fleet === formerFleet ? stored.orders : []
  } catch (error) {
    if (!isSystemError(error, 'ENOENT')) logger.warn({ path, error }, 'the stored flags cannot be read; this node learns them from another')
    return []
  }
}
