// A spec releases versions of an image to a real guest. It boots ten times, so it runs only in the long form.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const WAIT = { timeout: 400_000, interval: 500 }
const server = (version: string): string => `trap 'exit 0' TERM
echo "${version}$WORD" >>/data/runs; sync
[ ${version} != bad ] && [ "$WORD" != -bad ] || exit 3
httpd -p 80 -h /data
while :; do sleep 0.2; done`

test.runIf(canBoot && IS_WHOLE)(
  'a durable image keeps its volume through good and bad releases, and the loss of a host',
  { timeout: 2_400_000 },
  async () => {
    const home = await openHome()
    onTestFinished(() => {
      for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
    })
    const machines = join(home, 'definitions')
    mkdirSync(machines)
    for (const version of ['one', 'two', 'bad']) writeScriptImage(join(home, version), server(version))
    const port = await reservePort()
    const ports = [await reservePort(), await reservePort(), await reservePort()]
    const open = (id: string, at: number, ...flags: readonly string[]) =>
      startIn(
        home,
        'node',
        '--node-id',
        id,
        '--group',
        'a,b,c',
        '--listen',
        `127.0.0.1:${ports[at]}`,
        '--join',
        `127.0.0.1:${ports[(at + 1) % 3]}`,
        ...flags,
      )
    const [a, b, c] = await Promise.all([open('a', 0, '--machines', machines), open('b', 1, '--machines', machines), open('c', 2)])
    await expect.poll(async () => (await a.dwcp('fleet', '--check')).status, WAIT).toBe(0)
    const apply = (image: string, keys: object = {}, ...flags: readonly string[]) => {
      const options = { ports: [`${port}:80`], volumes: ['data:/data:64MiB'], disk: '256MiB', durable: true, health: { port: 80 } }
      writeFileSync(join(home, 'app.json'), JSON.stringify({ kind: 'workload', name: 'app', image, ...options, ...keys }))
      return a.dwcp('apply', join(home, 'app.json'), ...flags)
    }
    const WAITING = ['--wait', '--timeout', '10min']
    const runs = (): Promise<string> =>
      fetch(`http://127.0.0.1:${port}/runs`, { signal: AbortSignal.timeout(5000) }).then(
        async (answer) => (await answer.text()).trim().replaceAll('\n', ' '),
        String,
      )
    const seen = async (): Promise<{ node: 'a' | 'b'; epoch: number }> => JSON.parse((await c.dwcp('fleet', '--json')).stdout).workloads[0]

    expect(await apply('one', {}, ...WAITING)).toMatchObject({ status: 0 })
    expect(await runs()).toBe('one')
    expect(await apply('two', { env: { WORD: '-x' } }, ...WAITING)).toMatchObject({ status: 0 })
    expect(await runs()).toBe('one two-x')
    expect(await seen()).toMatchObject({ epoch: 1, status: 'running' })
    expect((await a.dwcp('upgrade', 'app', '--image', join(home, 'one'))).stderr).toContain('change its spec')
    expect((await a.dwcp('start', '--image', join(home, 'one'), '--id', 'app')).stderr).toContain('change its spec')

    const refused = await apply('two', { env: { WORD: '-x' }, allow: ['example.test:443'] }, ...WAITING)
    expect(refused).toMatchObject({ status: 1, stderr: expect.stringContaining('--allow-fetch lacks') })
    expect(await seen()).toMatchObject({ epoch: 1, status: 'running' })

    // The guest takes this one back by itself.
    expect(await apply('bad', {}, ...WAITING)).toMatchObject({ status: 1, stderr: expect.stringContaining('status 3') })
    await expect.poll(runs, WAIT).toBe('one two-x bad two-x')

    // Other options make the machine stop, and the loop takes them back together with the setting.
    const worse = await apply('two', { env: { WORD: '-bad' }, memory: '192MiB' }, ...WAITING)
    expect(worse).toMatchObject({ status: 1, stderr: expect.stringContaining('rolled back') })
    await expect.poll(runs, WAIT).toBe('one two-x bad two-x two-bad two-x')
    expect(await seen()).toMatchObject({ demand: { memoryBytes: 256 << 20 } })

    await expect.poll(seen, WAIT).toMatchObject({ status: 'running' })
    const { node: owner } = await seen()
    await { a, b }[owner].stop('SIGKILL')
    for (const pid of processesIn(join(home, 'dwcp', owner))) process.kill(pid, 'SIGKILL')
    await expect.poll(runs, WAIT).toBe('one two-x bad two-x two-bad two-x two-x')
    expect(await c.dwcp('rollback', 'app', '--to', '1')).toMatchObject({ status: 0 })
    await expect.poll(runs, WAIT).toBe('one two-x bad two-x two-bad two-x two-x one')
  },
)
