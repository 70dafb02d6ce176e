// The releases that the model draws, as sources and as what they do to plain fields.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildProgram } from '@dwcp/program'
import type { SeededRandom } from '@dwcp/sim'

export type Fields = Record<string, unknown>

/** Each leaves a mark in the trail, so one that is left out or runs twice shows. The first two differ only in a digit. */
export const FORMS = {
  line1: { up: `const { line1, line2 } = f; f.trail.push(line1)`, down: `f.trail.push('-1')` },
  line2: { up: `const { line1, line2 } = f; f.trail.push(line2)`, down: `f.trail.push('-1')` },
  faulty: { up: `if (f.isOdd) throw new Error('odd'); f.trail.push('+2'); f.price *= 10`, down: `f.trail.push('-2'); f.price /= 10` },
  sound: { up: `f.trail.push('+2!'); f.price *= 100`, down: `f.trail.push('-2!'); f.price /= 100` },
  lossy: { up: `f.trail.push('+3 ' + f.plan); delete f.plan`, down: `f.trail.push('-3')` },
  final: { up: `f.trail.push('+3!')`, down: undefined },
} as const

export interface Listed {
  readonly form: keyof typeof FORMS
  readonly replaces?: { readonly form: keyof typeof FORMS; readonly digest: string }
}

export interface Release {
  /** Is undefined for a class without the member. */
  readonly list: readonly Listed[] | undefined
  readonly initial: Fields
  readonly transient: readonly string[]
  readonly hasUpgraded: boolean
  /** Whether its top level lets the library set its class up. */
  readonly setsUp: boolean
  /** How its constructor adds a mark, after it has returned. */
  readonly begins: (typeof BEGINNINGS)[number]
  /** `notes` is a variable of the module, and `stashed` one of a closure. */
  readonly startsOver: readonly string[]
  /** What a method returns, which is all that some releases differ in. */
  readonly answer: number
}

const BEGINNINGS = ['nothing', 'timer', 'schedule', 'call'] as const

export const FIRST: Release = {
  list: undefined,
  initial: {},
  transient: [],
  hasUpgraded: false,
  setsUp: true,
  begins: 'nothing',
  startsOver: ['stashed'],
  answer: 0,
}

/** The forms that each migration may have. */
const CHOICES = [
  ['line1', 'line2'],
  ['faulty', 'sound'],
  ['lossy', 'final'],
] as const
const LISTS = ['', 'line1', 'line1', 'line2', 'line1 faulty', 'line1 faulty', 'line1 sound', 'line1 faulty lossy', 'line1 sound final']
/** As a Record of immutable.js does, it gets its getters when the first one is made. */
const LIBRARY = `export class Line {
  constructor(cents) {
    this.values = [cents]
    Object.defineProperty(Line.prototype, 'cents', { configurable: true, get() { return this.values[0] } })
  }
}`

/** Changes one or two things of a release. */
export function drawRelease(random: SeededRandom, present: Release): Release {
  const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
  const listOf = (forms: string): Listed[] => forms.split(' ').flatMap((form) => (form === '' ? [] : [{ form } as Listed]))
  const had = runningListOf(present)
  const forms = (at: number): readonly Listed[] => CHOICES[at]?.map((form) => ({ form })) ?? []
  const added = (): Listed[] => [...had, ...(had.length < CHOICES.length ? [pick(forms(had.length))] : [])]
  const edited = (at: number): Listed[] => had.map((one, index) => (index === at && forms(at).find(({ form }) => form !== one.form)) || one)
  const changes: readonly (() => Partial<Release>)[] = [
    () => ({ list: listOf(pick(LISTS)), hasUpgraded: false }),
    () => ({ list: listOf(pick(LISTS)), hasUpgraded: false }),
    () => ({ list: added(), hasUpgraded: false }),
    () => ({ list: had.length === 0 ? added() : edited(pick([0, had.length - 1])), hasUpgraded: false }),
    () => pick([{ list: undefined }, { hasUpgraded: true }]),
    () => ({ initial: { plan: pick(['legacy', 'trial']) }, transient: pick([[], [], ['plan']]) }),
    () => ({ initial: { plan: pick(['legacy', 'trial']) }, transient: [] }),
    () => ({ setsUp: !present.setsUp }),
    () => ({ begins: pick(BEGINNINGS) }),
    () => ({ begins: pick(BEGINNINGS) }),
    () => ({ startsOver: pick([[], [], ['notes'], ['notes', 'stashed']]) }),
    () => ({ answer: 1 - present.answer }),
  ]
  const next = { ...present, ...pick(changes)() }
  // An object that fails next to the method `upgraded` stays behind for good, which sleepers/upgrade-model.scenario.test.ts covers.
  return runningListOf(next).length === 0 ? { ...next, setsUp: true, startsOver: [...new Set([...next.startsOver, 'stashed'])] } : next
}

