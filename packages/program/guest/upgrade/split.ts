// Cuts the state of a shared heap into one for each object, when a class is upgraded to one that sleeps. `enter` has just shown in this
// heap that all objects can be carried, and what it has made is thrown away. Each object enters its own heap when it first wakes.

import { fromBase64 } from '../bytes.js'
import { steadyMs } from '../clock.js'
import { envStatus } from '../env.js'
import { tellShard } from '../home.js'
import { timers } from '../timers.js'
import { firstParts } from './enter.js'
import { type Header, NUMBER } from './format.js'
import { FUNCTION } from './leaves.js'
import { nextPart, sendPart } from './parts.js'
import {
  collectionOf,
  fieldOf,
  isVertex,
  itemsOf,
  plainOf,
  readGraph,
  type Value,
  type Vertex,
  withFields,
  writeGraph,
} from './state-graph.js'

/** Each heap numbers the watches of a link from a multiple of this. The shard hands out the multiples below FIRST_WATCH_BLOCK. */
const WATCH_BLOCK = 2 ** 24
const FIRST_WATCH_BLOCK = 2 ** 28
/** With more signatures than this, they name their objects. Each state would have those of all. */
const MAX_SIGNATURES = 32

let watchBlocks = FIRST_WATCH_BLOCK
/** The watches of each link, by their feeds. */
const watchesOfLinks = new Map<Value | undefined, Map<Value, Value | undefined>>()

export function split(): void {
  const { header, tokens: first } = firstParts()
  let tokens = first
  let at = 1
  const graph = readGraph(header, () => {
    if (at === tokens.length) [tokens, at] = [nextPart(), 0]
    return tokens[at++]
  })
  const { incarnation, lastId, work } = header
  tellShard(['shard', incarnation, lastId, work?.positions?.start ?? 0, work?.firstPosition ?? 0])
  tellShard(['env', envStatus.stored ?? null])
  for (const { id, lane, fields, body } of work?.effects ?? []) tellShard(['begun', id, lane ?? 0, JSON.parse(fields)], fromBase64(body))
  for (const link of itemsOf(fieldOf(graph.sessions, 'links'))) tellLink(link)
  const ownerOfSchedule = (one: Value): unknown => {
    const name = fieldOf(one, 'objectName')
    const target = fieldOf(one, 'target')
    return typeof name === 'string' ? name : ((isVertex(target) ? target.name : undefined) ?? '')
  }
  const schedules = groupBy(itemsOf(graph.schedules), ownerOfSchedule)
  const [open, closing] = ['sessions', 'closing'].map((key) =>
    groupBy(itemsOf(fieldOf(graph.sessions, key)), (one) => fieldOf(one, 'name')),
  )
  const wakesMs = new Map<string, number>()
  for (const { of, atMs } of timers.values()) if (of !== undefined) wakesMs.set(of.name, Math.min(atMs, wakesMs.get(of.name) ?? atMs))
  const timerIds = new Set<unknown>(work?.timerIds)
  const owners = new Map<Vertex, string>()
  for (const object of graph.objects) {
    const { name = '' } = object
    const ownOpen = open?.get(name) ?? []
    const ownClosing = closing?.get(name) ?? []
    const ownSchedules = schedules.get(name)
    const sessions = [...ownOpen, ...ownClosing]
    const slots = sessions.map((one) => [fieldOf(one, 'id'), fieldOf(fieldOf(one, 'link'), 'id'), plainOf(fieldOf(one, 'slot'))])
    const values: Value[] = [name, object]
    if (ownSchedules !== undefined) values.push(collectionOf('Array', ownSchedules))
    if (sessions.length > 0) {
      const lists = { links: ownLinks(sessions), sessions: collectionOf('Array', ownOpen), closing: collectionOf('Array', ownClosing) }
      values.push(withFields(graph.sessions, lists))
    }
    const own = writeGraph(values, (vertex) => claim(owners, vertex, name))
    const flags = { hasSchedules: ownSchedules !== undefined, hasSessions: sessions.length > 0 }
    sendPart([
      { ...ownHeader(header, timerIds.size === 0 ? [] : own.filter((token) => timerIds.has(token)).map(Number)), ...flags },
      ...own,
    ])
    tellShard(['object', name, sessions.length > 0 ? steadyMs() : (wakesMs.get(name) ?? null)])
    for (const slot of slots) tellShard(['slot', ...slot])
  }
}

