import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  isAddressInUse,
  isSystemError,
  messageOf,
  readFileLimited,
  renameOver,
  sleepUntilAborted,
  syncDirectory,
  untilRoom,
} from '@dwcp/base'
import { type Address, DwcpError, type Logger, type NodeId, systemClock } from '@dwcp/interface'
import * as v from 'valibot'
import { formatAddress, type PeerList, parseAddress } from './peer-directory.js'

/** Remembers where this node and its peers listened last, so that nodes can still reach each other after all were restarted. */
export interface AddressBook extends AsyncDisposable {
  /** The nodes that the former process knew as part of its fleet. */
  readonly formerNodes: readonly NodeId[]
  /** Calls `open` with the former port if `listen` names none and that port is free. */
  listenAgain<T>(listen: { readonly port?: number } | undefined, open: (port: { readonly port?: number }) => Promise<T>): Promise<T>
  /** Adds the former addresses and homes of `nodes` that `peers` does not know, and saves all that `peers` has from now on. */
  saveFrom(peers: PeerList, nodes: Iterable<NodeId>, self: Address | undefined): void
}

/** The most addresses that are saved. The newest ones are kept. */
const MAX_PEERS = 1024
/** After a save, the next one waits this long for each address, so that a join costs a member the same in a fleet of any size. */
const PAUSE_MS_PER_PEER = 200
const PEERS_SAVED_AT_ONCE = 16
const BookSchema = v.object({
  port: v.optional(v.number()),
  peers: v.record(v.string(), v.string()),
  // Former versions ignore these fields.
  strangers: v.optional(v.array(v.string())),
  homes: v.optional(v.record(v.string(), v.array(v.string()))),
})

/** Opens the address book. It only saves the operator some work, so the node runs without it if the file cannot be read or written. */
export async function openAddressBook(directory: string, logger: Logger): Promise<AddressBook> {
  const path = join(directory, 'addresses.json')
  let text = await readFileLimited(path, { maxBytes: MAX_PEERS * 1024 }).then(String, () => '')
  const former = parse(text)
  const closing = new AbortController()
  const { signal } = closing
  const warn = (error: unknown): void => logger.warn({ path, error }, 'the addresses of peers could not be saved')
  let saving: Promise<void> = Promise.resolve()
  /** Set while changes wait for the end of a pause. */
  let saveLast: (() => Promise<void>) | undefined
  const save = async (peers: PeerList, port: number | undefined): Promise<void> => {
    const known = peers.nodes().flatMap((node) => peers.lookup(node).map((address) => [node, formatAddress(address)] as const))
    const kept = known.slice(-MAX_PEERS)
    const homes = kept.map(([node]) => [node, peers.homes(node)] as const).filter(([, names]) => names.length > 0)
    const strangers = kept.flatMap(([node]) => (peers.isStranger(node) ? [node] : []))
    const more = { ...(homes.length > 0 && { homes: Object.fromEntries(homes) }), ...(strangers.length > 0 && { strangers }) }
    const next = JSON.stringify({ port, peers: Object.fromEntries(kept), ...more })
    if (next === text) return
    // A power cut must not leave it empty: a member that is given up meanwhile learns that only from those whom it calls.
    await writeFile(`${path}.new`, next, { mode: 0o600, flush: true })
    await renameOver(`${path}.new`, path)
    await syncDirectory(directory)
    text = next
  }
  const formerNodes = Object.keys(former.peers).filter((node) => !former.strangers?.includes(node))
  return {
    formerNodes,
    async listenAgain(listen, open) {
      if (!listen?.port && former.port !== undefined) {
        try {
          return await open({ port: former.port })
        } catch (error) {
          if (!isAddressInUse(error)) throw error
        }
      }
      return open({}).catch((error: unknown) => Promise.reject(isSystemError(error, 'EADDRINUSE') ? portInUse(error, listen?.port) : error))
    },
    saveFrom(peers, nodes, self) {
      for (const node of formerNodes) peers.enrol(node)
      const formerHomes = new Map(Object.entries(former.homes ?? {}))
      for (const node of nodes) {
        const homes = formerHomes.get(node) ?? []
        if (peers.homes(node).length === 0) peers.setHomes(node, homes)
        for (const each of [node, ...homes]) {
          const address = former.peers[each]
          if (address !== undefined && peers.lookup(each).length === 0) peers.set(each, parseAddress(address))
        }
      }
      const keep = async (): Promise<void> => {
        // The loop ends with the node. Nothing waits for it.
        while (!signal.aborted) {
          // One save covers all changes that have come before it.
          const changes = peers.changes()[Symbol.asyncIterator]()
          saving = untilRoom(() => save(peers, self?.port), { signal, onFull: warn }).catch((error: unknown) => {
            if (!signal.aborted) warn(error)
          })
          await saving
          const count = peers.nodes().length
          saveLast = count > PEERS_SAVED_AT_ONCE ? () => save(peers, self?.port) : undefined
          if (saveLast) await sleepUntilAborted(systemClock, count * PAUSE_MS_PER_PEER, signal)
          await changes.next()
          await changes.return?.()
        }
      }
      void keep()
    },
    async [Symbol.asyncDispose]() {
      closing.abort()
      await saving
      await saveLast?.().catch(warn)
    },
  }
}

function parse(text: string): v.InferOutput<typeof BookSchema> {
  try {
    const book = v.parse(BookSchema, JSON.parse(text))
    for (const address of Object.values(book.peers)) parseAddress(address)
    return book
  } catch {
    return { peers: {} }
  }
}

/** The code and the fields of the system's error stay, since released programs look for them. */
function portInUse(cause: unknown, port: number | undefined): Error {
  const message = `${messageOf(cause)}: end the process that listens there, or give this node another port`
  return Object.assign(new DwcpError('EADDRINUSE', message, { cause, details: { port, reason: 'port-in-use' } }), cause)
}