export const runningListOf = ({ hasUpgraded, list = [] }: Release): readonly Listed[] => (hasUpgraded ? [] : list)

export function sourceOf({ answer, begins, hasUpgraded, initial, list, setsUp, startsOver, transient }: Release, sleeps: boolean): string {
  const listed = list?.map(({ form, replaces }, at) => {
    const { up, down } = FORMS[form]
    return `${at + 1}: { up(f) { ${up} }, ${down ? `down(f) { ${down} },` : ''} ${replaces ? `replaces: ['${replaces.digest}']` : ''} }`
  })
  const mark = `() => { this.marks.push('${begins}'); globalThis.open-- }`
  const beginning = {
    nothing: '',
    timer: `globalThis.open++; setTimeout(${mark}, 1)`,
    schedule: `schedule(this, '_mark', { afterMs: 1 })`,
    call: `globalThis.open++; effects().charge().then(${mark})`,
  }[begins]
  return `import { effects, isUpgrading, schedule, schedules } from '@dwcp/program'
  import { Line } from 'lines'
  ${setsUp ? 'new Line(0)' : ''}
  globalThis.open = 0
  const notes = new Map()
  const stash = (() => { const stashed = {}; return (name, value) => (value === undefined ? stashed[name] : (stashed[name] = value)) })()
  export default class Cart {
    static #visits = {}
    static startsOver = ${JSON.stringify([...startsOver, 'globalThis.open'])}
    static sleeps = ${sleeps}
    static transient = ${JSON.stringify(transient)}
    ${listed ? `static migrations = { ${listed.join()} }` : ''}
    #name; marks = []; trail = []; price = 7; line1 = 'one'; line2 = 'two'
    ${Object.entries(initial)
      .map(([key, value]) => `${key} = ${JSON.stringify(value)};`)
      .join('')}
    ${hasUpgraded ? `upgraded(former) { this.trail = [...former.trail, 'upgraded'] }` : ''}
    constructor(name) { console.log('made'); this.#name = name; isUpgrading(); ${beginning} }
    ${begins === 'schedule' ? `_mark() { this.marks.push('schedule') }` : ''}
    isAtRest() { return globalThis.open + schedules(this).length === 0 }
    change({ line, note, stashed, visits, ...fields }) {
      Object.assign(this, fields, line && { line: new Line(line) })
      if (note) notes.set(this.#name, note)
      if (stashed) stash(this.#name, stashed)
      if (visits) Cart.#visits[this.#name] = visits
    }
    #variables() {
      const all = { note: notes.get(this.#name), stashed: stash(this.#name), visits: Cart.#visits[this.#name] }
      return Object.fromEntries(Object.entries(all).filter(([, value]) => value))
    }
    look() { return { ...this, ...this.#variables(), ...(this.line && { line: this.line.cents }), answer: ${answer} } }
    async order() { return [crypto.randomUUID(), await effects().charge()] }
  }`
}

const built = new Map<string, Promise<Uint8Array>>()

/** Builds each release once. */
export function moduleOf(release: Release, sleeps: boolean): Promise<Uint8Array> {
  const source = sourceOf(release, sleeps)
  const module = built.get(source) ?? build(source)
  built.set(source, module)
  return module
}

async function build(source: string): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-release-'))
  try {
    mkdirSync(join(folder, 'node_modules', 'lines'), { recursive: true })
    writeFileSync(join(folder, 'node_modules', 'lines', 'index.js'), LIBRARY)
    writeFileSync(join(folder, 'cart.ts'), source)
    return await buildProgram(join(folder, 'cart.ts'), { maxHeapBytes: 16 << 20 })
  } finally {
    rmSync(folder, { recursive: true })
  }
}
