// The places where an upgrade could lose, overwrite or hide state. Each keeps it, or fails and names it.
import type { UpgradeReport } from '@dwcp/interface'
import { expect, test } from 'vitest'
import {
  decodeEffects,
  decodeFeedEvents,
  encodeEffectResult,
  encodeEffectsPoll,
  encodeFeedRead,
  encodeResult,
} from '../src/internal-wire.ts'
import type { Host } from './host.ts'
import { buildPairs, type Pair } from './pairs.ts'

interface Case extends Omit<Pair, 'next'> {
  /** @defaultValue the former class */
  readonly next?: string
  /** What `get()` of the new class gives, a minute after the upgrade. Before the upgrade, `use()` of the former one is called. */
  readonly gives?: unknown
  readonly report?: Partial<UpgradeReport>
  readonly fails?: string | RegExp
}

const BEFORE = `const load = () => api.effects().load()
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))
  const bytes = (text) => new TextEncoder().encode(text)
  const Library = (() => { function M2(day) { this.day = day }; M2.prototype.next = function () { return this.day + 1 }; return M2 })()
  export const Day = new Library(0).constructor
  const hidden = () => new (function M3() {})()
  export class Vault { #key = 0; constructor() { this.make() } async make() { await null; this.#key = Math.random() } key() { return this.#key } }`
const warned = (text: string) => ({ warnings: [expect.stringContaining(text)] })
const STOCK = `use() { this.stock-- } get() { return this.stock } stock = 0;`
const LOADS = `_load() { return load().then((stock) => { this.stock = stock }) }`
const BATCH = `sent = 0; use() { this.timer ??= setTimeout(() => { this.timer = undefined; this.sent++ }, 3_600_000) }`
const scheduling = (
  options: string,
): string => `runs = 0; constructor() { super(); for (const one of [${options}]) schedule(this, 'job', one) }
  job() { this.runs++ } get() { return [this.runs, schedules(this).map(({ args }) => args)] }`

