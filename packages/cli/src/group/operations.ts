import { createReadStream } from 'node:fs'
import { unlessAborted, withoutUndefined, writeAddress } from '@dwcp/base'
import type { DwcpNode } from '@dwcp/core'
import type { Kv, MemberChanges, Selection } from '@dwcp/core/consensus'
import { isAmount, isCount, isFlag, isString, isText, optionalArgument, requiredArgument, text } from '../control/arguments.js'
import type { ControlArguments, ControlHandler } from '../control/serve.js'
import { writeWhole } from '../delta/whole-file.js'
import { cliError } from '../errors.js'
import type { GroupWatch } from './group-watch.js'
import { holdLock, LOCK_TTL_MS } from './hold-lock.js'

const LINK_MS = 5000

export interface GroupOperationsOptions {
  /** Whether the group answers this node. */
  readonly contact: () => GroupWatch['contact']
  /** Aborts before the node closes. */
  readonly ending: AbortSignal
}

/** The operations of a group's member that other shells can call. */
export function groupOperations(node: DwcpNode, { contact, ending }: GroupOperationsOptions): Readonly<Record<string, ControlHandler>> {
  /** The socket is accessible only to the node's user, who may do everything. So calls run with the rights of an administrator. */
  const store = async (signal: AbortSignal): Promise<Kv> => {
    const kv = await unlessAborted(signal, node.kv)
    return kv.as((await kv.status({ signal })).settings?.administrators ?? [])
  }
  return {
    'group.status': async () => ({ id: node.id, ...node.group.status(), contact: contact() }),

    async 'group.reconfigure'(args, { signal }) {
      const names = (name: string): readonly string[] => optionalArgument(args, name, isNames) ?? []
      const [add, learn, remove] = [names('add'), names('learn'), names('remove')]
      const { protocol, role } = node.group.status()
      if (role === 'leader' || protocol === 'pbft') await waitForLinks(node, [...add, ...learn], signal)
      return reconfigure(node, { add, addLearners: learn, remove }, args, signal)
    },

    /** This is an operation of its own, because former versions would ignore `protocol` in the one above. */
    'group.switch': (args, { signal }) => reconfigure(node, { protocol: requiredArgument(args, 'protocol', isProtocol) }, args, signal),

    async 'group.bury'(args, { signal }) {
      const name = text(args, 'node')
      if (node.links().some(({ peer, up }) => up && peer === name))
        throw cliError(
          'ERR_CLI_NODE_RUNNING',
          `${name} is linked to ${node.id}, so it is not dead: end its process, and wait until the link is down`,
        )
      await node.ownership.declareNodeDead(name, { signal })
    },

    async 'kv.range'(args, { signal }) {
      const { prefix, selection } = selectionIn(args)
      const after = optionalArgument(args, 'after', isString)
      const revision = optionalArgument(args, 'revision', isCount)
      const kv = await store(signal)
      const range = await kv.range(after === undefined ? selection : { from: `${after}\0` }, {
        signal,
        ...withoutUndefined({ revision }),
      })
      // With `after` the range has no upper end, so keys after the prefix are filtered out.
      const entries = range.entries.filter(({ key }) => key.startsWith(prefix))
      return { revision: range.revision, isMore: range.isMore && entries.length === range.entries.length, entries: entries.map(toJson) }
    },

    async 'kv.put'(args, { signal }) {
      const value = Buffer.from(optionalArgument(args, 'value', isString) ?? '', 'base64')
      const { revision } = await (await store(signal)).put(requiredArgument(args, 'key', isString), value, { signal })
      return { revision }
    },

    async 'kv.delete'(args, { signal }) {
      return { deleted: await (await store(signal)).delete(selectionIn(args).selection, { signal }) }
    },

    /** Changes the given limits, and reports how full the store is and its limits. */
    async 'kv.settings'(args, { signal }) {
      const storeBytesMax = optionalArgument(args, 'storeBytesMax', isCount)
      const revisionsKept = optionalArgument(args, 'revisionsKept', isCount)
      const kv = await store(signal)
      if (storeBytesMax !== undefined || revisionsKept !== undefined) {
        const changed = {
          ...withoutUndefined({ storeBytesMax, revisionsKept }),
        }
        await kv.configure(changed, { signal })
      }
      return storeStatus(kv)
    },

    async 'kv.compact'(args, { signal }) {
      const kv = await store(signal)
      await kv.compact(requiredArgument(args, 'revision', isCount), { signal })
      return storeStatus(kv)
    },

    /**
     * Waits for the next batch of changes after `from`, so a slow caller misses nothing. Without `from` it returns the present revision to
     * start with.
     */
    async 'kv.changes'(args, { signal }) {
      const { selection } = selectionIn(args)
      const from = optionalArgument(args, 'from', isCount)
      const kv = await store(signal)
      if (from === undefined) return { revision: (await kv.range('', { signal })).revision, changes: [] }
      for await (const { revision, changes } of kv.watch(selection, { from, signal })) return { revision, changes: changes.map(toJson) }
      throw cliError('ERR_CLI_CONTROL', 'the store was closed')
    },

    async 'kv.lock'(args, { signal, emit }) {
      const ttlMs = optionalArgument(args, 'ttlMs', isAmount) ?? LOCK_TTL_MS
      await holdLock(await store(signal), { name: requiredArgument(args, 'name', isString), ttlMs }, { caller: signal, emit, ending })
    },

    async 'kv.backup'(args, { signal }) {
      await writeWhole(text(args, 'file'), (await store(signal)).backup({ signal }), {
        force: optionalArgument(args, 'force', isFlag) ?? false,
      })
    },

    async 'kv.restore'(args, { signal }) {
      await (await store(signal)).restore(createReadStream(text(args, 'file')), { signal })
    },
  }
}

