// Makes each call of `crypto.subtle` in Node and in a program, and expects the same of both.
import { KeyObject } from 'node:crypto'
import { expect } from 'vitest'
import type { Host } from '../host.ts'
import { type Loose, show } from './draw.ts'

/** One key, as Node and as the program have it. */
export class Twin {
  readonly nodes: Loose
  readonly ours: { readonly slot: number }

  constructor(nodes: Loose, ours: Twin['ours']) {
    this.nodes = nodes
    this.ours = ours
  }
}

type Side = 'nodes' | 'ours'
interface Outcome {
  readonly result?: Loose
  readonly error?: string
  readonly message?: string
}

export const SIDES: readonly Side[] = ['nodes', 'ours']
const isKey = (value: unknown): boolean => Object.prototype.toString.call(value) === '[object CryptoKey]'

export class Twins {
  host: Host
  /** How many calls have given a result, how many an error, and how many the program has refused. */
  readonly counts = { results: 0, errors: 0, refusals: 0 }

  constructor(host: Host) {
    this.host = host
  }

  /** Gives the result that both have, or undefined if they throw. */
  async alike(method: string, ...values: readonly unknown[]): Promise<Loose> {
    const [nodes, ours] = await this.each(method, ...values)
    if (nodes === undefined) return undefined
    if (isKey(nodes)) return this.#twinOf(nodes, ours)
    expect(plain(ours), callOf(method, values)).toEqual(plain(nodes))
    return nodes
  }

  /** Gives the results of Node and of the program where they are random, or none if they throw. */
  async each(method: string, ...values: readonly unknown[]): Promise<Loose[]> {
    const ours = await this.on('ours', method, ...values)
    if (ours.message?.startsWith('a program cannot')) {
      this.counts.refusals++
      return []
    }
    const nodes = await this.on('nodes', method, ...values)
    const { error } = nodes
    expect(ours.error, `${callOf(method, values)}: ${ours.message} / ${nodes.message}`).toBe(error)
    this.counts[error === undefined ? 'results' : 'errors']++
    return error === undefined ? [nodes.result, ours.result] : []
  }

  async on(side: Side, method: string, ...values: readonly unknown[]): Promise<Outcome> {
    const own = values.map((value) => sideOf(side, value))
    if (side === 'ours') return this.host.call('subtle', method, ...own) as Outcome
    return (crypto.subtle as Loose)[method](...own).then(
      (result: unknown) => ({ result }),
      ({ name, message }: Error) => ({ error: name, message }),
    )
  }

  expectAlike(nodes: Loose, ours: Twin['ours']): void {
    const { type, extractable, algorithm, usages } = nodes
    const described: Loose = this.host.call('describe', ours.slot)
    expect({ ...described, usages: described.usages.toSorted() }).toEqual({ type, extractable, algorithm, usages: usages.toSorted() })
  }

  #twinOf(nodes: Loose, ours: Twin['ours']): Twin {
    this.expectAlike(nodes, ours)
    return new Twin(nodes, ours)
  }
}

function sideOf(side: Side, value: Loose): unknown {
  if (value?.public instanceof Twin) return { ...value, public: value.public[side] }
  return value instanceof Twin ? value[side] : value
}

const plain = (value: unknown): unknown => (value instanceof ArrayBuffer ? Buffer.from(value).toString('hex') : value)

function callOf(method: string, values: readonly unknown[]): string {
  const shown = values.map((value) =>
    value instanceof Twin
      ? JSON.stringify(value.nodes.extractable ? KeyObject.from(value.nodes).export({ format: 'jwk' }) : value.nodes.algorithm)
      : show(value),
  )
  return `${method}(${shown.join(', ')})`
}
