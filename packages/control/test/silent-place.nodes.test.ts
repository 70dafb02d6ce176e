import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { loadWorkload } from '@dwcp/core/samples'
import { ManualClock } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Members } from './members.ts'

const HAS_RESTIC = spawnSync('restic', ['version']).status === 0

test.runIf(HAS_RESTIC)('a store that never answers holds up no other place, and is a problem', { timeout: 120_000 }, async () => {
  const server = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  vi.stubEnv('RESTIC_PASSWORD', 'made-up')
  onTestFinished(() => void (server.close(), vi.unstubAllEnvs()))
  const silent = `restic:rest:http://127.0.0.1:${(server.address() as AddressInfo).port}/backups`
  // The clock keeps pace with the real one, until the test lets the long wait pass at once.
  const clock = new ManualClock(Date.now())
  const ticking = setInterval(() => clock.pass(20), 20)
  onTestFinished(() => clearInterval(ticking))
  const members = new Members('a')
  const { control, node } = await members.start('a', {}, { clock })
  const problems = (): unknown => node.fleet.reportedProblems?.().flatMap(({ kind, message }) => (kind === 'backup' ? [message] : []))
  await node.run(await loadWorkload('kv'), { id: 'kv', durable: true })
  await Promise.all([once(server, 'connection'), control.apply([{ kind: 'backup', name: 'offsite', node: 'a', to: silent, every: '1h' }])])
  const events: unknown[] = []
  const cancel = new AbortController()
  const queued = node.operations.call('backup.drill', { from: silent }, { signal: cancel.signal, onEvent: (event) => events.push(event) })

  const local = join(members.home, 'local')
  await control.apply([{ kind: 'backup', name: 'local', node: 'a', to: local, every: '1h' }], { wait: true })
  expect(await node.operations.call('backup.restore-in-place', { from: local, workload: 'kv' })).toMatchObject({ workloads: ['kv'] })
  await clock.advance(30_000)
  await eventually(() =>
    expect(events).toEqual([{ event: 'waiting', part: `waiting for the backup schedule offsite, which uses ${silent}` }]),
  )
  await eventually(() => expect(problems()).toEqual([`the backup schedule offsite waits for ${silent} (restic init)`]))
  cancel.abort(new Error('enough'))
  await expect(queued).rejects.toThrow('enough')
  await control.delete('offsite', { kind: 'backup' })
  await eventually(() => expect(problems()).toEqual([]))
})
