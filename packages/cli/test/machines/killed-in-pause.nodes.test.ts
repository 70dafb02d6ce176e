import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { LONG, openHome, WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { MachineNode } from './machine-node.ts'
import { watchQemus } from './qemu-watch.ts'

const MEMORY = '16392KiB'
/** On the first of these links the pages go through a pipe, and on the second through the session. */
const MODES = (['datacenter', 'internet'] as const).slice(0, IS_WHOLE ? 2 : 1)
const { problem } = await inspectHost()

test.skipIf(problem !== undefined && process.env['CI'] !== 'true').each(MODES)(
  'a machine is adopted by its node, which was killed in the pause, and never runs twice: %s',
  LONG,
  async (mode) => {
    const home = await openHome()
    using watch = await watchQemus(join(home, 'watch'))
    const definitions = join(home, 'definitions')
    mkdirSync(definitions)
    const args = ['-nodefaults', ...watch.args(MEMORY)]
    writeFileSync(join(definitions, 'guest.json'), JSON.stringify({ memory: MEMORY, accelerator: 'tcg', disks: [{ size: '1MiB' }], args }))
    const a = new MachineNode('a', home, definitions)
    const b = new MachineNode('b', home, definitions)
    onTestFinished(async () => {
      await Promise.all([a.close(), b.close()])
      for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    })
    await Promise.all([a.listen(), b.listen()])
    await Promise.all([a.start(b, { mode }), b.start(a, { mode })])
    b.on('arrived', () => void b.call('compared').catch(() => undefined))
    await a.call('run')
    const qemus = processesIn(home)
    expect(qemus).toHaveLength(1)

    await expect(a.call('migrate', { to: 'b', inPause: 'die' })).rejects.toThrow('has died')
    await expect.poll(() => watch.running, WAIT).toBe(0)
    await a.start(b, { mode })
    const situation = async (): Promise<object> => ({
      states: await Promise.all([a.call('state'), b.call('state')]),
      qemus: processesIn(home),
      running: watch.running,
    })
    await expect.poll(situation, WAIT).toEqual({ states: ['running', undefined], qemus, running: 1 })
    expect(watch.mostAtOnce()).toBe(1)
  },
)
