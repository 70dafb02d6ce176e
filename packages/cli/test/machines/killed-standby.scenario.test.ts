import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { MigrationReport } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { MachineNode } from './machine-node.ts'
import { watchQemus } from './qemu-watch.ts'

const MEMORY = '16392KiB'
const { problem } = await inspectHost()

test.skipIf(problem !== undefined && process.env['CI'] !== 'true').each(['source', 'target'] as const)(
  'a machine runs once and goes on when the %s is killed beside its standby, at the order, or in the pause',
  { timeout: 300_000 },
  async (role) => {
    const home = await openHome()
    using watch = await watchQemus(join(home, 'watch'))
    const definitions = join(home, 'definitions')
    mkdirSync(definitions)
    const args = ['-nodefaults', ...watch.args(MEMORY)]
    writeFileSync(join(definitions, 'guest.json'), JSON.stringify({ memory: MEMORY, accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
    const a = new MachineNode('a', home, definitions)
    const b = new MachineNode('b', home, definitions)
    const victim = role === 'source' ? a : b
    onTestFinished(async () => {
      await Promise.all([a.close(), b.close()])
      for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    })
    await Promise.all([a.listen(), b.listen()])
    await Promise.all([a.start(b), b.start(a)])
    await a.call('run')
    const qemus = processesIn(home)
    const situation = async (): Promise<object> => ({
      states: await Promise.all([a.call('state'), b.call('state')]),
      qemus: processesIn(home),
      running: watch.running,
    })
    const order = (): Promise<MigrationReport> => a.call('migrate', { to: 'b' })
    let ordered: Promise<unknown> | undefined
    // The target holds the whole state back until it is told to go on, so the kill always comes before the transfer. A source that has
    // offered the machine learns that only when the target is back.
    const killAt = (node: MachineNode, event: string) => () => {
      ordered = order().catch(() => undefined)
      return new Promise((resolve) => node.once(event, () => resolve(victim.kill())))
    }

    for (const fault of [() => victim.kill(), killAt(a, 'progress'), killAt(b, 'arrived')]) {
      await a.call('prepare', { to: 'b' })
      expect(processesIn(home)).toHaveLength(2)
      await fault()
      await victim.start(victim === a ? b : a)
      await ordered
      const letGo = async (): Promise<object> => b.call('compared').then(situation)
      await expect.poll(letGo, { ...WAIT, timeout: 60_000 }).toEqual({ states: ['running', undefined], qemus, running: 1 })
    }
    b.on('arrived', () => void b.call('compared'))
    await a.call('prepare', { to: 'b' })
    expect((await order()).prepared).toBeDefined()
    expect(watch.mostAtOnce()).toBe(1)
  },
)
