// How long a workload does not answer when it changes its process.
import { randomBytes, randomInt } from 'node:crypto'
import { closeSync, fdatasyncSync, openSync, rmSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { quantileOf } from '../../harness/statistics.js'
import type { Case, DataNote } from '../../harness/suite.js'
import { alone, besidePlain, lower, opened } from './cases.js'
import type { Pause } from './node-process.js'
import { GROUP, LONE, type Memory, Nodes } from './nodes.js'
import { ownCounter } from './oracle.js'

const memoryOf = (mebibytes: number): Memory => ({ pages: 256 * mebibytes, changingPages: 64 * mebibytes, pagesPerSecond: 5_120, seed: 1 })
const noteOf = ({ pages, seed }: Memory): DataNote => ({ kind: 'random pages, rewritten at 20 MiB/s', bytes: pages * 4096, seed })

const restart: Case = {
  name: 'restart',
  metrics: [lower('first answer', 'ms')],
  warmups: 0,
  async open(context) {
    context.note('restart: from the start of the process after kill -9; the files are in the page cache')
    const memory = memoryOf(context.short ? 4 : 256)
    const nodes = await Nodes.open(LONE)
    const check = await nodes.simulate('memory', true, memory)
    const contenders = alone(async () => {
      await sleep(context.short ? 0 : 2_000)
      await check()
      await nodes.kill('a')
      const beganMs = performance.now()
      await Promise.all([nodes.start('a'), check()])
      return { 'first answer': performance.now() - beganMs }
    })
    return opened(noteOf(memory), contenders, nodes)
  },
}

const takeOver = (after: string, strike: (nodes: Nodes) => unknown, hasWires = false): Case => ({
  name: `take-over after ${after}`,
  metrics: [lower('longest silence', 'ms')],
  warmups: 0,
  async open() {
    const contenders = alone(async () => {
      await using nodes = await Nodes.open(GROUP, hasWires)
      await nodes.run('kv', 'store', true)
      // Behind wires, the owner knows only those addresses of the others that are about to be cut.
      const raise = ownCounter(await nodes.client(hasWires ? GROUP : ['a']), 'store', 'key')
      for (let count = 0; count < 100; count++) await raise()
      const beganMs = performance.now()
      await strike(nodes)
      if ((await raise()).node === 'a') throw new Error('the former owner has answered')
      return { 'longest silence': performance.now() - beganMs }
    })
    return opened({ kind: 'the program kv with one counter', bytes: 0 }, contenders)
  },
})

/** The median time that it takes to overwrite so many random ones of the changing pages in a synced file, and to sync them. */
function roundSyncMs(directory: string, { changingPages }: Memory, pages: number): number {
  const path = join(directory, 'round')
  const file = openSync(path, 'w')
  const bytes = randomBytes(4096)
  for (let page = 0; page < changingPages; page++) writeSync(file, bytes)
  fdatasyncSync(file)
  const times = Array.from({ length: 9 }, () => {
    const beganMs = performance.now()
    for (let count = 0; count < pages; count++) writeSync(file, bytes, 0, bytes.length, randomInt(changingPages) * bytes.length)
    fdatasyncSync(file)
    return performance.now() - beganMs
  })
  closeSync(file)
  rmSync(path)
  return quantileOf(times, 0.5)
}

const migration = (name: string, names: readonly string[]): Case => ({
  name,
  metrics: [lower('pause', 'ms'), lower('last round', 'pages'), lower('sync of the last round', 'ms')],
  runs: 11,
  async open({ short }) {
    const memory = memoryOf(short ? 4 : 64)
    const nodes = await Nodes.open(names)
    let count = 0
    const contenders = besidePlain(async (isDurable) => {
      const id = `memory-${count++}`
      const check = await nodes.simulate(id, isDurable, memory)
      const [, to = 'b'] = isDurable ? await nodes.keepers(id) : []
      const { pausedMs, pages } = await nodes.ask<Pause>('a', 'migrate', { id, to })
      await check()
      await nodes.ask(to, 'end', id)
      const measured = { pause: pausedMs, 'last round': pages }
      return isDurable ? { ...measured, 'sync of the last round': roundSyncMs(nodes.root, memory, pages) } : measured
    })
    return opened(noteOf(memory), contenders, nodes)
  },
})

export const outageCases: readonly Case[] = [
  restart,
  takeOver('kill -9', (nodes) => nodes.kill('a')),
  takeOver('SIGSTOP', (nodes) => nodes.freeze('a')),
  takeOver('a cut link', (nodes) => nodes.cutWires(), true),
  migration('live migration', ['a', 'b']),
  migration('live migration to a keeper', GROUP),
]
