import { type ClientHttp2Stream, connect, constants } from 'node:http2'
import { bytesField, fieldsOf } from './protobuf.js'
import type { BulkStore } from './store.js'

const HEAD_BYTES = 5
const WINDOW_BYTES = 2 ** 20

/** Connects to an etcd server by gRPC over one connection. The field numbers are those of rpc.proto in etcd 3.4. */
export async function etcdStore(port: number): Promise<BulkStore> {
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: WINDOW_BYTES } })
  // Each pending request fails with the error itself.
  session.on('error', () => undefined)
  const open = (path: string): ClientHttp2Stream =>
    session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' })
  const ask = (path: string, message: Buffer): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      const stream = open(path)
      let answer: Buffer | undefined
      readMessages(stream, (one) => (answer = one))
      stream.on('error', reject)
      stream.on('trailers', (trailers) => {
        if (trailers['grpc-status'] === '0' && answer) resolve(answer)
        else reject(new Error(`etcd refused: ${String(trailers['grpc-message'])}`))
      })
      stream.on('close', () => reject(new Error('etcd ended the stream')))
      stream.end(framed(message))
    })
  return {
    async put(key, value) {
      await ask('/etcdserverpb.KV/Put', putRequest(key, value))
    },
    async putAll(entries) {
      const steps = entries.map(({ key, value }) => bytesField(2, bytesField(2, putRequest(key, value))))
      await ask('/etcdserverpb.KV/Txn', Buffer.concat(steps))
    },
    async get(key) {
      const [found] = fieldsOf(await ask('/etcdserverpb.KV/Range', bytesField(1, Buffer.from(key))), 2)
      return (found && fieldsOf(found, 5)[0]) ?? Buffer.alloc(0)
    },
    watch: (on) =>
      new Promise((resolve, reject) => {
        const stream = open('/etcdserverpb.Watch/Watch')
        stream.on('error', reject)
        readMessages(stream, (message) => {
          if (fieldsOf(message, 3).length > 0) resolve()
          const changes = fieldsOf(message, 11).length
          if (changes > 0) on(changes)
        })
        // This range covers all keys.
        const everything = Buffer.concat([bytesField(1, Buffer.of(0)), bytesField(2, Buffer.of(0))])
        stream.write(framed(bytesField(1, everything)))
      }),
    async leads() {
      const status = await ask('/etcdserverpb.Maintenance/Status', Buffer.alloc(0))
      const [header] = fieldsOf(status, 1)
      const [leader] = fieldsOf(status, 4)
      return header !== undefined && leader !== undefined && fieldsOf(header, 2)[0]?.equals(leader) === true
    },
    async [Symbol.asyncDispose]() {
      session.destroy(undefined, constants.NGHTTP2_CANCEL)
    },
  }
}

const putRequest = (key: string, value: Uint8Array): Buffer => Buffer.concat([bytesField(1, Buffer.from(key)), bytesField(2, value)])

function framed(message: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

function readMessages(stream: ClientHttp2Stream, on: (message: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0)
  stream.on('data', (bytes: Buffer) => {
    rest = rest.length > 0 ? Buffer.concat([rest, bytes]) : bytes
    while (rest.length >= HEAD_BYTES) {
      const end = HEAD_BYTES + rest.readUInt32BE(1)
      if (rest.length < end) return
      on(rest.subarray(HEAD_BYTES, end))
      rest = rest.subarray(end)
    }
  })
}
