import type { Product } from '../bundle/load-product.js'
import type { Fleet, Views } from './fleet.js'
import { Ledger } from './ledger.js'
import { MACHINE_KIND } from './machine-driver.js'
import type { NodeHost, WorkloadView } from './node-host.js'
import type { WorkloadOptions } from './schedule.js'

/** Where a host has the bundled key-value program. */
export const KV_PATH = '/opt/dwcp/packages/wasm/dist/workloads/kv.wasm'

/** The release of a class whose calls all throw. */
export const BAD_VERSION = 0

const sourceOf = (version: number, sleeps: boolean): string => `import { schedule, schedules } from '@dwcp/core/program'
export default class List {
  ${sleeps ? 'static sleeps = true' : ''}
  count = 0
  last = ''
  isHealthy() { return ${version !== BAD_VERSION} }
  remind(afterMs: number) { schedule(this, 'isHealthy', { afterMs }) }
  times() { return [Date.now(), ...schedules(this).map(({ at }) => Number(at))] }
  append(name: string) {
    if (!this.isHealthy()) throw new Error('this release is bad')
    const previous = this.last
    this.last = name
    return [++this.count, previous, ${version}]
  }
}`

/** A workload, as its operator and its applications know it. Each kind is a list to which a call appends its name. */
export class Workload {
  readonly id: string
  readonly options: WorkloadOptions
  readonly ledger: Ledger = new Ledger()
  /** The release that a class should run. */
  version = 1
  /** Whether it should answer: its start has succeeded, and nobody has stopped it. */
  isServing = false
  /** Set while an operation on it is under way or has to be repeated, so that no other contradicts that. */
  isBusy = false
  /** Present while a step moves it. */
  move: { readonly source: NodeHost; cancel(): Promise<unknown> } | undefined
  /** Set if it is not durable, and a node has ended that held it. */
  mayBeLost = false
  /** Set if that node ran it. Nothing may then run under its name again. */
  isGone = false
  /** When each answer came, and the count that it told. */
  readonly history: { readonly atMs: number; readonly count: number }[] = []
  readonly #fleet: Fleet

  constructor(fleet: Fleet, id: string, options: WorkloadOptions) {
    this.#fleet = fleet
    this.id = id
    this.options = options
  }

  get isClass(): boolean {
    return this.options.kind === 'class' || this.options.kind === 'sleeping objects'
  }

  get isDurable(): boolean {
    return this.options.isDurable !== false
  }

  get canFailOver(): boolean {
    return this.isDurable && this.#fleet.options.members !== 0
  }

  acknowledgedAt(ms: number): number {
    return this.history.findLast(({ atMs }) => atMs <= ms)?.count ?? 0
  }

  /** What each node that lists it says of it. */
  views(): Readonly<Record<string, WorkloadView | undefined>> {
    return Object.fromEntries((this.#fleet.views().get(this.id) ?? []).map(({ on, ...view }) => [on.name, view]))
  }

  /** The nodes that say that they run it, the one with the newest epoch first. */
  owners(views: Views = this.#fleet.views()): readonly (WorkloadView & { readonly on: NodeHost })[] {
    const owners = (views.get(this.id) ?? []).filter(({ durable, state }) => state === 'running' && (durable || !this.isDurable))
    return owners.toSorted((one, other) => other.epoch - one.epoch)
  }

  /** The nodes that each member takes for its keepers. There are none while a member cannot be asked. */
  agreedKeepers(): readonly NodeHost[] {
    const { first, members } = this.#fleet
    const voters = first.peek(({ group }) => group.status().members.incoming) ?? []
    if (!voters.every((voter) => members.some(({ name }) => name === voter))) return []
    const grants = members.map((member) => member.peek(() => member.keeperParts?.ownership.known(this.id)))
    return members.filter(({ name }) => grants.every((grant) => grant?.active && !grant.ended && grant.keepers?.includes(name)))
  }

  /** Starts it, or does nothing if it runs. @returns whether that has succeeded */
  async start(on: NodeHost): Promise<boolean> {
    const { durable, isDeclared, kind, logBytes, replicas = 1 } = this.options
    if (isDeclared) return this.apply(on)
    if (!this.isDurable) return (await on.dwcp(`start ${this.putModule(on)} --id ${this.id}`)).code === 0
    if (kind !== 'machine' && logBytes === undefined && durable === undefined)
      return (await on.dwcp(`start ${this.putModule(on)} --id ${this.id} --durable --replicas ${replicas}`)).code === 0
    // No command sets `logBytes`, or starts a kind of an application's own.
    const what = kind === 'machine' ? { kind: MACHINE_KIND } : this.#module()
    this.#fleet.story.tell(`node.run of ${this.id}`, on.name)
    const started = on.call((node) => node.run(what, { id: this.id, durable: { replicas, ...durable, ...(logBytes && { logBytes }) } }))
    return started.then(
      () => true,
      (error: unknown) => (this.#fleet.story.tell(String(error), on.name), false),
    )
  }

  /** Declares it with its present version. */
  async apply(on: NodeHost, flags = ''): Promise<boolean> {
    on.put(`${this.id}.json`, JSON.stringify(this.spec(this.putModule(on))))
    return (await on.dwcp(`apply ${this.id}.json --timeout 30s${flags}`)).code === 0
  }

  /** Its spec, with the module in this file. */
  spec(file: string): object {
    const health = this.isClass && this.version === BAD_VERSION ? { health: { method: 'isHealthy' } } : {}
    return { kind: 'workload', name: this.id, program: `./${file}`, replicas: this.options.replicas ?? 1, ...health }
  }

  /** Gives it its present version. */
  async upgrade(on: NodeHost): Promise<boolean> {
    return this.options.isDeclared ? this.apply(on, ' --retry') : (await on.dwcp(`upgrade ${this.id} ${this.putModule(on)}`)).code === 0
  }

  /** Puts its module on a host, and returns the file's name. */
  putModule(on: NodeHost): string {
    const file = `${this.id}-${this.version}.wasm`
    on.put(file, this.#module())
    return file
  }

  #module(): Uint8Array {
    const { options, products } = this.#fleet
    const builder: Product = (options.released?.length ? products.released : undefined) ?? products.today
    if (this.isClass) return builder.buildClass(sourceOf(this.version, this.options.kind === 'sleeping objects'))
    return builder.installed(KV_PATH) ?? new Uint8Array()
  }
}
