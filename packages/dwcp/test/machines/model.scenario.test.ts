// Draws commands, options, mistakes, power cuts and shutdowns for one machine on three nodes, and compares its disk, its data for
// cloud-init, its QEMU and its status with a model after each. DWCP_MACHINE_SEQUENCES says how many sequences run, from DWCP_SEED on.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { MachineOptions } from '../../src/index.ts'
import { answer, killHost, openTrio, type Trio, whole } from './kept-sites.ts'
import { stop } from './off-sites.ts'
import { host, type Site } from './tiny-machines.ts'

/** What a boot takes from the machine's options. */
interface Options {
  readonly mebibytes: number
  readonly word: string
}

interface Model extends Options {
  readonly isOn: boolean
  readonly isDurable: boolean
  readonly node: string
  /** The guest counts its boots on its disk. */
  readonly boots: number
  readonly next: Options
  /** Undefined after a change that gives it a new one. */
  readonly instance: string | undefined
  readonly snapshots: readonly Pick<Model, 'boots' | 'instance' | 'mebibytes' | 'word'>[]
}

interface Scene {
  readonly trio: Trio
  readonly model: Model
  readonly owner: Site
  /** The node that gets the command. */
  readonly any: Site
  pick<Item>(this: void, ...items: readonly Item[]): Item
}

const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const SEQUENCES = Number(process.env['DWCP_MACHINE_SEQUENCES'] ?? 1)
const STEPS = 10
const WAIT = { timeout: 45_000, interval: 300 }
const DURABLE = { replicas: 1, failoverAfterMs: 5000 }
const COUNTER_AT = 509

const optionsOf = ({ mebibytes, word }: Options): MachineOptions => ({
  memory: `${mebibytes}MiB`,
  cloudInit: { userData: `marker-${word}\n` },
})
const drawOptions = ({ pick }: Scene): Options => ({ mebibytes: pick(16, 24, 32), word: pick('one', 'two') })
const booted = (model: Model, next = model.next): Model => ({
  ...model,
  ...next,
  next,
  isOn: true,
  boots: model.boots + 1,
  instance: next.word === model.word ? model.instance : undefined,
})

/** Waits until a replica has booted the machine as it ran, and lets its former host come back. */
async function failedOver({ model, owner }: Scene, replica: Site): Promise<Model> {
  await expect.poll(() => replica.node.workload('vm', 'qemu') !== undefined, WAIT).toBe(true)
  await owner.restart()
  return { ...model, node: replica.node.id, boots: model.boots + 1 }
}

/** Takes the owner's host down in some way, and brings it back. */
async function outage(scene: Scene, down: () => Promise<unknown>): Promise<Model> {
  const { model, owner, trio } = scene
  const replica = model.isOn && model.isDurable ? trio.named((await whole(owner))[0]) : undefined
  await down()
  if (replica !== undefined) return failedOver(scene, replica)
  await owner.restart()
  return model.isOn ? booted(model) : model
}

const ACTIONS: Readonly<Record<string, (scene: Scene) => Promise<Model>>> = {
  async start(scene) {
    const { any, model, pick } = scene
    const next = drawOptions(scene)
    const isDurable = pick(true, false)
    const { ignored } = await any.node.run(
      { machine: 'vm', ...optionsOf(next) },
      { durable: isDurable && { replicas: 1, ...(!model.isOn && DURABLE) } },
    )
    expect(ignored !== undefined).toBe(model.isOn && isDurable !== model.isDurable)
    return model.isOn ? { ...model, next } : { ...booted(model, next), isDurable }
  },
  async 'start as it is'({ any, model }) {
    const started = any.node.operations.call('run-machine', { machine: 'vm' })
    if (model.isOn) await expect(started).rejects.toThrow('stop it first')
    else await started
    return model.isOn ? model : booted(model)
  },
  async mistake({ any, model, pick }) {
    const mistake = pick<MachineOptions>({ memory: '3TiB' }, { cpu: 'none-such' }, { disks: ['root:delete'] })
    const started = any.node.run({ machine: 'vm', cloudInit: { userData: 'marker-mistake\n' }, ...mistake })
    await expect(started).rejects.toThrow(/memory|none-such|cannot be removed/)
    return model
  },
  async stop({ any, model }) {
    await stop(any)
    return { ...model, isOn: false }
  },
  async migrate({ model, owner, pick, trio }) {
    const { node } = pick(...trio.sites.filter((site) => site !== owner))
    await owner.node.migrate('vm', node.id, { exceedDowntime: true })
    return { ...model, node: node.id }
  },
  async snapshot({ any, model }) {
    await any.node.operations.call('snapshot.take', { workload: 'vm', name: `s${model.snapshots.length}` })
    const { boots, instance, mebibytes, word } = model
    return { ...model, snapshots: [...model.snapshots, { boots, instance, mebibytes, word }] }
  },
  async restore({ any, model, pick }) {
    const index = pick(0, ...model.snapshots.keys())
    const then = model.snapshots[index]
    const restoring = any.node.operations.call('snapshot.restore', { workload: 'vm', name: `s${index}` })
    if (then === undefined)
      return expect(restoring)
        .rejects.toThrow('snapshot')
        .then(() => model)
    await restoring
    const restored = { ...model, ...then, next: { mebibytes: then.mebibytes, word: then.word } }
    return model.isOn ? booted(restored) : restored
  },
  'power cut': (scene) => outage(scene, () => (scene.model.isOn ? killHost(scene.owner) : scene.owner.node.close())),
  'shutdown without time to move': (scene) =>
    outage(scene, async () => {
      await scene.owner.node.drain({ only: 'durable', timeoutMs: 1, shutdownTimeoutMs: 0 })
      await scene.owner.node.close()
    }),
}

