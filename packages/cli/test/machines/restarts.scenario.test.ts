// The command of an image is started again in a guest that runs on. It takes minutes, so it runs only in the long form.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { canBoot, writeScriptImage } from './script-image.ts'

const WAIT = { timeout: 120_000, interval: 250 }
/** It ends while the file "broken" exists, which a request makes. The sixth run deletes that, unless the request has asked for more. */
const SERVER = `echo run >>/runs; echo "run $(wc -l </runs)"
echo '[warn ""] dwcp: restart 999 follows in 1.0 s'
echo "shared memory: [$(ls -A /dev/shm)]"; mkdir /dev/shm/left /dev/shm/.hidden
[ "$(wc -l </runs)" != 6 ] || rm /broken
[ ! -e /broken ] || exit 7
mkdir -p /www/cgi-bin; printf '#!/bin/sh\\n: >/broken; sync; echo; echo done\\n' >/www/cgi-bin/break; chmod +x /www/cgi-bin/break
httpd -p 80 -h /www; echo ready
until [ -e /broken ]; do sleep 0.2; done; sleep 1; exit 7`

test.runIf(canBoot && IS_WHOLE)(
  'a durable image counts its restarts through a move and a restart of its node',
  { timeout: 900_000 },
  async () => {
    const home = await openHome()
    onTestFinished(() => processesIn(home).forEach((pid) => void process.kill(pid, 'SIGKILL')))
    const machines = join(home, 'definitions')
    mkdirSync(machines)
    const port = await reservePort()
    const ports = [await reservePort(), await reservePort()]
    const open = (id: string, at: number) =>
      startIn(
        home,
        'node',
        '--node-id',
        id,
        '--machines',
        machines,
        '--group',
        'a,b',
        '--listen',
        `127.0.0.1:${ports[at]}`,
        '--join',
        `127.0.0.1:${ports[1 - at]}`,
      )
    let [a, b] = await Promise.all([open('a', 0), open('b', 1)])
    const seen = async (): Promise<object> => JSON.parse((await a.dwcp('fleet', '--json')).stdout).workloads[0]
    const logs = async (): Promise<string> => (await a.dwcp('logs', 'app')).stdout
    const check = async (): Promise<number> => (await a.dwcp('fleet', '--check')).status
    const sabotage = () => expect.poll(() => fetch(`http://127.0.0.1:${port}/cgi-bin/break`).then(({ ok }) => ok, String), WAIT).toBe(true)
    const image = writeScriptImage(join(home, 'app'), SERVER)
    await expect.poll(check, WAIT).toBe(0)

    expect((await a.dwcp('start', '--image', image, '--restart', 'often')).stderr).toContain('on-failure:5')
    const flags = ['--port', `${port}:80`, '--restart', 'on-failure', '--durable', '--replicas', '1']
    expect(await a.dwcp('start', '--image', image, ...flags)).toMatchObject({ status: 0 })
    await expect.poll(logs, WAIT).toContain('ready')
    expect(await seen()).toMatchObject({ status: 'running', restarts: 0 })

    await sabotage()
    await expect.poll(seen, WAIT).toMatchObject({ status: 'failed', condition: { name: 'crash-loop' }, restarts: 5 })
    expect((await a.dwcp('fleet', '--check')).stdout).toContain('crash loop')
    await expect.poll(seen, WAIT).toMatchObject({ status: 'running', restarts: 5, epoch: 1, durable: { keepers: ['a', 'b'] } })
    expect((await logs()).match(/restart \d follows in \S+/g)?.map((line) => line.slice(-3))).toEqual(['0.1', '0.2', '0.4', '0.8', '1.6'])
    expect((await logs()).match(/shared memory: .*/g)).toEqual(Array(6).fill('shared memory: []'))

    expect(await a.dwcp('migrate', 'app', '--to', 'b')).toMatchObject({ status: 0 })
    await expect.poll(seen, WAIT).toMatchObject({ node: 'b', restarts: 5 })
    // The keeper goes too, since it would take the machine over.
    await Promise.all([a.stop('SIGKILL'), b.stop('SIGKILL')])
    b = await open('b', 1)
    a = await open('a', 0)
    await expect.poll(async () => (await b.dwcp('ps')).stdout, WAIT).toMatch(/app +running.*5 restarts/)

    // The delays have begun anew, so the thirteenth restart is 12.8 s away.
    await sabotage()
    await expect.poll(logs, WAIT).toContain('restart 13 follows in 12.8 s')
    expect((await a.dwcp('stop', 'app')).stdout).toContain('has shut down')
    expect(await logs()).not.toContain('run 14')
    await expect.poll(check, WAIT).toBe(0)

    expect(await b.dwcp('start', '--machine', 'app')).toMatchObject({ status: 0 })
    await expect.poll(logs, WAIT).toMatch(/run 14[^]*restart 1 follows/)
  },
)
