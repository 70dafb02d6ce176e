import { mkdtemp, readdir, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { simulation } from '@dwcp/core/samples'
import { runProgram } from '../harness/program.js'
import type { Case, Contender, Measurement, Suite } from '../harness/suite.js'
import { Cluster, WORKLOAD } from './backup/cluster.js'
import { machineCases } from './backup/machine-case.js'
import { type Memory, until } from './durable/nodes.js'

const PAGE_BYTES = 4096
const SEED = 40

export const suite: Suite = {
  name: 'backup',
  purpose:
    'Backups of a durable workload and of a machine, with random data: what a later one adds, how long a client waits, and how long a restore takes.',
  tools: ['restic'],
  cases: async (context) => [secondBackup(), longestWait(), restore(), ...(await machineCases(context))],
}

async function openCase(
  members: readonly string[],
  memory: Memory,
  contenders: (cluster: Cluster, root: string) => Promise<readonly Contender[]>,
): ReturnType<Case['open']> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-bench-backup-'))
  const cluster = new Cluster()
  const dispose = (): Promise<void> => cluster[Symbol.asyncDispose]().then(() => rm(root, { recursive: true, force: true }))
  try {
    await (await cluster.start(root, members)).fill(memory)
    const data = { kind: 'a memory of random pages', bytes: memory.pages * PAGE_BYTES, seed: SEED }
    return { data, contenders: await contenders(cluster, root), [Symbol.asyncDispose]: dispose }
  } catch (error) {
    await dispose()
    throw error
  }
}

function memoryOf(mebibytes: number, pagesPerSecond = 0): Memory {
  return { pages: mebibytes * 256, changingPages: mebibytes * 256, pagesPerSecond, seed: SEED }
}

async function bytesIn(directory: string): Promise<number> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  const sizes = entries.filter((entry) => entry.isFile()).map(async ({ name, parentPath }) => (await stat(join(parentPath, name))).size)
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0)
}

function secondBackup(): Case {
  return {
    name: 'second backup of 128 MiB, 1 % changed',
    metrics: [
      { name: 'added', unit: 'B', better: 'lower', exact: false },
      { name: 'pages changed', unit: 'pages', better: 'higher', exact: false },
    ],
    warmups: 0,
    open(context) {
      const memory = memoryOf(context.short ? 4 : 128)
      context.note(
        "The changed pages are spread over the whole memory. restic alone gets the file with the memory, as it lies on the node's disk.",
      )
      return openCase(['a'], memory, async (cluster, root) => {
        const change = async (): Promise<number> => {
          const { written: before } = await cluster.ask(simulation.rate(memory.pages / 100))
          await until(
            '1 % has changed',
            async () => (await cluster.ask(simulation.status())).written - before >= memory.pages / 100 || undefined,
          )
          await cluster.ask(simulation.rate(0))
          return (await cluster.ask(simulation.status())).written - before
        }
        const contender = (name: string, backUp: (place: string, isFirst: boolean) => Promise<unknown>): Contender => ({
          name,
          ours: name === 'dwcp',
          async run() {
            const place = join(root, 'place')
            await rm(place, { recursive: true, force: true })
            await backUp(place, true)
            const before = await bytesIn(place)
            const changed = await change()
            await backUp(place, false)
            const added = (await bytesIn(place)) - before
            if (name === 'dwcp') await cluster.call('backup.drill', { from: place })
            return { added, 'pages changed': changed }
          },
        })
        const restic = async (place: string, isFirst: boolean): Promise<void> => {
          const env = { ...process.env, RESTIC_PASSWORD: 'benchmark', RESTIC_REPOSITORY: place }
          // Each backup of ours takes a checkpoint, and the second one brings the changed pages into the node's image.
          for (const _ of [1, 2]) await cluster.call('backup.run', { to: join(root, 'unused'), keep: 1 })
          if (isFirst) await runProgram('restic', ['init', '--no-cache'], { env })
          const images = (await readdir(join(root, 'a', 'durable'))).filter((name) => name.endsWith('.image'))
          await runProgram('restic', ['backup', '--no-cache', ...images], { env, folder: join(root, 'a', 'durable') })
        }
        return [contender('dwcp', (to) => cluster.call('backup.run', { to })), contender('restic', restic)]
      })
    },
  }
}

