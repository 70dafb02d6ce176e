// The values of a fleet's state without their history and signatures, so that another fleet can take them. docs/internals/wire/backup.md
// has the bytes.
import { hash } from 'node:crypto'
import { ByteWriter } from '@dwcp/base'
import { readerOf } from '../crdt/reading.js'
import { decodeValue, encodeValue, isFields } from '../crdt/value.js'
import type { DocumentPath, SharedDocument } from '../documents/document-types.js'
import type { Replica } from '../replica/replica.js'
import { nameOf, type SpaceType, SWITCHES, spaceOf } from '../spaces.js'
import type { Maps } from './maps.js'
import type { StateDump } from './state-options.js'
import type { State } from './state-types.js'

export interface DumpParts {
  readonly state: Pick<State, 'counter' | 'document' | 'flush' | 'register' | 'set'>
  readonly replica: Replica
  readonly maps: Maps
}

/** These are stored by their index. */
const TYPES = ['rules', 'map', 'strong', 'switch', 'set', 'counter', 'register', 'document'] as const
/** So many of the largest values fit into the queue of the log. */
const STRONG_WRITES_AT_ONCE = 32
/** A change has at most twice so many characters of a document. Each takes some bytes of its limit of 60,000. */
const PIECE_LENGTH = 2500

export async function dumpState({ maps, replica, state }: DumpParts, signal: AbortSignal | undefined): Promise<StateDump> {
  await maps.readBarrier(SWITCHES, undefined, signal)
  const writer = new ByteWriter()
  const add = (type: (typeof TYPES)[number], name: string, key: string, value: unknown): void => {
    const bytes = encodeValue(value)
    writer.u8(TYPES.indexOf(type)).text(name).text(key).varint(bytes.length).raw(bytes)
  }
  const namesOf = (type: SpaceType): string[] => [...new Set(replica.spaces().flatMap(({ name }) => nameOf(type, { name }) ?? []))].sort()
  const rules = spaceOf('rules', '')
  for (const name of replica.keys(rules)) add('rules', name, '', replica.get(rules, name))
  for (const name of maps.names())
    for (const [key, value] of maps.entries(name, 'getConfirmed')) add(maps.isLogged(name, key) ? 'strong' : 'map', name, key, value)
  for (const name of maps.keys(SWITCHES)) add('switch', name, '', true)
  for (const name of namesOf('set')) for (const value of state.set(name).values()) add('set', name, value, true)
  for (const name of namesOf('counter')) if (state.counter(name).get() !== 0) add('counter', name, '', state.counter(name).get())
  for (const name of namesOf('register'))
    if (state.register(name).get() !== undefined) add('register', name, '', state.register(name).get())
  for (const name of namesOf('document')) {
    const json = JSON.stringify(await state.document(name).read())
    if (json !== '{}') add('document', name, '', json)
  }
  return { bytes: writer.finish(), ownedMaps: namesOf('owned') }
}

/** Writes the values of a dump that the state lacks. So a second call goes on where the first has ended, also on another node. */
export async function loadState(parts: DumpParts, dump: Uint8Array, signal: AbortSignal | undefined): Promise<void> {
  const present = new Set(Array.from(entriesIn((await dumpState(parts, signal)).bytes), ({ id }) => id))
  try {
    await writeEntries(parts, dump, present, signal)
  } finally {
    await parts.state.flush(signal && { signal })
  }
}

function* entriesIn(dump: Uint8Array) {
  for (const reader = readerOf(dump); !reader.isAtEnd;) {
    const type = TYPES[reader.u8()]
    const name = reader.utf8(reader.varint())
    const key = reader.utf8(reader.varint())
    const bytes = reader.take(reader.varint())
    if (type === undefined) throw reader.error('this version does not know the type of a value')
    yield { type, name, key, bytes, id: JSON.stringify([type, name, key, hash('sha256', bytes)]) }
  }
}

async function writeEntries(
  { maps, state }: DumpParts,
  dump: Uint8Array,
  present: ReadonlySet<string>,
  signal?: AbortSignal,
): Promise<void> {
  const strong: (() => Promise<void>)[] = []
  const switched: string[] = []
  for (const { bytes, id, key, name, type } of entriesIn(dump)) {
    if (present.has(id)) continue
    const value = decodeValue(bytes)
    if (type === 'rules') maps.setRules(name, value)
    else if (type === 'map') maps.write(name, key, { value })
    else if (type === 'strong') strong.push(() => maps.writeStrongly(name, key, { value }, signal))
    else if (type === 'switch') switched.push(name)
    else if (type === 'set') state.set(name).add(key)
    else if (type === 'counter') state.counter(name).increment(Number(value) - state.counter(name).get())
    else if (type === 'register') state.register(name).set(value)
    else if (typeof value === 'string') await fill(state.document(name), [], JSON.parse(value))
  }
  while (strong.length > 0) await Promise.all(strong.splice(-STRONG_WRITES_AT_ONCE).map((write) => write()))
  for (const name of switched) await maps.switchTo(name, 'strong', signal)
}

/** Puts the content of `value` into the empty object, list or text at `path`, in as many changes as its size needs. */
async function fill(document: SharedDocument, path: DocumentPath, value: unknown): Promise<void> {
  if (typeof value === 'string') {
    for (const [piece] of value.matchAll(new RegExp(`.{1,${PIECE_LENGTH}}`, 'gsu'))) await document.editText(path, (text) => text + piece)
    return
  }
  const pending: [string | number, unknown][] = []
  let length = 0
  const write = async (): Promise<void> => {
    await document.change((draft) => {
      const parent: object = path.reduce((object, step) => Reflect.get(object, step), draft)
      for (const [key, child] of pending.splice(0)) Reflect.set(parent, key, child)
    })
    length = 0
  }
  for (const [key, child] of Array.isArray(value) ? value.entries() : Object.entries(value ?? {})) {
    const childLength = JSON.stringify(child).length
    const isLarge = childLength > PIECE_LENGTH
    pending.push([key, !isLarge ? child : Array.isArray(child) ? [] : isFields(child) ? {} : ''])
    length += childLength + String(key).length
    if (length > PIECE_LENGTH) await write()
    if (isLarge) await fill(document, [...path, key], child)
  }
  if (pending.length > 0) await write()
}
