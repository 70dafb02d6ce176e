import { randomBytes } from 'node:crypto'
import { afterAll, expect, test } from 'vitest'
import type { AuthoredChange, DocumentLimits } from '../../src/documents/document-types.ts'
import { Documents } from '../../src/documents/documents.ts'

interface Rules {
  title: string
  notes: string
  rules: { name: string; limit: number }[]
  other: unknown
}

const started: Documents[] = []
afterAll(() => Promise.all(started.map((documents) => documents.close())))

function start(author: string, limits?: DocumentLimits) {
  const log = new Set<AuthoredChange & { readonly name: string }>()
  const listeners = new Set<() => void>()
  const disk = { isFull: false }
  const receive = (changes: typeof log): void => {
    for (const change of changes) log.add(change)
    for (const listener of listeners) listener()
  }
  const documents = new Documents(
    author,
    (name) => ({
      append(_key, bytes) {
        if (disk.isFull) throw new Error('the disk is full')
        receive(new Set([{ name, author, bytes }]))
      },
      list: () => [...log].filter((change) => change.name === name),
      onChange(listener) {
        listeners.add(listener)
        return { [Symbol.dispose]: () => listeners.delete(listener) }
      },
    }),
    limits,
  )
  started.push(documents)
  return { documents, log, listeners, disk, receive, open: (name: string) => documents.open<Rules>(name) }
}

const a = start('a')
const b = start('b')

test('concurrent edits of lists, their items and texts are all kept, and an assigned string stays whole', async () => {
  const ours = a.open('rules')
  const theirs = b.open('rules')
  await ours.change((draft) => Object.assign(draft, { title: 'old', other: 1, rules: ['x', 'y', 'z'].map((name) => ({ name, limit: 1 })) }))
  await ours.editText('notes', () => 'be kind')
  b.receive(a.log)
  await ours.change((draft) => {
    draft.rules = draft.rules?.filter(({ name }) => name === 'y') ?? []
    draft.title = 'old of a'
    delete draft.other
  })
  await ours.editText('notes', (text) => `please ${text}`)
  await theirs.editText('notes', (text) => `${text} 🙂`)
  await theirs.change((draft) => {
    Object.assign(draft.rules?.[1] ?? {}, { limit: 1e300 })
    draft.rules?.push({ name: 'w', limit: 0.5 })
    draft.title = 'b has old'
  })
  a.receive(b.log)
  b.receive(a.log)
  expect(await ours.read()).toEqual({
    title: expect.stringMatching(/^(old of a|b has old)$/),
    notes: 'please be kind 🙂',
    rules: [
      { name: 'y', limit: 1e300 },
      { name: 'w', limit: 0.5 },
    ],
  })
  expect(await theirs.read()).toEqual(await ours.read())
  expect(await ours.refused()).toEqual([])
})

test('a change that fails or alters nothing leaves no trace', async () => {
  const document = a.open('failures')
  await document.change((draft) => (draft.other = 1))
  const stored = a.log.size
  const cycle: unknown[] = []
  cycle.push(cycle)
  for (const value of [undefined, Number.NaN, 1n, new Date(), '\ud800', cycle, JSON.parse('{"__proto__":{}}')]) {
    await expect(document.change((draft) => (draft.other = value))).rejects.toThrow(TypeError)
  }
  await expect(document.change((): unknown => Promise.resolve())).rejects.toThrow('synchronous')
  for (const path of ['other', '__proto__', ['no', 'parent'], []])
    await expect(document.editText(path, () => 'x')).rejects.toThrow(TypeError)
  await expect(document.change((draft) => (draft.other = randomBytes(61_000).toString('hex')))).rejects.toThrow('more than 60000 bytes')
  await expect(document.editText('notes', () => 'x'.repeat(20_001))).rejects.toThrow('more than 20000 values')
  a.disk.isFull = true
  await expect(document.change((draft) => (draft.other = 2))).rejects.toThrow('the disk is full')
  a.disk.isFull = false
  expect(await document.change(() => undefined)).toEqual({ other: 1 })
  expect(a.log.size).toBe(stored)
})

test('a watcher sees changes of other nodes until it is aborted or the documents close', async () => {
  const stop = new AbortController()
  const watchers = [{ signal: stop.signal }, {}].map((options) => b.open('watched').watch(options)[Symbol.asyncIterator]())
  for (const watcher of watchers) expect((await watcher.next()).value).toEqual({})
  const next = watchers.map((watcher) => watcher.next())
  await a.open('watched').editText('notes', () => 'hello')
  b.receive(a.log)
  for (const each of next) expect((await each).value).toEqual({ notes: 'hello' })
  const [aborted, closed] = watchers.map((watcher) => watcher.next())
  stop.abort(new Error('enough'))
  await expect(aborted).rejects.toThrow('enough')
  await b.documents.close()
  expect(await closed).toMatchObject({ done: true })
  expect(b.listeners.size).toBe(0)
  await expect(b.open('watched').read()).rejects.toMatchObject({ code: 'ERR_ASS_CLOSED' })
})

test('a step that takes too long is ended', async () => {
  await expect(start('c', { timeoutMs: 1 }).open('slow').read()).rejects.toThrow('the time is up')
})

test('a step that takes too much memory is ended, and the next one starts from the log', async () => {
  const document = start('c', { memoryBytes: 32 * 2 ** 20 }).open('large')
  await document.change((draft) => (draft.title = 'kept'))
  const failure = { code: 'ERR_ASS_DOCUMENT_LIMIT', message: expect.stringContaining('bytes of memory') }
  await expect(document.change((draft) => (draft.title = 'x'.repeat(12e6)))).rejects.toMatchObject(failure)
  expect(await document.read()).toEqual({ title: 'kept' })
})
