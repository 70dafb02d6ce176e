// Draws ordinary steps on specs and workloads whose names look alike, and compares what each name stands for with a model.
// DWCP_NAME_STEPS says how many steps, and DWCP_SEED which.

import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { SeededRandom } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type Greeter from './greeter.ts'
import { Members } from './members.ts'

const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const STEPS = Number(process.env['DWCP_NAME_STEPS'] ?? 60)
const SPECS = ['web', 'web', 'web', 'web-1']
const NAMES = ['web', 'web', 'web', 'web-0', 'web-1', 'web-2', 'web-1-0', 'web-01']

interface Workload {
  /** The spec that declares it or has left it behind. */
  spec?: string | undefined
  isStopped?: boolean
  /** The step at which its secret was set, which is also the value. */
  key?: number
}

class Model {
  /** A spec without a count has 0. */
  readonly counts = new Map<string, number>()
  readonly workloads = new Map<string, Workload>()
  readonly secrets = new Map<string, number>()

  declaredBy(spec: string, count = this.counts.get(spec)): readonly string[] {
    return count === 0 ? [spec] : Array.from({ length: count ?? 0 }, (_, index) => `${spec}-${index}`)
  }

  specOf(name: string): string | undefined {
    return [...this.counts.keys()].find((spec) => this.declaredBy(spec).includes(name))
  }

  leftBy(spec: string): readonly string[] {
    return [...this.workloads].flatMap(([name, one]) => (one.spec === spec && !this.declaredBy(spec).includes(name) ? [name] : [])).sort()
  }

  /** The workloads that a name stands for. */
  meantBy(name: string): readonly string[] {
    return this.workloads.has(name) ? [name] : [...this.declaredBy(name), ...this.leftBy(name)]
  }

  /** Does what the loop and the owners do by themselves. */
  settle(): void {
    for (const spec of this.counts.keys())
      for (const name of this.declaredBy(spec)) this.workloads.set(name, { ...this.workloads.get(name), spec })
    for (const [name, one] of this.workloads) {
      if (!this.counts.has(one.spec ?? '')) one.spec = undefined
      if (!one.isStopped) one.key = Math.max(one.key ?? 0, this.secrets.get(name) ?? 0, this.secrets.get(one.spec ?? '') ?? 0)
    }
  }
}

test(`a name stands for the workloads that a model says, through random steps (DWCP_SEED=${SEED})`, {
  timeout: 120_000 + 5000 * STEPS,
}, async () => {
  const { control, node } = await new Members('a').start('a')
  const program = await buildProgram(new URL('greeter.ts', import.meta.url))
  const random = new SeededRandom(SEED)
  const pick = <Item>(items: readonly Item[]): Item => random.pick(items) as Item
  const call = (operation: string, args: Record<string, unknown>): Promise<unknown> => node.operations.call(operation, args)
  const model = new Model()
  const { counts, workloads } = model
  const unknown = { code: 'ERR_CORE_UNKNOWN_WORKLOAD' }

  const apply = async (name: string): Promise<void> => {
    const count = pick([0, 1, 1, 2, 3, 3])
    const applied = control.apply([{ kind: 'workload', name, program, ...(count > 0 && { count }) }], { wait: true })
    if (model.declaredBy(name, count).some((one) => (model.specOf(one) ?? name) !== name)) return expect(applied).rejects.toThrow('already')
    await applied
    counts.set(name, count)
  }
  const remove = async (name: string): Promise<void> => {
    let stays: string | undefined
    const deleted = control.delete(name, { wait: true, onStays: (text) => (stays = text) })
    if (!counts.has(name)) return expect(deleted).rejects.toMatchObject({ code: 'ERR_CONTROL_UNKNOWN' })
    await deleted
    expect(stays?.split(': ')[1]?.split(', ').sort() ?? []).toEqual(model.leftBy(name))
    for (const one of model.declaredBy(name)) workloads.delete(one)
    counts.delete(name)
  }
  const order = (operation: 'stop' | 'start') => async (workload: string) => {
    const meant = model.meantBy(workload)
    const given = call(operation, { workload })
    if (meant.length === 0) return expect(given).rejects.toMatchObject(unknown)
    await given
    for (const one of meant) workloads.set(one, { ...workloads.get(one), isStopped: operation === 'stop' })
  }
  const runByHand = async (id: string): Promise<void> => {
    await node.run(program, { id, durable: true })
    workloads.set(id, workloads.get(id) ?? {})
  }
  const end = async (workload: string): Promise<void> => {
    const ended = call('end', { workload })
    const meant = model.meantBy(workload)
    if (workloads.delete(workload)) return void (await ended)
    const { message } = (await ended.catch((error: unknown) => error)) as Error
    await expect(ended).rejects.toMatchObject(unknown)
    expect(message.split('name one of ')[1]?.split(', ') ?? []).toEqual(meant)
  }
  const setSecret = async (name: string, step: number): Promise<void> => {
    const { notes } = await node.env.setSecrets(name, { KEY: String(step) })
    expect(notes.some((note) => note.includes('does not run now'))).toBe(model.meantBy(name).length === 0)
    model.secrets.set(name, step)
  }
  const readLogs = async (name: string, step: number): Promise<void> => {
    const isAwake = (one: string): boolean => !workloads.get(one)?.isStopped
    if (model.meantBy(name).length === 0) return
    for (const one of [...workloads.keys()].filter(isAwake)) await node.program<Greeter>(one).say(`step ${step}`)
    const speakers: string[] = []
    for await (const { text, workload } of node.logs(name)) if (text === `step ${step}`) speakers.push(workload)
    expect(speakers.sort()).toEqual(model.meantBy(name).filter(isAwake).sort())
  }
  const compare = async (): Promise<void> => {
    const live = node.workloads().filter(({ state }) => state === 'running')
    expect(Object.fromEntries(live.map(({ durable, id }) => [id, durable?.stoppedBy !== undefined]))).toEqual(
      Object.fromEntries([...workloads].map(([name, { isStopped = false }]) => [name, isStopped])),
    )
    const { specs } = await control.get()
    const left = Object.fromEntries([...counts.keys()].map((name) => [name, model.leftBy(name)]))
    expect(Object.fromEntries(specs.map((one) => [one.name, one.left?.toSorted() ?? []]))).toEqual(left)
    // A name is free for a stranger once the leader has seen its workload end.
    for (const [name, note] of control.state().notes('left/'))
      expect(note, name).toMatchObject({ suffixes: { length: left[name]?.length } })
    for (const [name, { isStopped, key }] of workloads)
      if (!isStopped) expect(await node.program<Greeter>(name).read(), name).toEqual(key ? { KEY: String(key) } : {})
  }

  const steps = { apply, remove, stop: order('stop'), start: order('start'), runByHand, end, setSecret, readLogs }
  const kinds = [...Object.keys(steps), 'apply', 'apply', 'start', 'end'] as (keyof typeof steps)[]
  const done: string[] = []
  for (let step = 1; step <= STEPS; step++) {
    const kind = pick(kinds)
    const name = pick(kind === 'apply' || kind === 'remove' ? SPECS : NAMES)
    try {
      await steps[kind](name, step)
      model.settle()
      await eventually(compare)
      done.push(`${kind} ${name} ${kind === 'apply' ? counts.get(name) : ''}`)
    } catch (cause) {
      throw new Error(`step ${step} (${kind} ${name}) differs from the model, after: ${done.slice(-20).join('; ')}`, { cause })
    }
  }
})
