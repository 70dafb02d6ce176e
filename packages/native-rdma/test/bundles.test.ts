import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { IS_WHOLE } from '@dwcp/sim'
import { build } from 'tsup'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { codecBackend, trackDirtyPages } from '../src/index.ts'
import { pipeBackend } from '../src/internal-pipe.ts'

// The bundles are built here, so that the test depends on no earlier build. They lie in node_modules, so that dependencies resolve as in
// dist.
const folder = join(import.meta.dirname, `../node_modules/.dwcp-bundles-${process.pid}`)
const entries = ['index', 'codec', 'hash', 'socket', 'stream', 'memory', 'pipe'] as const
const TERMINATIONS = IS_WHOLE ? 20 : 5

beforeAll(async () => {
  await build({
    config: false,
    silent: true,
    entry: [...entries, 'internal-pipe'].map((entry) => join(import.meta.dirname, `../src/${entry}.ts`)),
    outDir: folder,
    format: ['esm', 'cjs'],
    shims: true,
    target: 'node26',
    treeshake: true,
    noExternal: ['@dwcp/interface'],
    esbuildOptions(options) {
      options.conditions = ['@dwcp/source']
    },
  })
})

afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Runs a script in a process of its own, where `F` is the folder of the bundles, and parses what it prints. */
async function run(script: string, env: Record<string, string> = {}): Promise<unknown> {
  const text = `import { createRequire } from 'node:module'\nconst F = ${JSON.stringify(folder)}\n${script}`
  const child = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', text], { env: { ...process.env, ...env } })
  return JSON.parse(child.stdout)
}

const probe = trackDirtyPages(() => new WebAssembly.Memory({ initial: 1 }).buffer)
probe.close()

const USE = {
  index: 'm.codecBackend().zstd.kind',
  codec: 'm.codecBackend().zstd.kind',
  hash: '(await m.loadHash()).backend.kind',
  socket: 'm.socketBackend().kind',
  stream: 'm.streamBackend(true).kind',
  memory: 'm.trackDirtyPages(() => new WebAssembly.Memory({ initial: 1 }).buffer).backend',
  pipe: 'm.pipeBackend().kind',
} as const

describe.each(entries)('the entry %s, alone', (entry) => {
  const expected = entry === 'memory' ? probe.backend : codecBackend().zstd.kind
  const twin = entry === 'memory' ? 'compare' : 'js'

  test('finds the addon as a module, and as CommonJS', async () => {
    const script = `const m = await import(F + '/${entry}.js'); console.log(JSON.stringify(${USE[entry]}))`
    const required = `const m = createRequire(F + '/')(F + '/${entry}.cjs'); console.log(JSON.stringify(${USE[entry]}))`
    expect(await Promise.all([run(script), run(required)])).toEqual([expected, expected])
  })

  test('works without it when DWCP_NATIVE=off', async () => {
    const script = `const m = await import(F + '/${entry}.js'); console.log(JSON.stringify(${USE[entry]}))`
    expect(await run(script, { DWCP_NATIVE: 'off' })).toBe(twin)
  })
})

test.runIf(process.platform === 'linux')('a Node for musl opens the addon for musl on any distribution, never that for glibc', async () => {
  const prebuilds = join(folder, 'prebuilds', `linux-${process.arch}`)
  mkdirSync(prebuilds, { recursive: true })
  for (const libc of ['glibc', 'musl']) writeFileSync(join(prebuilds, `node.napi.${libc}.node`), '')
  const script = (flags: object): string => `
    createRequire(F + '/')('node:os').constants.dlopen = ${JSON.stringify(flags)}
    console.log(JSON.stringify((await import(F + '/socket.js')).socketBackend().reason))`
  // These variables of node-gyp-build name the folder, and say what it finds on all systems but Alpine.
  const env = { '@DWCP/NATIVE_RDMA_PREBUILD': folder, LIBC: 'glibc' }
  expect(await run(script({ RTLD_NOW: 2 }), env)).toContain('node.napi.musl.node')
  expect(await run(script({ RTLD_NOW: 2, RTLD_DEEPBIND: 8 }), env)).toContain('node.napi.glibc.node')
})