function read({ definitions, directory }: Site, disk: string): Buffer {
  execFileSync('qemu-img', ['convert', '-U', join(directory, `${disk}.qcow2`), join(definitions, 'raw')])
  return readFileSync(join(definitions, 'raw'))
}

/** Waits until all is as the model says. @returns the model with the machine's `instance-id` */
async function compare({ named, sites }: Trio, model: Model, former: readonly unknown[]): Promise<Model> {
  const { boots, isDurable, isOn, mebibytes, next, node, word } = model
  const owner = named(node)
  const isPending = next.mebibytes !== mebibytes || next.word !== word
  for (const { node: asked } of sites) {
    const seen = (): object => ({
      nodes: asked.fleet.nodes().filter(({ state }) => state === 'alive').length,
      on: asked.fleet.workloads().map((one) => [one.node, one.status, one.demand.memoryBytes >> 20, !!one.durable, !!one.pending]),
      off: asked.fleet.off().map((one) => one.node),
    })
    await expect
      .poll(seen, WAIT)
      .toEqual({ nodes: 3, on: isOn ? [[node, 'running', mebibytes, isDurable, isPending]] : [], off: isOn ? [] : [node] })
  }
  await expect.poll(() => read(owner, 'disk-root')[COUNTER_AT], WAIT).toBe(boots)
  if (isOn) expect(Number(/\0-m\0(\d+)K/.exec(readFileSync(`/proc/${await owner.pid()}/cmdline`, 'utf8'))?.[1]) >> 10).toBe(mebibytes)
  if (isOn && isDurable) await answer(owner)
  const seed = read(owner, 'cloud-init').toString('latin1')
  const instance = /"instance-id":"([^"]*)"/.exec(seed)?.[1]
  expect(/marker-[a-z]+/.exec(seed)?.[0]).toBe(`marker-${word}`)
  if (model.instance === undefined) expect(former).not.toContain(instance)
  else expect(instance).toBe(model.instance)
  return { ...model, instance }
}

const seeds = Array.from({ length: SEQUENCES }, (_, index) => FIRST + index)

test.skipIf(host.problem !== undefined).for(seeds)('a machine follows its model with the seed %i', { timeout: 600_000 }, async (seed) => {
  let state = seed
  const pick = <Item>(...items: readonly Item[]): Item => {
    state = (Math.imul(state ^ (state >>> 15), 0x2c1b3c6d) + 0x9e3779b9) >>> 0
    return items[(state >>> 8) % items.length] as Item
  }
  const trio = await openTrio()
  const diskImage = Buffer.alloc(4096)
  // A boot sector that adds 1 to a byte of its own, writes itself back, and halts.
  diskImage.write('31c08ed88ec0fe06fd7db80103b9010030f6bb007ccd13faf4', 'hex')
  diskImage.write('55aa', 510, 'hex')
  const first = { mebibytes: 16, word: 'one' }
  const isDurable = pick(true, false)
  await trio.sites[0].node.run({ machine: 'vm', diskImage, disk: '4MiB', ...optionsOf(first) }, { durable: isDurable && DURABLE })
  let model = await compare(
    trio,
    { ...first, next: first, isOn: true, isDurable, node: 'a', boots: 1, instance: undefined, snapshots: [] },
    [],
  )
  const story = [isDurable ? 'durable' : 'plain']
  const instances: unknown[] = []
  for (let step = 0; step < STEPS; step++) {
    // Only a start with options gives the other steps something to get wrong, so it comes more often.
    const name = pick('start', 'start', ...Object.keys(ACTIONS))
    story.push(name)
    instances.push(model.instance)
    try {
      const next = await ACTIONS[name]?.({ trio, model, owner: trio.named(model.node), any: pick(...trio.sites), pick })
      model = await compare(trio, next ?? model, instances)
    } catch (cause) {
      throw new Error(`after ${story.join(', ')}, from ${JSON.stringify(model)}`, { cause })
    }
  }
})
