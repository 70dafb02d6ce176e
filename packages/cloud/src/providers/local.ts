import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { checkArray, checkString, system } from '@dwcp/base'
import type { MachineProvider } from '@dwcp/interface'
import { readUserData } from './cloud-init.js'
import { type ProviderOptions, tagOf } from './tags.js'

/** The options of {@link localProvider}. */
export interface LocalOptions extends Pick<ProviderOptions, 'cluster'> {
  /** Each machine gets a folder in it, with its data and its `log`. */
  readonly directory: string
  /** The words that start `dwcp`. */
  readonly command: readonly string[]
}

const POLL_MS = 50
const END_MS = 10_000

const quoted = (words: readonly string[]): string => words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ')

/**
 * Starts a process of `dwcp node` on this host for each machine, as its cloud-init data says. Like a real machine it outlives the process
 * that has ordered it. It ends when its folder is deleted.
 */
export function localProvider(options: LocalOptions): MachineProvider {
  const power = `${tagOf(options)}.on`
  checkString('directory', options.directory)
  checkArray('command', options.command)
  if (!system().hasSignals) throw new RangeError(`the local provider needs a Unix shell, which ${system().name} lacks: use it on Linux`)
  const { command } = options
  const directory = resolve(options.directory)
  const isOn = (name: string): boolean => existsSync(join(directory, name, power))
  return {
    async list(signal) {
      signal.throwIfAborted()
      return (existsSync(directory) ? readdirSync(directory) : []).filter(isOn).map((name) => ({ id: name, name }))
    },
    async create({ name, userData }, signal) {
      signal.throwIfAborted()
      if (isOn(name)) return { id: name, name }
      const boot = readUserData(userData)
      const { address, token } = boot
      const security = boot.node.flatMap((word, at) => (word === '--post-quantum' ? boot.node.slice(at, at + 2) : []))
      const home = join(directory, name)
      const joins = quoted([...command, 'trust', 'join', '-', address, '--node-id', boot.name, ...security, '--identity', 'identity'])
      const own = ['--identity', 'identity', '--dir', home, '--drain-timeout', '0s', '--listen', address.replace(/\d+$/, '0')]
      const runs = quoted([...command, 'node', '--join', address, ...boot.node, ...own])
      // The shell ends its own group of processes, so no process id is stored that another program may have later.
      const script = `(${joins} <token && exec ${runs}) >log 2>&1 &
        trap '' TERM; while [ -e ${power} ]; do sleep 0.2; done; kill 0; wait; rm -rf ${quoted([home])}`
      mkdirSync(home, { recursive: true, mode: 0o700 })
      writeFileSync(join(home, 'token'), token, { mode: 0o600 })
      writeFileSync(join(home, power), '')
      const shell = spawn('sh', ['-c', script], { cwd: home, detached: true, stdio: 'ignore' })
      shell.unref()
      await once(shell, 'spawn')
      return { id: name, name }
    },
    async destroy(id, signal) {
      signal.throwIfAborted()
      if (!isOn(id)) return
      const home = join(directory, id)
      await rm(join(home, power))
      // After a restart of this host there is no shell that would delete the folder.
      for (let waitedMs = 0; waitedMs < END_MS && existsSync(home); waitedMs += POLL_MS) await delay(POLL_MS, undefined, { signal })
      await rm(home, { recursive: true, force: true })
    },
  }
}
