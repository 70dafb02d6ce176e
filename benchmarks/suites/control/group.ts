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
  readonly root: string = mkdtempSync(join(tmpdir(), 'dwcp-bench-control-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #commands = new Map<string, readonly string[]>()
  readonly #atExit = removeAtExit({ removeNow: () => this.#removeNow() })
  #client: DwcpClient | undefined
  #asked = ''

  static async open(names: readonly string[], capacity = 'cpu=64', flags: readonly string[] = []): Promise<Group> {
    const group = new Group()
    const addresses = new Map<string, string>()
    for (const name of names) addresses.set(name, `127.0.0.1:${await quietPort()}`)
    for (const [name, address] of addresses) {
      const peers = [...addresses].flatMap(([peer, at]) => (peer === name ? [] : ['--peer', `${peer}=${at}`]))
      const place = ['--node-id', name, '--dir', join(group.root, name), '--listen', address, '--capacity', capacity]
      const words = [MAIN, 'node', ...place, '--group', names.join(), ...peers, ...flags]
      group.#commands.set(name, words)
      group.start(name)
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

  /** Starts the process of a node, also again after {@link kill}. */
  start(name: string): void {
    this.#processes.set(name, spawn(process.execPath, this.#commands.get(name) ?? [], { env, stdio: ['ignore', 'ignore', 'inherit'] }))
  }

  async kill(name: string): Promise<void> {
    const child = this.#processes.get(name)
    this.#processes.delete(name)
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client?.close()
    await Promise.all([...this.#processes.keys()].map((name) => this.kill(name)))
    this.#removeNow()
    this.#atExit[Symbol.dispose]()
  }

  #removeNow(): void {
    for (const child of this.#processes.values()) child.kill('SIGKILL')
    rmSync(this.root, { recursive: true, force: true })
  }
}
