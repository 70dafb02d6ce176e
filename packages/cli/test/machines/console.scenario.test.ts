// The commands for a running machine, with a guest whose firmware echoes its serial port.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost } from '@dwcp/core/machines'
import { expect, onTestFinished, test } from 'vitest'
import { lastObject } from '../command-line.ts'
import { openHome, startIn, WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { echoFirmware } from './echo-firmware.ts'

const { problem } = await inspectHost()
const MAIN = join(import.meta.dirname, '..', '..', 'dist', 'main.js')

test.skipIf(problem !== undefined)(
  'a console follows a move, keeps its history, and works from any node',
  { timeout: 600_000 },
  async () => {
    const home = await openHome()
    onTestFinished(() => processesIn(home).forEach((pid) => process.kill(pid, 'SIGKILL')))
    const machines = join(home, 'machines')
    mkdirSync(machines)
    writeFileSync(join(machines, 'rom'), echoFirmware())
    const define = (name: string, ...more: readonly string[]): void => {
      const args = ['-nodefaults', '-bios', 'rom', '-name', home, ...more]
      writeFileSync(
        join(machines, `${name}.json`),
        JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks: [{ size: '1MiB' }], args }),
      )
    }
    define('db')
    define('own', '-serial', 'null')
    const node = (id: string, ...words: readonly string[]) =>
      startIn(home, 'node', '--node-id', id, '--listen', '127.0.0.1:0', '--machines', machines, ...words)
    const a = await node('a')
    const b = await node('b', '--join', a.address)
    await b.prints('node a is in the fleet')
    const attach = (command: string, ...words: readonly string[]) => {
      const child = spawn(command, words, { env: { ...process.env, XDG_STATE_HOME: home } })
      onTestFinished(() => void child.kill('SIGKILL'))
      let text = ''
      child.stdout.setEncoding('utf8').on('data', (more) => (text += more))
      return { keys: child.stdin, text: () => text, closed: once(child, 'close') }
    }
    const dwcp = [process.execPath, MAIN] as const

    expect((await a.dwcp('console', 'db', '--history')).stderr).toContain('ERR_CORE_UNKNOWN_WORKLOAD')
    expect((await a.dwcp('start', '--machine', 'db')).stdout).toBe('db runs on a\n')
    const piped = attach(...dwcp, 'console', 'db')
    piped.keys.write('one é\n')
    await expect.poll(piped.text, WAIT).toBe('one é\n')
    expect(await a.dwcp('migrate', 'db', '--to', 'b', '--exceed-downtime')).toMatchObject({ status: 0 })
    piped.keys.write('two\n')
    await expect.poll(piped.text, WAIT).toBe('one é\ntwo\n')
    const history = async (): Promise<string> => {
      const reader = attach(...dwcp, 'console', 'db', '--history')
      await reader.closed
      return reader.text()
    }
    expect(await history()).toBe('one é\ntwo\n')

    expect((await a.dwcp('pause', 'db')).stdout).toContain('db is paused')
    expect((await b.dwcp('ps', '--check')).stdout).toMatch(/db +paused/)
    await expect.poll(async () => (await a.dwcp('fleet')).stdout, WAIT).toMatch(/db +b .*paused/)
    await b.prints('is paused here')
    // The node that it comes back to has an older history.
    expect((await b.dwcp('migrate', 'db', '--to', 'a', '--exceed-downtime')).stdout).toContain('db is paused on a')
    expect(await history()).toBe('one é\ntwo\n')
    expect((await a.dwcp('resume', 'db')).stdout).toContain('db runs')
    expect((await a.dwcp('grow-disk', 'db', '2MiB')).stdout).toContain('disk 0 of db has 2 MiB now')
    expect(lastObject(await a.dwcp('reboot', 'db', '--force', '--json'))).toEqual({ workload: 'db', condition: 'running', isClean: false })

    // No node has to be named for a machine that is off.
    await a.dwcp('end', 'db')
    const started = attach(...dwcp, 'start', '--machine', 'db')
    await started.closed
    expect(started.text()).toContain('db runs on a')

    await a.dwcp('start', '--machine', 'own')
    expect((await b.dwcp('console', 'own', '--history')).stderr).toContain('lead the console elsewhere')
    expect(await a.dwcp('migrate', 'own', '--to', 'b', '--exceed-downtime')).toMatchObject({ status: 0 })
  },
)