/** Refuses what leads from one object to another, and tells of other data that two of them have shared. */
function claim(owners: Map<Vertex, string>, vertex: Vertex, name: string): void {
  if (vertex.name !== undefined && vertex.name !== name) {
    const what = `the object ${JSON.stringify(name)} refers to the object ${JSON.stringify(vertex.name)}`
    throw new Error(`${what}, and objects that sleep share nothing; first upgrade to a class that keeps only its name`)
  }
  const other = owners.get(vertex)
  if (other === undefined) owners.set(vertex, name)
  else if (vertex.form !== 'Env' && vertex.form !== 'StandIn' && vertex.form !== FUNCTION) tellShard(['shared', other, name])
}

function ownHeader(shared: Header, timerIds: readonly number[]): Header {
  const { env: _env, variables: _variables, unwatched: _unwatched, variablesOfSetUp: _ofSetUp, work, ...header } = shared
  const signatures = work?.signaturesOfConstructors ?? []
  const ended = { timerIds, timers: [], calls: [], effects: [] }
  const ownWork = work && { ...work, ...ended, signaturesOfConstructors: signatures.length > MAX_SIGNATURES ? [] : signatures }
  return { ...header, version: Math.min(header.version, 4), objects: 1, timers: 0, ...(ownWork && { work: ownWork }) }
}

function tellLink(link: Value): void {
  const id = fieldOf(link, 'id')
  tellShard(['link', id, plainOf(fieldOf(link, 'first')), plainOf(fieldOf(link, 'lastBatch'))])
  for (const notice of itemsOf(fieldOf(link, 'notices'))) tellShard(['notice', id, itemsOf(notice).map(plainOf)])
  const watches = itemsOf(fieldOf(link, 'watches'))
  watchesOfLinks.set(link, new Map(watches.flatMap((feed, at) => (at % 2 === 0 ? [[feed, watches[at + 1]]] : []))))
}

/** Gives the sessions of one object links that have nothing of other objects, and lists those. */
function ownLinks(sessions: readonly Value[]): Vertex {
  const links: Vertex[] = []
  for (const [link, linked] of groupBy(sessions, (session) => fieldOf(session, 'link'))) {
    if (!isVertex(link)) continue
    const feeds = groupBy(
      linked.flatMap((session) => itemsOf(fieldOf(session, 'watched'))),
      (feed) => feed,
    )
    const watchOf = (feed: Value, count: number): Vertex => withFields(watchesOfLinks.get(link)?.get(feed), { sessions: [NUMBER, count] })
    const own = withFields(link, {
      sessions: collectionOf(
        'Map',
        linked.flatMap((session) => [fieldOf(session, 'slot') ?? null, session]),
      ),
      watches: collectionOf(
        'Map',
        [...feeds].flatMap(([feed, { length }]) => [feed, watchOf(feed, length)]),
      ),
      notices: collectionOf('Array', []),
      noticesLength: [NUMBER, 0],
      lastWatch: [NUMBER, ++watchBlocks * WATCH_BLOCK],
    })
    for (const session of linked) Object.assign(Object(session), withFields(session, { link: own }))
    links.push(own)
  }
  return collectionOf('Array', links)
}

function groupBy<Key>(values: readonly Value[], keyOf: (value: Value) => Key): Map<Key, Value[]> {
  const groups = new Map<Key, Value[]>()
  for (const value of values) if (groups.get(keyOf(value))?.push(value) === undefined) groups.set(keyOf(value), [value])
  return groups
}
