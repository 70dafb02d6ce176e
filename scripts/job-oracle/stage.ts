// Three `dwcp node` behind nginx with round robin, and the example orchestrator, each a process that can be killed.
import { type ChildProcess, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { vi } from 'vitest'
import type { FleetClient } from '../../packages/client/src/index.ts'
import { manage } from '../../packages/dwcp/src/entries/manage.ts'
import { reservePort } from '../../packages/sim/src/index.ts'
import { root } from '../workspace.mjs'

export const NODES = ['east', 'west', 'north']
export const WAIT = { timeout: 90_000, interval: 100 }
export const NGINX = '/usr/sbin/nginx'

/** A step of a move, as its node has told it. */
export interface Step {
  readonly event: 'start' | 'arrival'
  readonly workload: string
  readonly from: string
  readonly to: string
  readonly atMs: number
}

interface Run {
  readonly child: ChildProcess
  readonly ended: Promise<unknown>
  printed: string
}

export class Stage extends EventEmitter<{ step: [Step] }> implements AsyncDisposable {
  readonly steps: Step[] = []
  /** The last process of each node, of `proxy` and of `orchestrator`. */
  readonly runs = new Map<string, Run>()
  readonly #home = mkdtempSync(join(tmpdir(), 'dwcp-job-oracle-'))
  readonly #ports = new Map<string, number>()
  readonly #env: NodeJS.ProcessEnv = {
    ...process.env,
    HOME: this.#home,
    XDG_STATE_HOME: this.#home,
    NODE_COMPILE_CACHE: join(this.#home, 'code'),
  }

  /** @param holdMs - How long a node stands still at each step of a move. */
  async open({ hasGroup, holdMs }: { readonly hasGroup: boolean; readonly holdMs: number }): Promise<void> {
    this.#env['DWCP_JOB_HOLD_MS'] = String(holdMs)
    for (const name of ['proxy', ...NODES, ...(hasGroup ? NODES.map((node) => `${node}-api`) : [])])
      this.#ports.set(name, await reservePort())
    await Promise.all(NODES.map((node) => this.start(node)))
    await this.untilWhole()
    if (!hasGroup) return
    const { token } = await this.client('east').call('token.create', { name: 'orchestrator', role: 'admin' })
    Object.assign(this.#env, { DWCP_TOKEN: token, DWCP_URLS: `http://${this.#address('proxy')}/dwcp` })
  }

  client(node: string): FleetClient {
    return manage({ dir: join(this.#home, node) })
  }

  /** Starts a node or the proxy, and waits until it answers. */
  async start(name: string): Promise<void> {
    if (name === 'proxy') {
      const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((one) => `${one}_temp_path ${this.#home}/${one};`)
      const servers = NODES.map((node) => `server ${this.#address(`${node}-api`)} max_fails=0;`)
      const site = `server { listen ${this.#address(name)}; location /dwcp/ { proxy_pass http://members/; } }`
      const http = `access_log off; ${paths.join(' ')} upstream members { ${servers.join(' ')} } ${site}`
      const file = join(this.#home, 'nginx.conf')
      writeFileSync(file, `daemon off; master_process off; pid ${this.#home}/pid; events {} http { ${http} }`)
      this.#spawn(name, NGINX, ['-e', 'stderr', '-c', file])
      return void (await vi.waitFor(() => fetch(`http://${this.#address(name)}/`).then((answer) => answer.text()), WAIT))
    }
    const group = this.#ports.has(`${name}-api`)
      ? ['--group', NODES.join(), '--api', this.#address(`${name}-api`), '--http-host', 'members']
      : []
    const peers = NODES.flatMap((peer) => (peer === name ? [] : ['--peer', `${peer}=${this.#address(peer)}`]))
    const words = ['node', '--node-id', name, '--dir', join(this.#home, name), '--listen', this.#address(name), '--mode', 'datacenter']
    const main = ['--import', join(import.meta.dirname, 'witness.mjs'), join(root, 'packages/cli/dist/main.js')]
    const { child } = this.#spawn(name, process.execPath, [...main, ...words, '--plaintext', ...peers, ...group])
    const input = child.stdio[3]
    if (!(input instanceof Readable)) throw new Error('the node has no pipe for its steps')
    createInterface({ input }).on('line', (line) => {
      this.steps.push(JSON.parse(line))
      this.emit('step', JSON.parse(line))
    })
    await vi.waitFor(
      () =>
        this.client(name)
          .nodes.list()
          .catch(() => Promise.reject(new Error(this.runs.get(name)?.printed))),
      WAIT,
    )
  }

  /** Waits until each node finds all others alive. */
  async untilWhole(): Promise<void> {
    const isWhole = async (node: string): Promise<boolean> =>
      (await this.client(node).nodes.list()).filter(({ state }) => state === 'alive').length === 3
    for (const node of NODES) await vi.waitUntil(() => isWhole(node), WAIT)
  }

  orchestrate(...words: readonly string[]): Run {
    return this.#spawn('orchestrator', process.execPath, [join(root, 'examples/orchestrator/main.ts'), ...words])
  }

  /** Runs the command `dwcp` against a node. */
  command(node: string, ...words: readonly string[]): Run {
    return this.#spawn(words.join(' '), process.execPath, [
      join(root, 'packages/cli/dist/main.js'),
      ...words,
      '--dir',
      join(this.#home, node),
    ])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.runs.values()) child.kill('SIGKILL')
    await Promise.all([...this.runs.values()].map(({ ended }) => ended))
    rmSync(this.#home, { recursive: true, force: true })
  }

  #address(name: string): string {
    return `127.0.0.1:${this.#ports.get(name)}`
  }

  #spawn(name: string, program: string, words: readonly string[]): Run {
    const child = spawn(program, words, { env: this.#env, stdio: ['ignore', 'pipe', 'pipe', 'pipe'] })
    const run = { child, printed: '', ended: once(child, 'close').then(([status]) => status) }
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (run.printed = (run.printed + text).slice(-8000)))
    this.runs.set(name, run)
    return run
  }
}