test("the README's quick start runs", async () => {
  const readme = readFileSync(join(import.meta.dirname, '../README.md'), 'utf8')
  const code = /```ts\n([\s\S]*?)```/.exec(readme)?.[1]?.replace("'@dwcp/native-rdma'", `'${folder}/index.js'`) ?? ''
  expect(code).toContain('zstdDecompress')
  const work = run(`${code.replaceAll('console.log(', 'void (')}\nconsole.log(true)`)
  expect(await work).toBe(true)
})

test('in a worker thread dirty pages are exact and jobs complete', async () => {
  const result = await run(`
    import { Worker } from 'node:worker_threads'
    const worker = new Worker(\`
      const { parentPort } = require('node:worker_threads')
      const m = require(\${JSON.stringify(F + '/index.cjs')})
      const memory = new WebAssembly.Memory({ initial: 32, maximum: 128 })
      const tracker = m.trackDirtyPages(() => memory.buffer)
      const bytes = new Uint8Array(memory.buffer)
      for (const page of [3, 77, 500]) bytes[page * 4096 + 9] = 1
      const first = [...tracker.collect()]
      memory.grow(32)
      new Uint8Array(memory.buffer)[600 * 4096] = 1
      m.lz4Compress(new Uint8Array(100000)).then(async (block) => {
        const back = await m.lz4Decompress(block, { lengthBytes: 100000 })
        parentPort.postMessage([first, [...tracker.collect()], back.length])
      })
    \`, { eval: true, execArgv: [] })
    worker.once('message', (message) => console.log(JSON.stringify(message)))`)
  expect(result).toEqual([[3, 77, 500], [600], 100_000])
})

test('a worker terminated in the middle of codec jobs takes nothing down with it', async () => {
  const result = await run(`
    import { once } from 'node:events'
    import { Worker } from 'node:worker_threads'
    const script = \`
      const { parentPort } = require('node:worker_threads')
      const m = require(\${JSON.stringify(F + '/index.cjs')})
      const bytes = Uint8Array.from({ length: 100000 }, (_, at) => (at * at) >> 7)
      const memory = new WebAssembly.Memory({ initial: 32 })
      const tracker = m.trackDirtyPages(() => memory.buffer)
      let jobs = 0
      const go = async () => {
        for (;;) {
          await m.lz4Decompress(await m.lz4Compress(bytes), { lengthBytes: bytes.length })
          await m.zstdDecompress(bytes, { maxBytes: 9 }).catch(() => {})
          if (++jobs === 20) parentPort.postMessage(tracker.backend)
        }
      }
      for (let chain = 0; chain < 8; chain += 1) go()\`
    let terminated = 0
    for (; terminated < ${TERMINATIONS}; terminated += 1) {
      const worker = new Worker(script, { eval: true, execArgv: [] })
      await once(worker, 'message')
      await worker.terminate()
    }
    console.log(terminated)`)
  expect(result).toBe(TERMINATIONS)
})

test('a worker terminated in the middle of streams takes nothing down with it', async () => {
  const result = await run(`
    import { once } from 'node:events'
    import { Worker } from 'node:worker_threads'
    const script = \`
      const { parentPort } = require('node:worker_threads')
      const net = require('node:net')
      const m = require(\${JSON.stringify(F + '/stream.cjs')})
      const bodyBytesMax = new Map([[4, 300000]])
      const secrets = (isCaller) => m.streamSecrets({ shared: new Uint8Array(32), serial: 1, isCaller })
      let batches = 0
      const server = net.createServer(async (socket) => {
        const stream = await m.openFrameStream(socket, { bodyBytesMax, secrets: secrets(false) })
        for await (const frames of stream.frames) if ((batches += frames.length) > 20) parentPort.postMessage(stream.backend.kind)
      }).listen(0, '127.0.0.1', () => {
        for (let at = 0; at < 3; at += 1) {
          const socket = net.connect(server.address().port, '127.0.0.1', async () => {
            const stream = await m.openFrameStream(socket, { bodyBytesMax, secrets: secrets(true) })
            for (;;) if (!stream.write({ type: 4, id: 0, sequence: 0, ack: 0, body: new Uint8Array(200000) })) await stream.drained()
          })
        }
      })\`
    let terminated = 0
    for (; terminated < ${TERMINATIONS}; terminated += 1) {
      const worker = new Worker(script, { eval: true, execArgv: [] })
      await once(worker, 'message')
      await worker.terminate()
    }
    console.log(terminated)`)
  expect(result).toBe(TERMINATIONS)
})