/**
 * An operator's key stays in the caller's process. With `toSign`, a change that takes an order is not made, and the order is returned.
 * The caller then asks for the same change with the order's `signature`.
 */
async function reconfigure(node: DwcpNode, changes: MemberChanges, args: ControlArguments, signal: AbortSignal): Promise<object> {
  const signature = optionalArgument(args, 'signature', isText)
  const toSign = optionalArgument(args, 'toSign', isFlag)
  let order: string | undefined
  const sign = (bytes: Uint8Array): Uint8Array => {
    if (signature !== undefined) return Buffer.from(signature, 'base64')
    order = Buffer.from(bytes).toString('base64')
    throw cliError('ERR_CLI_CONTROL', 'the order is not signed yet')
  }
  try {
    await node.group.reconfigure(changes, { signal, sign: toSign || signature !== undefined ? sign : undefined })
  } catch (error) {
    if (order === undefined) throw error
  }
  return { order }
}

async function storeStatus(kv: Kv): Promise<object> {
  const { keptRevision, revision, settings, storeBytes } = await kv.status()
  return { revision, keptRevision, storeBytes, storeBytesMax: settings?.storeBytesMax, revisionsKept: settings?.revisionsKept }
}

/**
 * Waits until new members that were just started are connected. An unreachable member would count in every majority and could block the
 * group.
 */
async function waitForLinks(node: DwcpNode, names: readonly string[], signal: AbortSignal): Promise<void> {
  const missing = (): readonly string[] => names.filter((name) => !node.links().some(({ peer, up }) => up && peer === name))
  const late = AbortSignal.timeout(LINK_MS)
  try {
    if (missing().length === 0) return
    for await (const _ of node.changes({ signal: AbortSignal.any([signal, late]) })) if (missing().length === 0) return
  } catch (error) {
    if (!late.aborted) throw error
    const { members, protocol } = node.group.status()
    const address = writeAddress(node.address)
    const how =
      protocol === 'pbft'
        ? `--group ${members.incoming.join(',')} --protocol pbft --join ${address}`
        : `--group - --peer ${node.id}=${address}`
    throw cliError('ERR_CLI_NO_NODE', `${missing().join(', ')} cannot be reached from ${node.id}: start it with dwcp node ${how}`)
  }
}

/** Reads the selected key, or the prefix of the selected keys, which may be empty. */
function selectionIn(args: ControlArguments): { readonly prefix: string; readonly selection: Selection } {
  const prefix = optionalArgument(args, 'prefix', isString)
  if (prefix !== undefined) return { prefix, selection: { prefix } }
  const key = requiredArgument(args, 'key', isString)
  return { prefix: key, selection: key }
}

const toJson = ({ value, ...entry }: { readonly value?: Uint8Array | undefined }): object => {
  return { ...entry, ...(value === undefined ? {} : { value: Buffer.from(value).toString('base64') }) }
}

const isProtocol = (value: unknown): value is 'raft' | 'pbft' => value === 'raft' || value === 'pbft'
const isNames = (value: unknown): value is readonly string[] => Array.isArray(value) && value.every(isText)