function longestWait(): Case {
  return {
    name: 'a client during a backup of 128 MiB',
    metrics: [{ name: 'longest wait', unit: 'ms', better: 'lower', exact: false }],
    runs: 5,
    async open(context) {
      const memory = memoryOf(context.short ? 4 : 128, 1000)
      const members = ['a', 'b', 'c']
      context.note(
        'The workload changes 1,000 pages a second and has a replica. One client asks it without a pause. The member that has no copy writes the backup, or gets the move. Each contender has a cluster of its own, since the first checkpoint after a move is copied whole.',
      )
      const open = (name: string, order: (other: string, root: string) => Parameters<Cluster['call']>): ReturnType<Case['open']> =>
        openCase(members, memory, async (cluster, root) => {
          const run = async (): Promise<Measurement> => {
            const keepers = await until('it has both copies', async () => {
              const { workloads } = await cluster.call<{ workloads: { durable?: { keepers: string[] } }[] }>('fleet', {})
              return workloads.length === 1 && workloads[0]?.durable?.keepers.length === 2 ? workloads[0].durable.keepers : undefined
            })
            const state = { isOver: false, longestMs: 0 }
            const ask = async (): Promise<void> => {
              while (!state.isOver) {
                const startMs = performance.now()
                await cluster.ask(simulation.status())
                state.longestMs = Math.max(state.longestMs, performance.now() - startMs)
              }
            }
            const work = cluster.call(...order(members.find((id) => !keepers.includes(id)) ?? '', root))
            await Promise.all([ask(), work.finally(() => (state.isOver = true))])
            await cluster.check(memory)
            return { 'longest wait': state.longestMs }
          }
          return [{ name, ours: name === 'backup', run }]
        })
      const backups = await open('backup', (other, root) => ['backup.run', { to: join(root, 'place'), keep: 1 }, other])
      const moves = await open('move', (to) => ['fleet-migrate', { workload: WORKLOAD, to, exceedDowntime: true }]).catch(
        async (error: unknown) => {
          await backups[Symbol.asyncDispose]()
          throw error
        },
      )
      return {
        ...backups,
        contenders: [...backups.contenders, ...moves.contenders],
        [Symbol.asyncDispose]: async () => void (await Promise.all([backups, moves].map((one) => one[Symbol.asyncDispose]()))),
      }
    },
  }
}

function restore(): Case {
  return {
    name: 'restore of 1 GiB',
    metrics: [{ name: 'time', unit: 'ms', better: 'lower', exact: false }],
    warmups: 0,
    open(context) {
      const memory = memoryOf(context.short ? 4 : 1024)
      context.note(
        'A restore ends with the first answer of the workload in an empty cluster. The copy ends when its files are on the disk, as those of a restore are.',
      )
      return openCase(['a'], memory, async (old, root) => {
        const from = join(root, 'place')
        const target = join(root, 'target')
        await old.call('backup.run', { to: from })
        await old[Symbol.asyncDispose]()
        await rm(join(root, 'a'), { recursive: true })
        const clear = (): Promise<unknown> =>
          rm(target, { recursive: true, force: true }).then(() => runProgram('sync', ['--file-system', root]))
        const ours = async (): Promise<Measurement> => {
          await clear()
          await using fresh = new Cluster()
          await fresh.start(target, ['x'])
          const startMs = performance.now()
          await fresh.call('backup.restore', { from, isConfirmed: true })
          await fresh.ask(simulation.status())
          const time = performance.now() - startMs
          await fresh.check(memory)
          return { time }
        }
        const copy = async (): Promise<Measurement> => {
          await clear()
          const startMs = performance.now()
          await runProgram('cp', ['-R', '--reflink=never', from, target])
          await runProgram('sync', ['--file-system', target])
          const time = performance.now() - startMs
          if ((await bytesIn(target)) !== (await bytesIn(from))) throw new Error('the copy has another length')
          return { time }
        }
        return [
          { name: 'dwcp', ours: true, run: ours },
          { name: 'cp', ours: false, run: copy },
        ]
      })
    },
  }
}
