import { once } from 'node:events'
import { createConnection } from 'node:net'
import { encodeKeyed, type Store } from './store.js'

/** These codes must be the same as in hashicorp/serve.go. */
const ASK = { put: 0, get: 1, watch: 2, leads: 3 } as const
const SAID = { done: 0, refused: 1, changed: 2 } as const
const HEAD_BYTES = 9

interface Waiting {
  readonly resolve: (body: Buffer) => void
  readonly reject: (error: Error) => void
}

export async function hashicorpStore(port: number): Promise<Store> {
  const socket = createConnection({ host: '127.0.0.1', port, noDelay: true })
  await once(socket, 'connect')
  const waiting = new Map<number, Waiting>()
  let asked = 0
  let changed: (changes: number) => void = () => undefined
  let rest: Buffer = Buffer.alloc(0)
  socket.on('data', (bytes: Buffer) => {
    rest = rest.length > 0 ? Buffer.concat([rest, bytes]) : bytes
    let changes = 0
    while (rest.length >= HEAD_BYTES) {
      const end = 4 + rest.readUInt32BE()
      if (rest.length < end) break
      const id = rest.readUInt32BE(4)
      const said = rest[8]
      const body = rest.subarray(HEAD_BYTES, end)
      if (said === SAID.changed) changes += 1
      else if (said === SAID.done) waiting.get(id)?.resolve(body)
      else waiting.get(id)?.reject(new Error(`the member refused: ${body.toString()}`))
      if (said !== SAID.changed) waiting.delete(id)
      rest = rest.subarray(end)
    }
    if (changes > 0) changed(changes)
  })
  const end = (): void => {
    for (const { reject } of waiting.values()) reject(new Error('the connection ended'))
    waiting.clear()
  }
  socket.on('error', end).on('close', end)
  const ask = (kind: number, body: Uint8Array): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      if (socket.destroyed) return reject(new Error('the connection ended'))
      asked += 1
      waiting.set(asked, { resolve, reject })
      const head = Buffer.alloc(HEAD_BYTES)
      head.writeUInt32BE(5 + body.byteLength)
      head.writeUInt32BE(asked, 4)
      head.writeUInt8(kind, 8)
      socket.write(Buffer.concat([head, body]))
    })
  return {
    async put(key, value) {
      await ask(ASK.put, encodeKeyed(key, value))
    },
    get: (key) => ask(ASK.get, Buffer.from(key)),
    async watch(on) {
      changed = on
      await ask(ASK.watch, Buffer.alloc(0))
    },
    leads: () =>
      ask(ASK.leads, Buffer.alloc(0)).then(
        () => true,
        () => false,
      ),
    async [Symbol.asyncDispose]() {
      socket.destroy()
    },
  }
}