const hasPipes = process.platform === 'linux' && pipeBackend().kind === 'native'

test.runIf(hasPipes)('a worker terminated in the middle of runs of pipes leaves no thread and no descriptor', async () => {
  const result = await run(`
    import { once } from 'node:events'
    import { readdirSync } from 'node:fs'
    import { Worker } from 'node:worker_threads'
    const script = \`
      const { parentPort } = require('node:worker_threads')
      const { once } = require('node:events')
      const net = require('node:net')
      const m = require(\${JSON.stringify(F + '/internal-pipe.cjs')})
      const { lendMemory } = require(\${JSON.stringify(F + '/memory.cjs')})
      const memories = [0, 1].map(() => new WebAssembly.Memory({ initial: 64, maximum: 64 }))
      new Uint8Array(memories[0].buffer).fill(7)
      globalThis.loans = memories.map((memory) => lendMemory(() => memory.buffer, 64 << 16))
      const [source, sink] = [m.memorySource(loans[0].renew()), m.memorySink(loans[1].renew())]
      const pages = Uint32Array.from({ length: 1024 }, (_, page) => page)
      const server = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1', async () => {
        const pairs = []
        while (pairs.length < 3) {
          const near = net.connect(server.address().port, '127.0.0.1').pause()
          const [[far]] = await Promise.all([once(server, 'connection'), once(near, 'connect')])
          pairs.push([near, far])
        }
        const open = (end, some) => m.openPipe({ each: some.map((pair) => ({ descriptor: pair[end]._handle.fd })), isLocal: true })
        const [sender, receiver] = [0, 1].map((end) => open(end, pairs.slice(1)))
        // Nobody sends to this one.
        open(1, pairs.slice(0, 1)).receive(sink)
        for (let runs = 1; ; runs += 1) {
          const running = Promise.all([sender.send(source, { pages }), receiver.receive(sink)])
          if (runs === 2) parentPort.postMessage(runs)
          await running
        }
      })\`
    const counts = []
    while (counts.length < ${TERMINATIONS}) {
      const worker = new Worker(script, { eval: true, execArgv: [] })
      await once(worker, 'message')
      await worker.terminate()
      counts.push(readdirSync('/proc/self/fd').length + readdirSync('/proc/self/task').length)
    }
    console.log(counts.at(-1) - counts[0])`)
  // The system may still list the thread of the last worker.
  expect(result).toBeLessThanOrEqual(1)
})

test('a worker terminated while the addon makes an array takes nothing down with it', async () => {
  const result = await run(`
    import { once } from 'node:events'
    import { Worker } from 'node:worker_threads'
    const script = \`
      const { parentPort } = require('node:worker_threads')
      const m = require(\${JSON.stringify(F + '/index.cjs')})
      const memory = new WebAssembly.Memory({ initial: 1 })
      const tracker = m.trackDirtyPages(() => memory.buffer)
      const bytes = new Uint8Array(memory.buffer)
      parentPort.postMessage('ready')
      for (;;) {
        bytes[0] += 1
        tracker.collect()
      }\`
    let terminated = 0
    for (; terminated < ${TERMINATIONS}; terminated += 1) {
      const worker = new Worker(script, { eval: true, execArgv: [] })
      await once(worker, 'message')
      await worker.terminate()
    }
    console.log(terminated)`)
  expect(result).toBe(TERMINATIONS)
})