const CASES: Readonly<Record<string, Case>> = {
  'upgraded guards a conversion that has been done': {
    former: `members = new Map(); use() { this.members.set('ann', 1) }`,
    next: `members = new Map(); get() { return this.members }
      upgraded(former) { if (former.members instanceof Set) this.members = new Map() }`,
    gives: new Map([['ann', 1]]),
    report: { kept: ['members'], dropped: [] },
  },
  'upgraded converts the items of an empty collection': {
    former: 'members = new Set()',
    next: `members = new Map(); get() { return this.members } upgraded(former) { for (const name of former.members) this.members.set(name, 0) }`,
    gives: new Map(),
  },
  'upgraded reads a field whose type changes, and forgets it': {
    former: `members = new Set(['ann'])`,
    next: `members = new Map(); upgraded(former) { former.members.size }`,
    fails: 'has read members, which was a Set and is a Map now',
  },
  'the type of a field changes without upgraded': {
    former: `members = new Set(['ann'])`,
    next: `members = new Map(); get() { return this.members }`,
    gives: new Set(['ann']),
    report: warned('members is still a Set'),
  },
  'upgraded counts on from the initial value': {
    former: 'count = 0; use() { this.count = 7 }',
    next: 'count = 0; upgraded() { this.count++ }',
    fails: 'use former.count',
  },
  'upgraded gives a default to a field that has a value': {
    former: 'limit; use() { this.limit = 7 }',
    next: 'limit; upgraded() { this.limit ??= 5 }',
    fails: 'use former.limit',
  },
  'upgraded computes again what the former class had computed': {
    former: 'items = [1, 2]; total = 3',
    next: 'items = []; total = 0; get() { return [this.items, this.total] } upgraded({ items }) { for (const n of items) this.total += n }',
    gives: [[1, 2], 3],
  },
  'upgraded looks into this and not into former': {
    former: 'jobs = []; use() { this.jobs.push(1) }',
    next: 'jobs = []; get() { return this.jobs } upgraded() { for (const job of this.jobs) console.log(job) }',
    gives: [1],
    report: warned('use former.jobs'),
  },
  'upgraded replaces a field unseen': {
    former: 'version = 1',
    next: 'version = 0; get() { return this.version } upgraded() { this.version = 2 }',
    gives: 2,
    report: { dropped: ['version'] },
  },
  'a field gets another name': {
    former: 'count = 7',
    next: '#count = 0; get() { return this.count }',
    gives: 7,
    report: { added: ['#count'], ...warned('does not declare count') },
  },
  'a class and its parent have a #private field of one name': {
    base: 'class Parent { #n = 0; setParent(n) { this.#n = n } parent() { return this.#n } }',
    former: '#n = 0; use() { this.#n = 1; this.setParent(2) } get() { return [this.#n, this.parent()] } upgraded() {}',
    gives: [1, 2],
  },
  'a class extends a Map and has upgraded': {
    base: 'Map',
    former: `constructor() { super() } use() { super.set('a', 1) } get() { return [...this] } upgraded() {}`,
    gives: [['a', 1]],
  },
  'a list becomes a Feed': { former: 'said = [1]', next: 'said = new Feed()', fails: 'said was an Array and is a Feed now' },
  'a stored error keeps what is enumerable, and its stack': {
    former: `use() { this.error = Object.assign(new TypeError('a', { cause: 1 }), { code: 2 }); this.stack = this.error.stack }
      get() { return [JSON.stringify(this.error), this.error.message, this.error.cause, this.error.stack === this.stack] }`,
    gives: ['{"code":2}', 'a', 1, true],
  },
  'a property that is not enumerable stays so': {
    former: `use() { this.all = [{ a: 1 }, Object.defineProperty({}, 'a', { value: 2 }), { a: 3 }] } get() { return [JSON.stringify(this.all), this.all[1].a] }`,
    gives: ['[{"a":1},{},{"a":3}]', 2],
  },
  'a DOMException': {
    former: `use() { this.errors = [new DOMException('late', 'TimeoutError'), new DOMException('no')] }
      get() { return this.errors.map((error) => [error instanceof DOMException, error.name, error.message]) }`,
    gives: [
      [true, 'TimeoutError', 'late'],
      [true, 'Error', 'no'],
    ],
  },
  'built-in objects with properties of their own': {
    former: `use() {
        this.all = [new Date(5), /a/g, new URL('http://a/'), new URLSearchParams('a=1'), new Headers(), new ArrayBuffer(1), new Uint8Array(2), new DataView(new ArrayBuffer(1))]
        for (const one of this.all) Object.defineProperty(Object.assign(one, { note: { of: one } }), 'hidden', { value: 1 })
        this.again = [...this.all]
      }
      get() {
        const isWhole = (one, at) => one.note.of === one && one === this.again[at] && one.hidden === 1 && !Object.keys(one).includes('hidden')
        return [this.all.filter(isWhole).length, +this.all[0]]
      }`,
    gives: [8, 5],
  },
  'a function on a typed array': {
    former: 'use() { this.data = Object.assign(new Uint8Array(2), { done() {} }) }',
    fails: 'this.data.done is a function',
  },
  'a symbol on a Date': {
    former: 'use() { this.day = Object.assign(new Date(0), { [Symbol()]: 1 }) }',
    fails: 'this.day is a Date with a symbol',
  },
  'a resizable buffer, and the views that follow its length': {
    former: `use() {
        const buffer = new ArrayBuffer(2, { maxByteLength: 8 })
        this.views = [new Uint8Array(buffer), new Uint8Array(buffer, 0, 2), new DataView(buffer), new DataView(buffer, 0, 2), new Uint8Array(buffer, 2)]
        this.views[0].set([1, 2])
      }
      get() { this.views[0].buffer.resize(4); return [this.views[0].buffer.maxByteLength, [...this.views[0]], this.views.map((view) => view.byteLength)] }`,
    gives: [8, [1, 2, 0, 0], [4, 2, 4, 2, 2]],
  },
  'keys that are extractable': {
    former: `async use() {
        this.secret = await crypto.subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, true, ['sign', 'verify'])
        this.pair = await crypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, ['sign', 'verify'])
        this.signed = [await crypto.subtle.sign('HMAC', this.secret, bytes('a')), await crypto.subtle.sign(this.how, this.pair.privateKey, bytes('a'))]
      }
      how = { name: 'ECDSA', hash: 'SHA-256' }
      async get() {
        const again = await crypto.subtle.sign(this.how, this.pair.privateKey, bytes('a'))
        const byPair = [this.signed[1], again].map((signed) => crypto.subtle.verify(this.how, this.pair.publicKey, signed, bytes('a')))
        return Promise.all([crypto.subtle.verify('HMAC', this.secret, this.signed[0], bytes('a')), ...byPair])
      }`,
    gives: [true, true, true],
  },
  'a key that is not extractable': {
    former: `async use() { this.key = await crypto.subtle.generateKey({ name: 'HMAC', hash: 'SHA-256' }, false, ['sign']) }
      async get() { return [this.key.extractable, (await crypto.subtle.sign('HMAC', this.key, bytes('a'))).byteLength] }`,
    gives: [false, 32],
  },
  "a library's class that is a function and is exported": {
    former: 'use() { this.day = new Library(4) } get() { return this.day.next() }',
    gives: 5,
  },
  'an object of a Web API': {
    former: `use() { this.answer = new Response('a') }`,
    fails: /this.answer is a Response, .* in the new class, delete it in a migration/,
  },
  'a class that a call has made': { former: 'use() { this.day = hidden() }', fails: 'export { TheClass as "M3 (made by a call)" }' },
  'upgraded removes what cannot be carried': {
    former: 'use() { this.jobs = [{ name: "a", done() {} }] }',
    next: 'jobs = []; get() { return this.jobs } upgraded(former) { for (const job of former.jobs) delete job.done }',
    gives: [{ name: 'a' }],
  },
  'upgraded copies what cannot be carried': {
    former: 'use() { this.day = hidden() }',
    next: 'upgraded(former) { this.copy = { ...former.day } }',
    fails: 'this.day is an instance of M3',
  },

  'a constructor goes on after a promise': {
    former: `key = 0; constructor() { super(); this._make() } async _make() { await null; this.key = Math.random() }
      async use() { this.key = 5; this.vault = new Vault(); await null; this.copy = this.vault.key() } get() { return [this.key, this.vault.key() === this.copy] }`,
    gives: [5, true],
  },
  'a constructor loads a field': {
    former: `${STOCK} ${LOADS} constructor() { super(); this._load() }`,
    fails: 'the constructor sets stock',
  },
  'a constructor loads into a #private Map, in its second step': {
    former: `#stock = new Map(); constructor() { super(); this._load() } async _load() { await load(); this.#stock.set('tea', await load()) }`,
    fails: 'the constructor sets #stock',
  },
  'a constructor loads after a short timer': {
    former: `${STOCK} constructor() { super(); setTimeout(() => { this.stock = 100 }, 10) }`,
    fails: 'the constructor sets stock',
  },
  'a constructor loads, and then loops': {
    former: `${STOCK} rounds = 0; constructor() { super(); this._work() }
      async _work() { this.stock = await load(); for (;;) { await sleep(1000); this.rounds++ } }`,
    fails: /the constructor sets stock after/,
  },
  'only the new constructor loads': {
    former: STOCK,
    next: `${STOCK} ${LOADS} constructor() { super(); this._load() }`,
    fails: 'whose result could overwrite stock',
  },
  'a constructor asks whether it is an upgrade': {
    former: `${STOCK} ${LOADS} constructor() { super(); if (!isUpgrading()) this._load() }`,
    gives: 99,
    report: { warnings: [] },
  },
  'a constructor loads a transient field, and sets a flag': {
    former: `static transient = ['rate']; ${STOCK} constructor() { super(); load().then((rate) => { this.rate = rate; this.isReady = true }) }
      get() { return [this.stock, this.rate] }`,
    gives: [-1, 100],
    report: warned('has begun its effects again'),
  },
  'a constructor starts a loop': {
    former: `rounds = 0; constructor() { super(); this._work() } async _work() { for (;;) { await load(); this.rounds++; await sleep(25_000) } }
      get() { return this.rounds }`,
    gives: 6,
  },
  'a constructor sets a deadline': {
    former: `state = 'new'; constructor() { super(); setTimeout(() => { this.state = 'over' }, 30_000) } use() { this.state = 'used' } get() { return this.state }`,
    gives: 'over',
  },

  'the id of a timer that has ended': {
    former: `${BATCH} get() { return this.timer }`,
    gives: undefined,
    report: { endedTimers: [{ method: 'run', count: 2 }] },
  },
  'upgraded sees that id, wherever it is, and then it is gone': {
    former: `use() { this.job = { timer: this.timer = setTimeout(() => {}, 1e9) } }`,
    next: `timer = null; job; get() { return [this.had, this.timer, this.job.timer] } upgraded(former) { this.had = former.timer > 0 && former.job.timer > 0 }`,
    gives: [true, null, undefined],
  },
  'a schedule keeps its time, its arguments and its id': {
    former: `got = []; use() { schedule(this, '_take', { afterMs: 30_000, args: [new Set([1])] }); schedule(this, '_take', { at: Date.now() + 1e9, id: 'far' }) }
      _take(value) { this.got.push(value) } get() { return [this.got, schedules(this).map(({ id }) => id), unschedule(this, 'far'), schedules(this)] }`,
    gives: [[new Set([1])], ['far'], true, []],
    report: { keptSchedules: [{ method: '_take', count: 4 }], endedTimers: [] },
  },
  'a scheduled method is missing': {
    former: `use() { schedule(this, 'remind', { everyMs: 1000 }) } remind() {}`,
    next: '',
    fails: 'lacks methods that are scheduled: remind (2)',
  },
  'upgraded moves a schedule to another method': {
    former: `use() { schedule(this, 'remind', { afterMs: 1000, args: [3] }) } remind() {}`,
    next: `upgraded() { for (const { id, at, args } of schedules(this)) schedule(this, 'nudge', { id, at, args }) } nudge(n) { this.n = n } get() { return this.n }`,
    gives: 3,
  },
  "a constructor's schedules are not doubled or repeated, and take a new period": {
    former: `mails = 0; constructor() { super(); schedule(this, 'tick', { everyMs: 1e9 }); schedule(this, 'mail', { afterMs: 0 }) } tick() {} mail() { this.mails++ }`,
    next: `mails = 0; constructor() { super(); for (const name of ['tick', 'added']) schedule(this, name, { everyMs: 1e6 }); schedule(this, 'mail', { afterMs: 0 }) }
      tick() {} added() {} mail() { this.mails++ } get() { return [this.mails, schedules(this).map(({ method, everyMs }) => method + everyMs).sort()] }`,
    gives: [1, ['added1000000', 'tick1000000']],
    report: { warnings: [] },
  },
  'a constructor adds a schedule with a new id, and does not repeat one that has run': {
    former: scheduling(`{ id: 'a', everyMs: 1e9 }, { id: 'once', afterMs: 0 }`),
    next: scheduling(`{ id: 'a', everyMs: 1e9 }, { id: 'once', afterMs: 0 }, { id: 'b', everyMs: 2e9, args: [2] }`),
    gives: [1, [[], [2]]],
    report: { warnings: [] },
  },
  'a constructor gives a schedule other arguments': {
    former: scheduling(`{ id: 'a', everyMs: 1e9, args: [1] }`),
    next: scheduling(`{ id: 'a', everyMs: 1e9, args: [2] }`),
    gives: [0, [[1]]],
    report: warned('schedule "a" of job is discarded'),
  },
  'a constructor adds a schedule without an id': {
    former: scheduling(`{ everyMs: 1e9 }`),
    next: scheduling(`{ everyMs: 1e9 }, { everyMs: 2e9 }`),
    gives: [0, [[]]],
    report: warned('schedule of job is discarded'),
  },
  'a constructor gives a schedule another id': {
    former: scheduling(`{ id: 'a', everyMs: 1e9, args: [1] }`),
    next: scheduling(`{ id: 'b', everyMs: 2e9, args: [2] }`),
    gives: [0, [[1], [2]]],
    report: warned('schedule "a" of job continues'),
  },
}

