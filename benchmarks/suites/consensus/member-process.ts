import { join } from 'node:path'
import { deserialize, serialize } from 'node:v8'
import { type Group, type GroupOptions, joinGroup, type Kv, openKv, openWal, operatorSigner } from '@dwcp/acp'
import { createTransport, listen, type Session } from '@dwcp/amst'
import { answerParent } from '../../harness/process.js'
import { decodeKeyed, encodeKeyed, type Keyed } from './store.js'

/** The settings of one DWCP member. It serves clients as an application would, by request handlers on sessions. */
export interface MemberSettings {
  readonly id: string
  readonly directory: string
  /** The addresses at which the members reach each other. */
  readonly addresses: Readonly<Record<string, { readonly host: string; readonly port: number }>>
  readonly clientPort: number
  readonly electionTimeoutMs: number
  readonly group?: Pick<GroupOptions, 'protocol' | 'commandsPerSignature' | 'operators'>
}

export interface SwitchOrder {
  readonly protocol: 'raft' | 'pbft'
  /** The operator's private key, in PEM. */
  readonly operatorKey: string
}

answerParent({
  async start({ id, directory, addresses, clientPort, electionTimeoutMs, group: options }: MemberSettings) {
    const transport = await createTransport({
      self: id,
      plaintext: true,
      domainOf: () => 'trusted',
      listen: { ...addresses[id] },
      directory: { lookup: (node) => [addresses[node] ?? []].flat(), async *changes() {} },
    })
    const storage = await openWal(join(directory, id))
    const group = await joinGroup({
      ...options,
      members: Object.keys(addresses),
      transport,
      storage,
      electionTimeoutMs,
      heartbeatMs: electionTimeoutMs / 10,
    })
    const kv = await openKv(group)
    const server = await listen({ nodeId: id, plaintext: true, port: clientPort })
    void serve(server, group, kv)
  },
})

async function serve(sessions: AsyncIterable<Session>, group: Group, kv: Kv): Promise<void> {
  for await (const session of sessions) {
    session.handle('put', async (bytes) => {
      const { key, value } = decodeKeyed(bytes)
      await kv.put(key, value)
      return undefined
    })
    session.handle('put all', async (bytes) => {
      const entries: readonly Keyed[] = deserialize(bytes)
      await kv.txn(entries.map(({ key, value }) => ({ put: key, value })))
      return undefined
    })
    session.handle('list', async () => serialize((await kv.range({ prefix: '' })).entries))
    session.handle('status', async () => serialize(group.status()))
    session.handle('switch', async (bytes) => {
      const { protocol, operatorKey }: SwitchOrder = deserialize(bytes)
      await group.reconfigure({ protocol }, { sign: operatorSigner(operatorKey) })
      return undefined
    })
    session.handle('get', async (key) => (await kv.get(String(key)))?.value)
    session.handle('leads', async () => Uint8Array.of(group.status().role === 'leader' ? 1 : 0))
    session.handle('watch', async (watcher) => {
      tell(session, kv, watcher).catch(() => session.destroy())
      return undefined
    })
  }
}

interface Changes {
  readonly changes: readonly { readonly key: string; readonly value: Uint8Array | undefined }[]
}

/** All watchers get the same batch objects, so each batch is encoded only once. */
const written = new WeakMap<Changes, Uint8Array>()

/** Sends one batch after the other, so that a slow client gets fewer and larger ones. */
async function tell(session: Session, kv: Kv, watcher: Uint8Array): Promise<void> {
  for await (const batch of kv.watch({ prefix: '' })) {
    const bytes = written.get(batch) ?? encodeChanges(batch)
    written.set(batch, bytes)
    await session.request('changes', Buffer.concat([watcher, bytes]))
  }
}

function encodeChanges({ changes }: Changes): Uint8Array {
  const count = Buffer.alloc(4)
  count.writeUInt32BE(changes.length)
  return Buffer.concat([count, ...changes.map(({ key, value }) => encodeKeyed(key, value ?? new Uint8Array(0)))])
}
