import { SOCKETS_METHOD } from '@dwcp/interface/internal'
import { beforeAll, expect, test } from 'vitest'
import {
  decodeFeedEvents,
  decodeHttpResponse,
  decodeResult,
  encodeCall,
  encodeFeedRead,
  encodeHttpRequest,
  encodeNamesRead,
} from '../src/internal-wire.ts'
import { buildText, Host } from './host.ts'

const BASE = `
export class Base {
  protected inherited() { return 1 }
  protected widened() { return 1 }
}
export const Mixed = <Parent extends new () => object>(parent: Parent) => class extends parent { protected mixed() { return 1 } }`
const BANK = `
import { Feed, schedule } from '@dwcp/program'
import { Base, Mixed } from './the base.ts'
const KEY = 'computed'
class Other { private namesake() {} }
export default class Bank extends Mixed(Base) {
  cents = 0
  private events = new Feed()
  private readonly arrow = () => 1
  private typed!: () => number
  declare private declared: () => number
  private static alsoStatic() {}
  constructor(name: string, private parameter = () => new Other()) {
    super()
    this.typed = this.declared = () => 1
    this.bound = this.bound.bind(this)
  }
  private credit(cents: number) { this.cents += cents }
  private bound() {}
  protected /* why */ async *generated<T>() {}
  private 'quo-ted'() {}
  private [KEY]() {}
  private get getter() { return () => 1 }
  private get() {}
  private fetch() { return new Response('') }
  // This is no private balance()
  balance() { return this.cents }
  later() { schedule(this, 'credit', { afterMs: 5, args: [1] }); setTimeout(() => this.credit(2), 5); return 'private later()' }
  override widened() { return new (class { private alsoStatic() {} })() }
  namesake() {}
  alsoStatic() {}
}
class Copied { private copied() {} }
Object.assign(Bank.prototype, { copied: Copied.prototype['copied'] })`
const HIDDEN = 'inherited mixed copied arrow typed declared parameter credit bound generated quo-ted computed getter get'.split(' ')
const NO_MEMBER = expect.objectContaining({ code: 'ERR_PROGRAM_NO_MEMBER' })

let module: Uint8Array
beforeAll(async () => {
  module = await buildText(BANK, { 'the base.ts': BASE, 'tsconfig.json': '{ "compilerOptions": { "useDefineForClassFields": false } }' })
})

test('a call reaches no private or protected member, does not learn its name, and makes no object', () => {
  const host = new Host(module)
  for (const method of HIDDEN)
    for (const object of ['', 'new'])
      expect(() => decodeResult(host.ask(encodeCall({ object, method, args: [] }))), method).toThrow(
        /; it has balance, later, widened, namesake, alsoStatic$/,
      )
  expect(decodeResult(host.ask(encodeNamesRead({ prefix: '', after: '', limit: 9 })))).toMatchObject({ names: [] })
})

test('neither a reader, a visitor nor a socket reaches one', () => {
  const host = new Host(module)
  const request = { object: '', method: 'GET', url: 'http://host/', headers: [] }
  expect(() => decodeFeedEvents(host.ask(encodeFeedRead({ object: '', feed: 'events', from: 0 })))).toThrow(NO_MEMBER)
  expect(() => decodeHttpResponse(host.ask(encodeHttpRequest(request)))).toThrow(NO_MEMBER)
  expect(() => decodeHttpResponse(host.ask(encodeHttpRequest({ ...request, visit: { check: 'credit' } })))).toThrow(NO_MEMBER)
  const join = { object: '', method: SOCKETS_METHOD, args: ['join', 'id', 'parameter', false, request.url, []], encoding: 'json' } as const
  expect(() => decodeResult(host.ask(encodeCall(join)))).toThrow('offers no method "parameter"')
})

test('timers and schedules of the class use them', () => {
  const host = new Host(module)
  host.call('later')
  host.pass(10)
  expect(host.call('balance')).toBe(3)
})
