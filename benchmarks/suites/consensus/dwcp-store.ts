import { deserialize, serialize } from 'node:v8'
import type { GroupStatus, KvEntry } from '@dwcp/acp'
import { connect } from '@dwcp/amst'
import type { SwitchOrder } from './member-process.js'
import { type BulkStore, encodeKeyed } from './store.js'

export interface DwcpStore extends BulkStore {
  /** Reads all keys. The read is linearizable. */
  list(): Promise<readonly KvEntry[]>
  status(): Promise<GroupStatus>
  switchProtocol(order: SwitchOrder): Promise<void>
}

/** Connects to a DWCP member (member-process.ts), whose application answers these requests over a session. */
export async function dwcpStore(port: number): Promise<DwcpStore> {
  const session = await connect({ host: '127.0.0.1', port }, { nodeId: 'client', plaintext: true, streams: 1 })
  const watchers: ((changes: number) => void)[] = []
  session.handle('changes', async (bytes) => {
    const changes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    watchers[changes.readUInt32BE()]?.(changes.readUInt32BE(4))
    return undefined
  })
  return {
    async put(key, value) {
      await session.request('put', encodeKeyed(key, value))
    },
    async putAll(entries) {
      await session.request('put all', serialize(entries))
    },
    list: async () => deserialize(await session.request('list', new Uint8Array(0))),
    status: async () => deserialize(await session.request('status', new Uint8Array(0))),
    async switchProtocol(order) {
      await session.request('switch', serialize(order))
    },
    get: (key) => session.request('get', Buffer.from(key)),
    async watch(on) {
      const watcher = Buffer.alloc(4)
      watcher.writeUInt32BE(watchers.push(on) - 1)
      await session.request('watch', watcher)
    },
    leads: async () => (await session.request('leads', new Uint8Array(0)))[0] === 1,
    async [Symbol.asyncDispose]() {
      session.destroy()
    },
  }
}
