// The peer: one durable object of workerd, which stores each put in SQLite. It listens on loopback and can reach no network.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { CORPORA_FOLDER, corpusFile, isPresent, withScratch } from '../../corpora/corpora-folder.js'
import { npmTarball } from '../../corpora/packages.js'
import { removeAtExit } from '../../harness/cleanup.js'
import { runProgram } from '../../harness/program.js'

export const WORKERD_VERSION = '1.20261211.1'
const PROGRAM = `programs/workerd-${WORKERD_VERSION}`

const WORKER = `import { DurableObject } from 'cloudflare:workers'
export class Store extends DurableObject {
  put(key, value) { this.ctx.storage.kv.put(key, value) }
  get(key) { return this.ctx.storage.kv.get(key) }
}
export default {
  async fetch(request, env) {
    const [store, key] = [env.STORE.getByName('store'), new URL(request.url).pathname]
    if (request.method === 'GET') return new Response(await store.get(key))
    await store.put(key, await request.text())
    return new Response()
  },
}`

const CONFIGURATION = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "2026-06-01",
      bindings = [(name = "STORE", durableObjectNamespace = "Store")],
      durableObjectNamespaces = [(className = "Store", uniqueKey = "store", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
    )),
    (name = "disk", disk = (path = ".", writable = true)),
    (name = "internet", network = (allow = [])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "main")],
);`

export const hasWorkerd = (): Promise<boolean> => isPresent(join(CORPORA_FOLDER, PROGRAM))

/** Returns the path of the program, which is downloaded from npm on first use. It is no dependency, so that nothing else installs it. */
export function workerdProgram(): Promise<string> {
  return corpusFile(PROGRAM, async (path) => {
    const platform = `${process.platform}-${process.arch === 'x64' ? '64' : process.arch}`
    const tarball = await npmTarball(`@cloudflare/workerd-${platform}`, WORKERD_VERSION)
    await withScratch(async (folder) => {
      await runProgram('tar', ['-xzf', tarball, 'package/bin/workerd'], { folder })
      await rename(join(folder, 'package/bin/workerd'), path)
    })
  })
}

/** Starts workerd with its data in `folder`, and waits until it listens. */
export async function startWorkerd(folder: string): Promise<AsyncDisposable & { readonly port: number }> {
  await mkdir(folder)
  await writeFile(join(folder, 'worker.js'), WORKER)
  await writeFile(join(folder, 'workerd.capnp'), CONFIGURATION)
  const words = ['serve', 'workerd.capnp', '--control-fd=1']
  const child = spawn(await workerdProgram(), words, { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const atExit = removeAtExit({ removeNow: () => child.kill('SIGKILL') })
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL')
    await exited
    atExit[Symbol.dispose]()
  }
  for await (const line of createInterface(child.stdout)) return { port: JSON.parse(line).port, [Symbol.asyncDispose]: stop }
  throw new Error('workerd has ended before it listened')
}
