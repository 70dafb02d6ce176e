// Looks at a machine as its user could: at the status of each node, at its QEMU, and with qemu-img at each byte of its disks.
import { existsSync } from 'node:fs'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { expect } from 'vitest'
import { answer, type Trio } from '../kept-sites.ts'
import { qemuImg, type Site } from '../tiny-machines.ts'
import { bootSector, COUNTER_AT, DATA_MARKS, marksOn, writeMark } from './guest.ts'
import { type Content, contentOf, eventually, isOn, type Model, pendingOf } from './model.ts'

/** Starting qemu-img costs a sequence more than anything else, so it is not asked again for a file with the same bytes. */
const lastRead = new WeakMap<Site, Map<string, { readonly file: Buffer; readonly disk: Buffer }>>()

async function readDisk(site: Site, path: string): Promise<Buffer> {
  if (!existsSync(path)) return Buffer.alloc(0)
  const known = lastRead.get(site) ?? new Map()
  const file = await readFile(path)
  if (!known.get(path)?.file.equals(file)) {
    const from = join(site.definitions, 'qcow2')
    const to = join(site.definitions, 'raw')
    await writeFile(from, file)
    await qemuImg('convert', '-f', 'qcow2', from, to)
    lastRead.set(site, known.set(path, { file, disk: await readFile(to) }))
  }
  return known.get(path).disk
}

/** What the files of a machine that has run hold, and what its last QEMU was told. */
export async function readContent(site: Site, directory: string, { cpus, memoryMib }: Content['now']): Promise<Content> {
  const root = await readDisk(site, join(directory, 'disk-root.qcow2'))
  const data = await readDisk(site, join(directory, 'disk-data.qcow2'))
  const seed = (await readDisk(site, join(directory, 'cloud-init.qcow2'))).toString('latin1')
  expect(root.subarray(0, COUNTER_AT)).toEqual(bootSector().subarray(0, COUNTER_AT))
  const word = /marker-([a-z]+)/.exec(seed)?.[1] ?? ''
  return {
    now: { memoryMib, cpus, rootMib: root.length / 2 ** 20, dataMib: data.length / 2 ** 20, word },
    boots: root[COUNTER_AT] ?? 0,
    marks: marksOn(root),
    dataMarks: marksOn(data),
    instance: /"instance-id":"([^"]*)"/.exec(seed)?.[1],
  }
}

async function readQemu(site: Site): Promise<Pick<Content['now'], 'cpus' | 'memoryMib'>> {
  const [, cpus, kib] = /\0-smp\0(\d+)\0-m\0(\d+)K/.exec(await readFile(`/proc/${await site.pid()}/cmdline`, 'utf8')) ?? []
  return { cpus: Number(cpus), memoryMib: Number(kib) >> 10 }
}

/** A disk may be saved more than once, since each copy of it is. */
async function readSaved({ sites }: Trio): Promise<readonly string[]> {
  const found: string[] = []
  for (const site of sites)
    for (const name of await readdir(`${site.directory}.saved`).catch(() => []))
      found.push(marksOn(await readDisk(site, join(`${site.directory}.saved`, name))).join())
  return found
}

const statusOn = ({ node: { fleet } }: Site): object => ({
  nodes: fleet.nodes().filter(({ isDraining, state }) => state === 'alive' && !isDraining).length,
  machines: [
    ...fleet.workloads().map(({ demand, durable, node, pending, status }) => ({
      node,
      status,
      memoryMib: demand.memoryBytes >> 20,
      copies: durable && `${durable.keepers.length}/${durable.wanted}`,
      pending,
    })),
    ...fleet.off().map(({ node, status }) => ({ node, status })),
  ],
})

function statusOf(model: Model): object {
  const { node, now, replicas, status } = model
  const copies = replicas > 0 ? `${replicas + 1}/${replicas + 1}` : undefined
  return {
    nodes: 3,
    machines: [{ node, status, ...(isOn(model) && { memoryMib: now.memoryMib, copies, pending: pendingOf(model) }) }],
  }
}

/** Keeps the models of which `seen` is true, and fails with the difference to the first if there are none. */
function narrow(models: readonly Model[], seen: unknown, expectedOf: (model: Model) => unknown): [Model, ...Model[]] {
  const [first, ...others] = models.filter((model) => isDeepStrictEqual(seen, expectedOf(model)))
  if (first === undefined) expect(seen).toStrictEqual(expectedOf(models[0] as Model))
  return [first as Model, ...others]
}

/**
 * Waits until the machine is as one of the models says, and has a guest that runs write the mark.
 * @param instances - Each `instance-id` that it has had.
 */
export async function compare(trio: Trio, allowed: readonly Model[], mark: number, instances: Set<unknown>): Promise<Model> {
  const { named, sites } = trio
  const byStatus = (models: readonly Model[]) => narrow(models, sites.map(statusOn), (one) => sites.map(() => statusOf(one)))
  // A node that has just started shows its guest as running until it has read the stop that it is to finish.
  let wasTyped = false
  const model = await eventually(async () => {
    let models = byStatus(allowed)
    const [{ node, now, status }] = models
    const owner = named(node)
    wasTyped ||= status === 'running'
    if (status === 'running') await writeMark(owner, mark)
    const qemu = isOn(models[0]) ? await readQemu(owner) : now
    const content = await readContent(owner, owner.directory, { ...now, ...qemu })
    const { snapshots } = (await owner.node.operations.call('snapshot.list')) as { snapshots: { name: string; problem?: string }[] }
    const saved = await readSaved(trio)
    for (const keeper of owner.node.fleet.off()[0]?.copies?.keepers ?? [])
      expect(await readContent(named(keeper), named(keeper).directory, now), `the copy on ${keeper}, which counts as equal`).toEqual(
        content,
      )
    const { problems } = (await owner.node.operations.call('fleet')) as { problems: { kind: string; message: string }[] }
    // Snapshots that have found no room on the machine's node stay a problem until their next try, which may be minutes away.
    const isUnexpected = ({ kind, message }: (typeof problems)[number]): boolean =>
      kind !== 'snapshot' && !(models[0].mayLackCopies && message.includes('is off, and short of copies'))
    const seen = {
      ...content,
      snapshots: snapshots.map(({ name, problem }) => problem ?? name).sort(),
      saved: new Set(saved),
      problems: status === 'failed' ? problems.length > 0 : problems.filter(isUnexpected),
    }
    try {
      models = narrow(byStatus(models), seen, (one) => ({
        ...contentOf(one),
        now: isOn(one) ? one.now : { ...one.now, cpus: now.cpus, memoryMib: now.memoryMib },
        marks: status === 'running' || (wasTyped && content.marks.includes(mark)) ? [...new Set([...one.marks, mark])] : one.marks,
        instance: one.instance ?? (instances.has(content.instance) ? 'a new one' : content.instance),
        snapshots: Object.keys(one.snapshots).sort(),
        saved: new Set(one.saved.map(String)),
        problems: status === 'failed' || [],
      }))
    } catch (error) {
      await sleep(300)
      throw error
    }
    return { ...models[0], marks: content.marks, instance: content.instance }
  })
  instances.add(model.instance)
  if (model.status !== 'running') return model
  const owner = named(model.node)
  if (model.now.dataMib > 0) await eventually(() => writeMark(owner, DATA_MARKS + mark))
  if (model.replicas > 0) await answer(owner)
  return model.now.dataMib > 0 ? { ...model, dataMarks: [...model.dataMarks, DATA_MARKS + mark] } : model
}
