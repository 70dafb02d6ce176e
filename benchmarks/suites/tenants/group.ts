import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { connectClient, type DwcpClient, type FleetMember } from '@dwcp/core'
import { removeAtExit } from '../../harness/cleanup.js'
import { until } from '../durable/nodes.js'
import { quietPort } from '../durable/wires.js'

const MAIN = fileURLToPath(new URL('main.js', import.meta.resolve('@dwcp/cli')))
/** Extra certificates are parsed at each start of a process, and nothing here needs them. */
const { NODE_EXTRA_CA_CERTS: _, ...env } = process.env

/** A group of `dwcp node` processes. Commands and the client go to the last of them. */
export class Group implements AsyncDisposable {
  readonly root: string = mkdtempSync(join(tmpdir(), 'dwcp-bench-tenants-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #atExit = removeAtExit({ removeNow: () => this.#removeNow() })
  #client: DwcpClient | undefined
  #asked = ''

  static async open(names: readonly string[], capacity: string, flags: readonly string[]): Promise<Group> {
    const group = new Group()
    const addresses = new Map<string, string>()
    for (const name of names) addresses.set(name, `127.0.0.1:${await quietPort()}`)
    for (const [name, address] of addresses) {
      const peers = [...addresses].flatMap(([peer, at]) => (peer === name ? [] : ['--peer', `${peer}=${at}`]))
      const place = ['--node-id', name, '--dir', join(group.root, name), '--listen', address, '--capacity', capacity]
      const words = [MAIN, 'node', ...place, '--plaintext', '--group', names.join(), ...peers, ...flags]
      group.#processes.set(name, spawn(process.execPath, words, { env, stdio: ['ignore', 'ignore', 'inherit'] }))
      group.#asked = name
    }
    await until('the group is whole', async () => {
      const view = await group.json<{ nodes: FleetMember[]; problems: unknown[] }>('fleet').catch(() => undefined)
      return view?.problems.length === 0 && view.nodes.filter(({ kinds }) => kinds).length === names.length ? view : undefined
    })
    group.#client = await connectClient({ nodes: [...addresses.values()].toReversed(), plaintext: true })
    return group
  }

  get client(): DwcpClient {
    if (this.#client === undefined) throw new Error('the group is not open')
    return this.#client
  }

  /** Runs a command, and gives its last line. */
  async json<Result>(...words: readonly string[]): Promise<Result> {
    const all = [MAIN, ...words, '--json', '--dir', join(this.root, this.#asked)]
    const { stdout } = await promisify(execFile)(process.execPath, all, { env, maxBuffer: 2 ** 26 })
    return JSON.parse(stdout.trim().split('\n').at(-1) ?? '')
  }

  async apply(specs: readonly object[], ...flags: readonly string[]): Promise<void> {
    writeFileSync(join(this.root, 'specs.json'), JSON.stringify(specs))
    await this.json('apply', join(this.root, 'specs.json'), ...flags)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close()
    for (const child of this.#processes.values()) if (child.kill('SIGKILL')) await once(child, 'exit')
    this.#removeNow()
    this.#atExit[Symbol.dispose]()
  }

  #removeNow(): void {
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.root, { recursive: true, force: true })
  }
}
