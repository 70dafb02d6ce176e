import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { silentLogger, systemClock } from '@dwcp/interface'
import { mishandled, type ValidCall } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import * as hde from '../src/internal.ts'

type Functions = Exclude<keyof typeof hde, `DEFAULT_${string}`>

const bytes = Buffer.from('{"a":1}')
const base = hde.bytesBase(bytes)
const { signal } = new AbortController()
const nothing = (): undefined => undefined

async function all<Item>(items: AsyncIterable<Item> | Iterable<Item>): Promise<Item[]> {
  const found: Item[] = []
  for await (const item of items) found.push(item)
  return found
}

/** Returns the method with this name as a function. What it yields is read to its end. */
function method<Name extends string>(name: Name, make: () => Record<Name, (...parameters: never[]) => unknown>): ValidCall[0] {
  return (...parameters) => {
    const result = make()[name](...parameters)
    return Symbol.asyncIterator in Object(result) ? all(result as AsyncIterable<unknown>) : result
  }
}

test('each export refuses wrong types at once, and refuses or bears extreme numbers', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-arguments-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  await using store = await hde.createMemoryStore()
  const { digest } = await store.put(bytes)
  const dictionaries = hde.createDictionaryStore()
  const dictionary = dictionaries.add(bytes)
  const delta = Buffer.concat(await all(hde.createDeltaEncoder().encode(bytes, { base })))
  const chunks = Buffer.concat(await all(hde.createChunkEncoder().encode(bytes)))
  const packet = await hde.encodeV1Packet(bytes)
  const limits = hde.DEFAULT_DOCUMENT_LIMITS
  const encoding = { dictionaries, kind: 'k', limits, signal }
  const decoding = { dictionaries, limits, signal }
  const deltas = { level: 'fast', link: nothing, baselines: store, memories: false }
  const ask = (question: Uint8Array): Promise<Uint8Array> => hde.createChunkDecoder().answer(question)
  const regions = [{ maxLengthBytes: 4096, pageBytes: 4096 }]

  const exported: Record<Functions, ValidCall> = {
    bytesBase: [hde.bytesBase, bytes],
    fileBase: [async (path: string) => (await hde.fileBase(path))[Symbol.asyncDispose](), import.meta.filename],
    joinedBase: [hde.joinedBase, [base]],
    createChunkDecoder: [hde.createChunkDecoder, { store, digests: ['blake3'], name: 'a', limits: hde.DEFAULT_CHUNK_LIMITS }],
    createChunkEncoder: [
      (options: never) => all(hde.createChunkEncoder(options).encode(bytes)),
      { chunks: 'pages', digest: 'blake3', level: 3 },
    ],
    createCodec: [
      (options: never) => hde.createCodec(options).close(),
      {
        profile: () => 'hybrid',
        shareBytesPerSecond: nothing,
        explorationRatio: 0,
        clock: systemClock,
        baselineBytes: 1,
        baselinesPerWorkload: 1,
        sharedBaselines: 1,
        store,
        limits: hde.DEFAULT_DECODE_LIMITS,
        logger: silentLogger,
      },
    ],
    createDecoder: [hde.createDecoder, { baselines: store, dictionaries, digests: ['blake3'], limits: { pages: 1 } }],
    createDeltaDecoder: [
      (options: never) => all(hde.createDeltaDecoder(options).decode(delta, { base })),
      { baselines: store, limits: hde.DEFAULT_DELTA_LIMITS },
    ],
    createDeltaEncoder: [hde.createDeltaEncoder, deltas],
    createDictionaryStore: [
      hde.createDictionaryStore,
      { bytes: 1, dictionaryBytes: 1, sampleBytes: 1, kinds: 1, trainAfterObjects: 1, random: Math.random, logger: silentLogger },
    ],
    createEncoder: [hde.createEncoder, { ...deltas, dictionaries, sendDictionaries: true, chunks: 'pages', limits }],
    createMemoryStore: [hde.createMemoryStore, { bytes: 1e6, digest: 'blake3' }],
    openDiskStore: [
      async (path: string, options: never) => (await hde.openDiskStore(path, options)).close(),
      directory,
      { bytes: 1e6, digest: 'blake3' },
    ],
    createV1Decoder: [hde.createV1Decoder, { objectBytes: 1, keptBytes: 1 }],
    encodeChanges: [hde.encodeChanges, [], { actorKey: 'a', limits, signal }],
    decodeChanges: [hde.decodeChanges, await hde.encodeChanges([]), { limits, signal }],
    encodeDocuments: [hde.encodeDocuments, [], [], encoding],
    decodeDocuments: [hde.decodeDocuments, await hde.encodeDocuments([], []), [], decoding],
    encodeDocumentBytes: [hde.encodeDocumentBytes, [bytes], [bytes], { ...encoding, form: 'json' }],
    decodeDocumentBytes: [
      hde.decodeDocumentBytes,
      await hde.encodeDocumentBytes([bytes], [bytes], { form: 'json' }),
      [bytes],
      { ...decoding, form: 'json' },
    ],
    encodeObject: [hde.encodeObject, bytes, { dictionaries, kind: 'small', signal }],
    decodeObject: [hde.decodeObject, await hde.encodeObject(bytes), { dictionaries, objectBytes: 99, signal }],
    encodeV1Packet: [hde.encodeV1Packet, bytes, { tier: 'local', baseline: { id: 'a', bytes }, packetBytes: 999, signal }],
    decodeV1Packet: [hde.decodeV1Packet, packet, { baseline: nothing, lengthBytes: bytes.length, objectBytes: 99, signal }],
    inspectDelta: [hde.inspectDelta, delta, { limits: hde.DEFAULT_DELTA_LIMITS }],
    v1DiskBaselineId: [hde.v1DiskBaselineId, 'vm', 1],
    v1DiskPackets: [(transfer: Uint8Array) => all(hde.v1DiskPackets(transfer)), new Uint8Array()],
    v1MemoryBaselineId: [hde.v1MemoryBaselineId, 'vm'],
  }
  await using codec = hde.createCodec()
  const pages = { pages: [0], pageBytes: 64, lengthBytes: bytes.length, bytes }
  const methods: Record<string, ValidCall> = {
    'delta encode': [method('encode', hde.createDeltaEncoder), bytes, { base, lengthBytes: 7, signal, lends: false, onProgress: nothing }],
    'delta decode': [method('decode', hde.createDeltaDecoder), delta, { base, signal, onProgress: nothing }],
    'chunks have': [method('have', hde.createChunkEncoder), new Uint8Array(), ask, { signal }],
    'chunks encode': [method('encode', hde.createChunkEncoder), bytes, { signal }],
    'chunks decode': [method('decode', hde.createChunkDecoder), chunks, { signal }],
    'encode bytes': [method('encode', hde.createEncoder), bytes, { baseline: digest, kind: 'k', signal }],
    'encode pages': [method('encode', hde.createEncoder), pages, { base }],
    'encode documents': [method('encode', hde.createEncoder), { documents: [], former: [] }],
    dictionaryMissing: [method('dictionaryMissing', hde.createEncoder), dictionary],
    decode: [method('decode', hde.createDecoder), delta, { base, signal, onProgress: nothing }],
    receiver: [method('receiver', hde.createDecoder), 'a'],
    'v1 decode': [method('decode', hde.createV1Decoder), 'a', packet, { lengthBytes: bytes.length, signal }],
    forget: [method('forget', hde.createV1Decoder), 'a'],
    put: [method('put', () => store), bytes, { name: 'a', chunks: 'pages', signal }],
    ...Object.fromEntries((['has', 'base', 'latest', 'delete'] as const).map((name) => [name, [method(name, () => store), 'blake3:00']])),
    ...Object.fromEntries((['get', 'current', 'retire'] as const).map((name) => [name, [method(name, () => dictionaries), dictionary]])),
    add: [method('add', () => dictionaries), bytes],
    use: [method('use', () => dictionaries), 'other', dictionary],
    sample: [method('sample', () => dictionaries), 'other', 'bytes', () => bytes],
    train: [method('train', () => dictionaries), 'unknown', { signal }],
    baselines: [method('baselines', () => codec), 'w'],
    encoder: [method('encoder', () => codec), { workload: 'w', regions, link: 'b', have: [digest] }],
    decoder: [method('decoder', () => codec), { workload: 'w', regions, limits: hde.DEFAULT_DECODE_LIMITS }],
  }
  expect(await mishandled({ ...exported, ...methods })).toEqual([])
})

test('a stream of text is refused, and so are frames of text', async () => {
  await expect(all(hde.createDeltaEncoder().encode(Readable.from(['text'])))).rejects.toThrow(
    'each part of the stream must be a Uint8Array',
  )
  await expect(all(hde.createDeltaDecoder().decode(Readable.from(['text'])))).rejects.toThrow(
    'each part of the frames must be a Uint8Array',
  )
})

test('an array of frames is refused, and the message says what to give', () => {
  expect(() => hde.createDecoder().decode([new Uint8Array(1)] as never)).toThrow('a Uint8Array or an async iterable of them')
})

test('a limit that is undefined keeps its default', async () => {
  const documents = Array.from({ length: hde.DEFAULT_DOCUMENT_LIMITS.documents + 1 }, () => 0)
  const encoding = hde.encodeDocuments(documents, documents, { limits: { documents: undefined as never } })
  await expect(encoding).rejects.toMatchObject({ code: 'ERR_HDE_LIMIT' })
})
