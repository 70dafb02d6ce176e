// The peer: one durable object of workerd, which stores each put in SQLite. It listens on loopback and can reach no network.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { CORPORA_FOLDER, CorpusAbsent, corpusFile, isPresent, withScratch } from '../../corpora/corpora-folder.js'
import { npmTarball } from '../../corpora/packages.js'
import { removeAtExit } from '../../harness/cleanup.js'
import { runProgram } from '../../harness/program.js'
import type { SuiteContext } from '../../harness/suite.js'

const WORKERD_VERSION = '1.20261211.1'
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

const hasWorkerd = (): Promise<boolean> => isPresent(join(CORPORA_FOLDER, PROGRAM))

/** Returns the path of the program, which is downloaded from npm on first use. It is no dependency, so that nothing else installs it. */
function workerdProgram(): Promise<string> {
  return corpusFile(PROGRAM, async (path) => {
    const platform = `${process.platform}-${process.arch === 'x64' ? '64' : process.arch}`
    const tarball = await npmTarball(`@cloudflare/workerd-${platform}`, WORKERD_VERSION)
    await withScratch(async (folder) => {
      await runProgram('tar', ['-xzf', tarball, 'package/bin/workerd'], { folder })
      await rename(join(folder, 'package/bin/workerd'), path)
    })
  })
}

/** The short form downloads nothing. */
export async function canRunWorkerd(context: SuiteContext): Promise<boolean> {
  try {
    if (context.short && !(await hasWorkerd())) throw new CorpusAbsent('the short form does not download it')
    await workerdProgram()
    context.note(`workerd has the version ${WORKERD_VERSION}`)
    return true
  } catch (error) {
    if (!(error instanceof CorpusAbsent)) throw error
    context.note(`workerd is left out: ${error.message}`)
    return false
  }
}

/** Starts workerd with its data in `folder`, and waits until it listens. `worker` exports the durable class `Store`. */
export async function startWorkerd(
  folder: string,
  worker: string = WORKER,
): Promise<AsyncDisposable & { readonly port: number; readonly pid: number }> {
  await mkdir(folder, { recursive: true })
  await writeFile(join(folder, 'worker.js'), worker)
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
  for await (const line of createInterface(child.stdout))
    return { port: JSON.parse(line).port, pid: Number(child.pid), [Symbol.asyncDispose]: stop }
  throw new Error('workerd has ended before it listened')
}
