// The command's nodes on the hosts of the LAN lab.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { type LanHost, type LanLab, openLan } from '@dwcp/sim/lan'
import { expect, onTestFinished } from 'vitest'
import { run } from '../command-line.ts'
import { openHome, WAIT } from '../durable-nodes.ts'

export const MAIN: string = join(import.meta.dirname, '../../dist/main.js')

interface LanNodes {
  readonly home: string
  readonly machines: string
  readonly lan: LanLab
  /** Starts the node of a host, and first ends the one that is there. */
  start(host: LanHost, ...flags: readonly string[]): Promise<void>
  /** Types a command for that node. It rejects with all that the command has printed if that fails. */
  on(host: LanHost, line: string): Promise<string>
}

export async function openLanNodes(): Promise<LanNodes> {
  const home = await openHome()
  const machines = join(home, 'definitions')
  mkdirSync(machines)
  const lan = await openLan(home)
  onTestFinished(() => lan[Symbol.asyncDispose]())
  const ends = new Map<LanHost, () => Promise<unknown>>()
  return {
    home,
    machines,
    lan,
    async start(host, ...flags) {
      await ends.get(host)?.()
      const place = [
        '--plaintext',
        'trusted-network',
        '--node-id',
        host,
        '--dir',
        join(home, host),
        '--listen',
        `${lan.addressOf(host)}:7400`,
      ]
      const peers = host === 'a' ? [] : ['--join', `${lan.addressOf('a')}:7400`]
      const [program = '', ...words] = lan.command(host, [
        process.execPath,
        MAIN,
        'node',
        '--machines',
        machines,
        ...place,
        ...peers,
        ...flags,
      ])
      const child = spawn(program, words, { env: { ...process.env, XDG_STATE_HOME: home }, stdio: ['ignore', 'pipe', 'inherit'] })
      const exited = once(child, 'exit')
      ends.set(host, () => (child.kill('SIGKILL'), exited))
      let printed = ''
      child.stdout.on('data', (text) => (printed += text))
      await expect.poll(() => printed, WAIT).toContain('state in')
    },
    async on(host, line) {
      const { status, stderr, stdout } = await run(...line.split(' '), '--dir', join(home, host))
      if (status !== 0) throw new Error(stderr + stdout)
      return stdout
    },
  }
}