const OTHERS: readonly Pair[] = [
  { former: 'said = new Feed({ keep: 2 })', next: 'said = new Feed({ keep: 5 })' },
  { former: 'runs = []; tick(fails) { this.runs.push(Date.now() % 1e4); if (fails) throw new Error("no") }', next: '' },
]
const listed = Object.entries(CASES)
const pairs = await buildPairs([...OTHERS, ...listed.map(([, one]) => ({ next: one.former, ...one }))], BEFORE)
const OBJECTS = ['', 'named']

/** Lets a minute pass, in which each effect gives 100. */
function passMinute(host: Host): void {
  for (let second = 0; second < 60; second++) {
    const answer = host.send(encodeEffectsPoll(0))()
    for (const { id } of answer === undefined ? [] : decodeEffects(answer)) host.ask(encodeEffectResult(id, encodeResult(100)))
    host.pass(1000)
  }
}

test.each(listed.map(([name, one], index) => [name, one, OTHERS.length + index] as const))('%s', (_name, one, index) => {
  const host = pairs.start(index)
  for (const object of OBJECTS) host.callOf(object, 'run', '')
  passMinute(host)
  for (const object of OBJECTS) host.callOf(object, 'run', 'return this.use?.()')
  if (one.fails !== undefined) return expect(() => pairs.upgrade(host)).toThrow(one.fails)
  const next = pairs.upgrade(host)
  passMinute(next)
  for (const object of OBJECTS) expect(next.callOf(object, 'get')).toEqual(one.gives)
  expect(next.report).toMatchObject({ objects: 2, ...one.report })
})

