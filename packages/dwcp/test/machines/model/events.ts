// What happens to hosts, and the tasks that take several commands. Each returns what may come of it.
import { dirname } from 'node:path'
import { machineDirectory } from '@dwcp/machines/internal'
import { expect } from 'vitest'
import type { DrainOptions, DrainReport } from '../../../src/index.ts'
import { whole } from '../kept-sites.ts'
import type { Site } from '../tiny-machines.ts'
import { drawOptions, durableWith, PATIENT_MS } from './commands.ts'
import { readContent } from './compare.ts'
import { bootSector, typeMark, writeMark } from './guest.ts'
import {
  afterOutage,
  asGiven,
  changed,
  contentOf,
  elsewhere,
  eventually,
  isOn,
  type Model,
  newMachine,
  rebooted,
  type Scene,
  started,
} from './model.ts'
import { cutPower, fillDisk } from './troubles.ts'

type Outcomes = Promise<readonly Model[]>

export async function create({ caller, pick }: Pick<Scene, 'caller' | 'pick'>): Promise<Model> {
  const model = newMachine(caller.node.id, pick(0, 0, 1, 1, 2), drawOptions({ pick }))
  const spec = { machine: 'vm', diskImage: Buffer.concat([bootSector()], 4096), ...asGiven(model.now) }
  await caller.node.run(spec, { on: model.node, durable: durableWith(model.replicas) })
  return model
}

/** Takes the owner's host down. It comes back only when a replica has booted the machine, if there is one. */
async function outage({ model, owner, trio }: Scene, down: () => Promise<unknown>): Outcomes {
  const replicas = isOn(model) && model.replicas > 0 ? await whole(owner) : []
  await down()
  if (replicas.length > 0) await eventually(() => expect(replicas.some((id) => trio.named(id).node.workload('vm', 'qemu'))).toBe(true))
  await owner.restart()
  return replicas.length > 0 ? replicas.map((node) => ({ ...rebooted(model), node })) : afterOutage(model)
}

async function shutDown({ node }: Site, { status }: Model, options: DrainOptions = {}): Promise<DrainReport> {
  const shutdownTimeoutMs = status === 'paused' ? 0 : PATIENT_MS
  const report = await node.drain({ only: 'durable', timeoutMs: PATIENT_MS, shutdownTimeoutMs, ...options })
  await node.close()
  return report
}

const endOf = (model: Model): object[] =>
  isOn(model) ? [{ workload: 'vm', outcome: model.status === 'paused' ? 'plug pulled' : 'shut down' }] : []

export const EVENTS: Readonly<Record<string, (scene: Scene) => Outcomes>> = {
  'power cut': (scene) => outage(scene, () => cutPower(scene.owner)),

  'shutdown without time to move': (scene, { model, owner } = scene) =>
    outage(scene, async () => expect(await shutDown(owner, model, { timeoutMs: 1 })).toMatchObject({ moved: [], shutDown: endOf(model) })),

  async 'shutdown of any host'({ caller, model, owner }) {
    const report = await shutDown(caller, model)
    await caller.restart()
    const moves = caller === owner && isOn(model) && model.replicas > 0
    expect(report).toMatchObject({ moved: moves ? [{ workload: 'vm' }] : [], shutDown: caller === owner && !moves ? endOf(model) : [] })
    return moves ? [{ ...model, node: report.moved[0]?.to ?? '' }] : caller === owner ? afterOutage(model) : [model]
  },

  async 'shutdown of all hosts'({ model, trio: { sites } }) {
    const reports = await Promise.all(sites.map((site) => shutDown(site, model)))
    expect(reports.flatMap((report) => report.shutDown)).toEqual(endOf(model))
    await Promise.all(sites.map((site) => site.restart()))
    return isOn(model) ? [started(model), ...afterOutage(model)] : [model]
  },

  async 'stop, and start with other disks'({ caller, model, pick }) {
    const change = { ...drawOptions({ pick }), dataMib: model.now.dataMib > 0 ? pick(0, 0, 6) : 4 }
    await caller.node.operations.call('stop', { workload: 'vm', timeoutMs: 0 })
    await caller.node.run({ machine: 'vm', ...asGiven(change) })
    return [started(changed(model, change))]
  },

  async drain({ model, owner }) {
    const report = await owner.node.drain()
    owner.node.fleet.setDraining(false)
    expect(report).toMatchObject({ moved: [{ workload: 'vm' }], stayed: [] })
    return [{ ...model, node: report.moved[0]?.to ?? '', status: model.status === 'failed' ? 'stopped' : model.status }]
  },

  async 'the guest writes to a full disk'({ model, owner, step }) {
    if (model.status !== 'running') return [model]
    const others = (): string[] => owner.node.fleet.workloads().flatMap(({ node }) => (node === model.node ? [] : [node]))
    {
      using _full = fillDisk(owner, 0)
      await typeMark(owner, step)
      if (model.replicas > 0) await eventually(() => expect(others()).toHaveLength(1))
      else await eventually(() => expect(owner.node.workloads('vm')).toMatchObject([{ status: 'failed', condition: { name: 'io-error' } }]))
    }
    if (model.replicas > 0) return elsewhere(rebooted(model))
    await owner.node.operations.call('resume', { workload: 'vm' })
    return [model]
  },

  async clone({ caller, model, owner, pick, step }) {
    const name = pick(undefined, ...Object.keys(model.snapshots))
    const then = model.snapshots[name ?? ''] ?? contentOf(model)
    const call = (operation: string, args: object) => caller.node.operations.call(operation, { workload: `clone${step}`, ...args })
    try {
      expect(await call('snapshot.clone', { workload: 'vm', as: `clone${step}`, name })).toMatchObject({
        node: model.node,
        isRunning: true,
      })
      await eventually(() => writeMark(owner, step, `clone${step}`))
    } finally {
      await owner.node.operations.call('stop', { workload: `clone${step}`, timeoutMs: 0 }).catch(() => undefined)
    }
    const { instance, ...content } = await readContent(owner, machineDirectory(dirname(owner.directory), `clone${step}`), then.now)
    expect({ ...content, instance: instance === then.instance }).toEqual({
      ...then,
      boots: then.boots + 1,
      marks: [...then.marks, step],
      instance: false,
    })
    await eventually(async () => expect(await call('delete-disks', {})).toMatchObject({ kept: [] }))
    return [model]
  },

  async 'delete the disks, and begin anew'(scene) {
    const { caller, model } = scene
    const deleted = caller.node.operations.call('delete-disks', { workload: 'vm' })
    if (isOn(model))
      return expect(deleted)
        .rejects.toThrow('stop it first')
        .then(() => [model])
    expect(await deleted).toMatchObject({
      deleted: expect.arrayContaining([expect.objectContaining({ node: model.node, isNewest: true })]),
      kept: [],
    })
    return [{ ...(await create(scene)), saved: model.saved }]
  },
}
