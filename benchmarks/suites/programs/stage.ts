import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectClient, type DwcpClient, type MigrationReport, type Remote } from '@dwcp/core'
import { kv, loadWorkload } from '@dwcp/core/samples'
import { buildProgram } from '@dwcp/program'
import { type Peer, startPeer } from '../../harness/process.js'
import type Store from './classes/store.js'

export type ProgramName = 'kv' | 'store' | 'cart' | 'next-cart' | 'computer' | 'signer' | 'sleeping-cart' | 'next-sleeping-cart'

export interface StagedNode extends Peer {
  readonly port: number
  /** Moves the workload `store` away. */
  move(to: StagedNode): Promise<MigrationReport>
}

const modules = new Map<ProgramName, Promise<Uint8Array>>()

/** Returns `kv`, or builds one of the suite's classes. */
export function moduleOf(name: ProgramName): Promise<Uint8Array> {
  const module = modules.get(name) ?? (name === 'kv' ? loadWorkload('kv') : buildProgram(new URL(`./classes/${name}.js`, import.meta.url)))
  modules.set(name, module)
  return module
}

/** Gives `kv` the methods of the class `Store`. */
export function storeOf(client: DwcpClient, program: 'store' | 'kv', id: string): Pick<Remote<Store>, 'put' | 'get'> {
  if (program === 'store') return client.program<Store>(id)
  return {
    put: async (key, value) => void (await client.request(id, kv.put(key, Buffer.from(value)))),
    get: async (key) => Buffer.from(kv.decode((await client.request(id, kv.get(key))).payload).value).toString(),
  }
}

/** Makes `count` calls, of which 64 are open at a time. */
export async function callMany(count: number, call: (number: number) => Promise<unknown>): Promise<void> {
  let next = 0
  const lane = async (): Promise<void> => {
    while (next < count) await call(next++)
  }
  await Promise.all(Array.from({ length: 64 }, lane))
}

/** Holds the folder, the processes and the clients of a measurement, and removes them together. */
export class Stage implements AsyncDisposable {
  readonly #root = mkdtempSync(join(tmpdir(), 'dwcp-bench-programs-'))
  readonly #held: AsyncDisposable[] = []

  /** Names a folder that nothing else uses. */
  get folder(): string {
    return join(this.#root, String(this.#held.length))
  }

  hold<Held extends AsyncDisposable>(held: Held): Held {
    this.#held.push(held)
    return held
  }

  /** Starts a node in a process of its own. If a program is named, the node runs it as the workload `store`. */
  async node(program?: ProgramName): Promise<StagedNode> {
    const node = this.hold(startPeer(new URL('./node-process.js', import.meta.url)))
    const port = await node.ask<number>({ method: 'start', argument: { id: `node-${this.#held.length}`, dataDirectory: this.folder } })
    if (program !== undefined) await node.ask({ method: 'run', argument: { id: 'store', module: await moduleOf(program) } })
    return { ...node, port, move: (to) => node.ask({ method: 'migrate', argument: `127.0.0.1:${to.port}` }) }
  }

  async client(node: StagedNode): Promise<DwcpClient> {
    return this.hold(await connectClient({ nodes: [`127.0.0.1:${node.port}`], plaintext: true }))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const held of this.#held.toReversed()) await held[Symbol.asyncDispose]()
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 3 })
  }
}