test('a feed gets the room that the new class gives it, and invents no events', () => {
  const host = pairs.start(0)
  host.call('run', 'for (const n of [0, 1, 2]) this.said.push(n)')
  const next = pairs.upgrade(host)
  next.call('run', 'for (const n of [3, 4]) this.said.push(n)')
  expect(decodeFeedEvents(next.ask(encodeFeedRead({ feed: 'said', from: 'oldest' })))).toEqual({ from: 1, events: [1, 2, 3, 4] })
})

test('an interval of a schedule keeps its phase, outlasts errors, and makes up for no run', () => {
  const host = pairs.start(1)
  host.call('run', `api.schedule(this, 'tick', { afterMs: 100, everyMs: 1000, args: [true], id: 'a' })`)
  for (const ms of [99, 1, 3500, 499, 1]) host.pass(ms)
  expect(host.call('run', 'return this.runs')).toEqual([100, 3600, 4100])
  expect(host.logged).toEqual(Array.from({ length: 3 }, () => expect.stringMatching(/^uncaught in tick: Error: no/)))
  const listing = { id: 'a', method: 'tick', args: [true], at: new Date(host.nowMs + 1000), everyMs: 1000 }
  expect(host.call('run', 'return api.schedules(this)')).toEqual([listing])
})

test.each([
  [`'tick', {}`, 'needs the object first'],
  [`this, 'tock', { afterMs: 1 }`, 'has no method "tock"'],
  [`this, this.tick, { afterMs: 1 }`, 'needs the name of a method'],
  [`this, 'tick'`, 'needs one of the options'],
  [`this, 'tick', { every: 1 }`, 'has no option every'],
  [`this, 'tick', { at: 1, afterMs: 1 }`, 'not both'],
  [`this, 'tick', { at: new Date('never') }`, 'at must be a Date or a finite number'],
  [`this, 'tick', { afterMs: '5m' }`, 'is "5m"'],
  [`this, 'tick', { everyMs: 0 }`, 'of at least 1'],
  [`this, 'tick', { afterMs: 1, args: [() => 1] }`, 'only data'],
  [`this, 'tick', { afterMs: 1, id: 5 }`, 'id must be a string'],
])('schedule(%s) is refused', (args, message) => {
  expect(() => pairs.start(1).call('run', `api.schedule(${args})`)).toThrow(message)
})
