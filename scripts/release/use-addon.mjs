// Is copied into an application, and makes the addon work there: `node use-addon.mjs ROOM.wasm`. It prints which parts are native, and
// results that must be the same on every processor and without the addon.
import { deepStrictEqual } from 'node:assert'
import { createCipheriv, createHash } from 'node:crypto'
import { mkdtempSync, readFileSync } from 'node:fs'
import { startNode } from '@dwcp/core'
import * as native from '@dwcp/native-rdma/internal'

const BYTES = 1 << 20
const PAGES = { pageBytes: 4096 }
const noise = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(BYTES))
// It can be compressed, and has bytes above 127, which a `char` holds differently on arm64.
const base = Uint8Array.from(noise, (byte) => byte & 0x87)
const target = base.slice().copyWithin(1000, 70_000, 400_000).fill(0xfe, 600_000, 610_000)

const hash = await native.loadHash()
const blake3 = await native.loadBlake3()
const { zstd, lz4 } = native.codecBackend()
const others = { chunks: native.chunkBackend(), deltas: native.deltaBackend(), pages: native.pageDeltaBackend() }
const backends = { zstd, lz4, xxh3: hash.backend, blake3: blake3.backend, ...others, streams: native.streamBackend(true) }

same(await native.zstdDecompress(await native.zstdCompress(target), { maxBytes: BYTES }))
same(await native.lz4Decompress(await native.lz4Compress(target), { lengthBytes: BYTES }))
same(await native.deltaApply(await native.deltaMatch(target, base), base, { lengthBytes: BYTES }))
const pages = base.slice()
await native.applyPageDelta(await native.encodePageDelta(target, base, PAGES), pages, PAGES)
same(pages)
const chunks = await native.cutChunks(target, { leastBytes: 2048, averageBytes: 8192, mostBytes: 65_536, digest: 'blake3' })

const start = (id) => startNode({ id, dataDirectory: mkdtempSync('data-'), plaintext: true })
const a = await start('a')
const b = await start('b')
await a.run(readFileSync(process.argv[2]), { id: 'room' })
await a.program('room').say('before')
await a.migrate('room', b.address)
const answer = [...(await b.program('room').say('after'))]
for (const node of [b, a]) await node.close()

const results = createHash('sha256').update(JSON.stringify([hash.xxh3_128(target), blake3.digest(target), chunks, answer]))
const inJavaScript = Object.entries(backends).flatMap(([name, { kind, reason }]) => (kind === 'native' ? [] : [`${name}: ${reason}`]))
console.log(JSON.stringify({ arch: process.arch, parts: Object.keys(backends), inJavaScript, results: results.digest('hex') }))

function same(bytes) {
  deepStrictEqual(Buffer.compare(bytes, target), 0)
}
