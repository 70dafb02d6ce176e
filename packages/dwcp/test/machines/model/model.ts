// What the manual promises of a machine without a file, as plain values.
import { vi } from 'vitest'
import type { MachineOptions } from '../../../src/index.ts'
import type { Trio } from '../kept-sites.ts'
import type { Site } from '../tiny-machines.ts'

/** What a boot takes from the machine's options. */
export interface Options {
  readonly memoryMib: number
  readonly cpus: number
  readonly rootMib: number
  /** 0 without that disk. */
  readonly dataMib: number
  /** Is in the data for cloud-init. */
  readonly word: string
}

/** What a snapshot holds. */
export interface Content {
  readonly now: Options
  readonly boots: number
  readonly marks: readonly number[]
  readonly dataMarks: readonly number[]
  /** Undefined after a change that gives it a new `instance-id`. */
  readonly instance: string | undefined
}

export interface Model extends Content {
  readonly status: 'running' | 'paused' | 'stopped' | 'failed'
  readonly node: string
  /** 0 unless it is durable. */
  readonly replicas: number
  /** Set if a host has failed while it stopped. A replica may then lack its last writes until its next start, which is a problem. */
  readonly mayLackCopies?: boolean
  readonly next: Options
  readonly snapshots: Readonly<Record<string, Content>>
  /** The marks of each disk that was taken out, and that only its user may delete. */
  readonly saved: readonly (readonly number[])[]
}

export interface Scene {
  readonly trio: Trio
  readonly model: Model
  /** Counts from 1, and is the mark that the guest writes after the step. */
  readonly step: number
  readonly owner: Site
  /** The node that gets the command. */
  readonly caller: Site
  pick<Item>(this: void, ...items: readonly Item[]): Item
}

export const NODES: readonly string[] = ['a', 'b', 'c']
const FIRST: Options = { memoryMib: 16, cpus: 1, rootMib: 4, dataMib: 0, word: 'one' }

export const eventually = <Result>(check: () => Result | Promise<Result>): Promise<Result> =>
  vi.waitFor(check, { timeout: 60_000, interval: 100 })
export const isOn = ({ status }: Model): boolean => status === 'running' || status === 'paused'
export const contentOf = ({ boots, dataMarks, instance, marks, now }: Content): Content => ({ boots, dataMarks, instance, marks, now })
export const elsewhere = (model: Model): readonly Model[] => NODES.filter((id) => id !== model.node).map((node) => ({ ...model, node }))

export function newMachine(node: string, replicas: number, options: Partial<Options>): Model {
  const now = { ...FIRST, ...options }
  const content = { now, boots: 1, marks: [], dataMarks: [], instance: undefined }
  return { ...content, status: 'running', node, replicas, next: now, snapshots: {}, saved: [] }
}

export function asGiven({ cpus, dataMib, memoryMib, rootMib, word }: Partial<Options>): MachineOptions {
  return {
    ...(memoryMib !== undefined && { memory: `${memoryMib}MiB` }),
    ...(cpus !== undefined && { cpus }),
    ...(rootMib !== undefined && { disk: `${rootMib}MiB` }),
    ...(dataMib !== undefined && { disks: [dataMib === 0 ? 'data:delete' : `data:${dataMib}MiB`] }),
    ...(word !== undefined && { cloudInit: { userData: `#cloud-config\n#marker-${word}\n` } }),
  }
}

/** Stores options for the next start. No disk shrinks. */
export function changed(model: Model, change: Partial<Options>): Model {
  const { dataMib, rootMib, ...rest } = { ...model.next, ...change }
  const { now } = model
  return { ...model, next: { ...rest, rootMib: Math.max(rootMib, now.rootMib), dataMib: dataMib && Math.max(dataMib, now.dataMib) } }
}

export function pendingOf({ next, now }: Model): string | undefined {
  const changes = [
    next.memoryMib !== now.memoryMib && `memory ${next.memoryMib}MiB`,
    next.cpus !== now.cpus && `cpus ${next.cpus}`,
    next.rootMib !== now.rootMib && `disk root:${next.rootMib}MiB`,
    next.dataMib !== now.dataMib && (next.dataMib === 0 ? 'no disk data' : `disk data:${next.dataMib}MiB`),
    next.word !== now.word && 'new data for cloud-init',
  ].filter(Boolean)
  return changes.length > 0 ? `at its next start it gets ${changes.join(', ')}` : undefined
}

/** A reset and a failover boot the machine as it ran. */
export const rebooted = (model: Model): Model => ({ ...model, status: 'running', boots: model.boots + 1, mayLackCopies: false })

/** Gives the machine other content. A disk that this lacks is saved. */
export function replaced(model: Model, content: Content): Model {
  const isTakenOut = model.now.dataMib > 0 && content.now.dataMib === 0
  return { ...model, ...content, next: content.now, saved: isTakenOut ? [...model.saved, model.dataMarks] : model.saved }
}

/** A start applies the change that waits. */
export function started(model: Model): Model {
  const { dataMarks, instance, next, now } = model
  const content = { now: next, dataMarks: next.dataMib > 0 ? dataMarks : [], instance: next.word === now.word ? instance : undefined }
  return rebooted(replaced(model, { ...contentOf(model), ...content }))
}

/** What may come of a machine whose host goes down and is back at once. */
export function afterOutage(model: Model): readonly Model[] {
  if (!isOn(model)) return [model]
  return model.replicas > 0 ? [rebooted(model), ...elsewhere(rebooted(model))] : [started(model)]
}
