// An upgrade keeps all state, or fails and names what it would lose. This tries that with random pairs of classes.
import { seededRandom } from '@dwcp/base'
import { expect, test } from 'vitest'
import { buildPairs } from './pairs.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const COUNT = process.env['DWCP_WHOLE'] === '1' ? 1000 : 80

/** For each type, an initial value, one that calls have left, and one that `upgraded` gives. */
const TYPES = {
  number: ['0', '7', '9'],
  string: [`''`, `'used'`, `'given'`],
  flag: ['false', 'true', 'true'],
  nullable: ['null', '({ a: [1] })', '({ b: 2 })'],
  array: ['[]', '[1, [2]]', '[3]'],
  map: ['new Map()', `new Map([['a', new Date(5)]])`, `new Map([['b', 1]])`],
  set: ['new Set()', 'new Set([1n])', 'new Set([2])'],
  object: ['({ n: 0 })', '({ n: 4 })', '({ n: 5 })'],
} as const
const FORMS = ['field', 'field', 'field', 'field', 'field', 'absent', 'transient', 'accessor', 'method', 'getter', 'function'] as const
const ACTIONS = ['none', 'none', 'read', 'read', 'log', 'copy', 'convert', 'reset', 'fill', 'delete', 'peek'] as const

interface Field {
  readonly name: string
  readonly type: keyof typeof TYPES
  readonly isNew: boolean
  readonly form: (typeof FORMS)[number]
  readonly action: (typeof ACTIONS)[number]
}

const random = seededRandom(SEED)
const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item
const evaluate = (code: string): unknown => new Function(`return ${code}`)() // oxlint-disable-line typescript/no-implied-eval

function drawField(index: number, hasUpgraded: boolean): Field {
  const name = pick([`f${index}`, `f${index}`, `#f${index}`])
  const type = pick(Object.keys(TYPES) as (keyof typeof TYPES)[])
  const isNew = random() < 0.15
  const form = isNew ? 'field' : pick(name.startsWith('#') ? FORMS.slice(0, 7) : FORMS)
  const fits = (action: Field['action']): boolean =>
    ['none', 'read', 'log', 'delete'].includes(action) ||
    (form === 'field' && (action !== 'fill' || ['array', 'map', 'set'].includes(type)))
  return { name, type, isNew, form, action: hasUpgraded && !isNew ? pick(ACTIONS.filter(fits)) : 'none' }
}

function declaration({ name, type, form }: Field): string {
  const initial = TYPES[type][0]
  if (form === 'accessor')
    return `#_${name} = ${initial}; get ${name}() { return this.#_${name} } set ${name}(value) { this.#_${name} = structuredClone(value) }`
  const others = {
    absent: '',
    method: `${name}() { return 'code' }`,
    getter: `get ${name}() { return 'code' }`,
    function: `${name} = () => 'code'`,
  }
  return form === 'field' || form === 'transient' ? `${name} = ${initial}` : others[form]
}

function statement({ name, type, action }: Field): string {
  const former = `former['${name}']`
  const [initial, , given] = TYPES[type]
  const add = type === 'array' ? 'push(item)' : type === 'map' ? 'set(...item)' : 'add(item)'
  return {
    none: '',
    read: `globalThis.seen = ${former}`,
    log: 'console.log(former)',
    copy: `this.${name} = ${former}`,
    convert: `this.${name} = ${former} === 'never' ? 0 : ${given}`,
    reset: `this.${name} = ${former} === 'never' ? 1 : ${initial}`,
    fill: `for (const item of ${former}) this.${name}.${add}`,
    delete: `delete ${former}`,
    peek: `globalThis.seen = this.${name}`,
  }[action]
}

/** Whether the former value has no place, and the new class has not said what is to become of it. */
function mustFail({ name, isNew, form, action }: Field): boolean {
  if (isNew || action === 'delete') return false
  if (form === 'absent') return name.startsWith('#') && action !== 'read'
  return form === 'function' || ((form === 'method' || form === 'getter') && action !== 'read')
}

/** What the field has afterwards, and the lists of the report that may name it. */
function outcomeOf({ type, isNew, form, action }: Field): readonly [value: unknown, lists: readonly string[]] {
  const [initial, used, given] = TYPES[type].map(evaluate)
  if (isNew) return [initial, ['added']]
  if (form === 'transient') return [initial, ['dropped']]
  if (form === 'method' || form === 'getter' || form === 'function') return ['code', ['dropped']]
  if (action === 'delete' || (action === 'read' && form !== 'field')) return [form === 'absent' ? undefined : initial, ['dropped']]
  if (action === 'convert' || action === 'reset')
    return [action === 'reset' ? initial : given, type === 'flag' ? ['changed', 'kept'] : ['changed']]
  return [used, [action === 'fill' ? 'changed' : 'kept']]
}

const drawn = Array.from({ length: COUNT }, () => {
  const hasUpgraded = random() < 0.7
  const fields = Array.from({ length: 1 + Math.floor(random() * 4) }, (_, index) => drawField(index, hasUpgraded))
  const old = fields.filter(({ isNew }) => !isNew)
  const shown = fields.map(({ name, form }) => (form === 'absent' && name.startsWith('#') ? 'undefined' : `this.${name}`))
  const former = `${old.map(({ name, type }) => `${name} = ${TYPES[type][0]};`).join(' ')}
    use() { ${old.map(({ name, type }) => `this.${name} = ${TYPES[type][1]};`).join(' ')} }`
  const next = `static transient = ${JSON.stringify(fields.filter(({ form }) => form === 'transient').map(({ name }) => name))};
    ${fields.map(declaration).join(';\n')};
    state() { return [${shown.join()}].map((value) => typeof value === 'function' ? value() : value) }
    ${hasUpgraded ? `upgraded(former) { ${fields.map(statement).join(';\n')} }` : ''}`
  return { fields, former, next }
})

test(`${COUNT} random pairs of classes keep each field, or name it (DWCP_SEED=${SEED})`, { timeout: 600_000 }, async () => {
  const pairs = await buildPairs(drawn)
  let carried = 0
  for (const [index, { fields, former, next }] of drawn.entries()) {
    const source = `${former}\n→\n${next}`
    const host = pairs.start(index)
    for (const object of ['', 'named']) host.callOf(object, 'use')
    const obstacles = fields.filter(mustFail).map(({ name }) => name)
    if (obstacles.length > 0) {
      expect(() => pairs.upgrade(host), source).toThrow(new RegExp(obstacles.join('|')))
      continue
    }
    const upgraded = pairs.upgrade(host)
    const outcomes = fields.map(outcomeOf)
    for (const object of ['', 'named']) expect(upgraded.callOf(object, 'state'), source).toEqual(outcomes.map(([value]) => value))
    for (const [at, { name }] of fields.entries()) {
      const naming = (['kept', 'added', 'changed', 'dropped'] as const).filter((list) => upgraded.report?.[list].includes(name))
      expect(naming, `${name} in ${source}`).toEqual([expect.toBeOneOf([...(outcomes[at]?.[1] ?? [])])])
    }
    carried++
  }
  expect(carried).toBeGreaterThan(COUNT / 3)
})
