import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Worker } from 'node:worker_threads'
import { eventually } from '@dwcp/compliance'
import { type Logger, silentLogger } from '@dwcp/interface'
import { expect, onTestFinished, test, vi } from 'vitest'
import { kv, loadWorkload } from '../../src/entries/samples.ts'
import type { NodeOptions } from '../../src/index.ts'
import { refuseUnknownOfNode } from '../../src/node/known-options.ts'
import { acquainted, TestNodes } from './nodes.ts'

const BUILT = fileURLToPath(new URL('../../dist/index.cjs', import.meta.url))
const YARN = { ...process.env, YARN_ENABLE_TELEMETRY: '0', YARN_ENABLE_NETWORK: '0', YARN_ENABLE_IMMUTABLE_INSTALLS: '0' }
const hasYarn = /^[2-9]/.test(
  spawnSync('yarn', ['--version'], { env: { ...YARN, COREPACK_ENABLE_NETWORK: '0' }, encoding: 'utf8' }).stdout ?? '',
)

function processWarnings(): readonly string[] {
  const warnings: string[] = []
  const note = ({ name, message }: Error): void => void warnings.push(`${name}: ${message}`)
  process.on('warning', note)
  onTestFinished(() => void process.off('warning', note))
  return warnings
}

test('an option that would be ignored is refused, and nothing is done', async () => {
  const nodes = new TestNodes()
  await expect(nodes.start('a', { grop: {} } as object)).rejects.toThrow('startNode has no option "grop": did you mean "group"?')
  await expect(nodes.start('a', { listen: { prot: 1 } } as object)).rejects.toThrow('"listen" of startNode has no option "prot"')
  const a = await nodes.start('a', { unset: undefined } as Partial<NodeOptions>)
  const refused: readonly (readonly [() => Promise<unknown>, string])[] = [
    [async () => a.run(await loadWorkload('kv'), { id: 'store', durabel: true } as object), 'no option "durabel": did you mean "durable"?'],
    [() => a.run({ machine: 'db', memroy: '2GiB' }), 'the machine of run has no option "memroy": did you mean "memory"?'],
    [() => a.run({ machine: 'db', durable: true }), 'run takes "durable" in its second argument'],
    [() => a.migrate('store', 'b', { downtime: 5 } as object), 'migrate has no option "downtime": did you mean "downtimeMs"?'],
    [() => a.request('store', kv.get('key'), { patience: 5 } as object), 'a request has no option "patience": leave it out'],
    [() => a.operations.call('status', {}, { tennant: 'shop' } as object), 'no option "tennant": did you mean "tenant"?'],
    [() => a.operations.call('run', { program: 'kv', durable: true }), 'no argument "durable": call "run-durable"'],
  ]
  for (const [call, message] of refused) await expect(call()).rejects.toThrow(message)
  expect(a.workloads()).toEqual([])
})

test('under Deno a node says what to change', () => {
  const warn = vi.fn<Logger['warn']>()
  process.versions['deno'] = '2.9.0'
  onTestFinished(() => void Reflect.deleteProperty(process.versions, 'deno'))
  refuseUnknownOfNode({ id: 'a', dataDirectory: 'a', logger: { ...silentLogger, warn } })
  expect(warn.mock.calls).toEqual([[{}, 'a node may hang or crash under Deno: run it with Node.js']])
})

test('a listener that rejects and a logger that throws are reported, and the node goes on', async () => {
  const nodes = new TestNodes()
  const warnings = processWarnings()
  const errors = new Set<string>()
  const error = (fields: Readonly<Record<string, unknown>>): void => void errors.add(String(fields['error']))
  const failing = (name: string) => (): unknown => Promise.reject(new Error(name))
  const a = await nodes.start('a', { logger: { ...silentLogger, error, warn: () => expect.unreachable() } })
  const b = await nodes.start('b', { join: [a.address] })
  await acquainted(a, b)
  for (const id of ['one', 'two']) await a.run(await loadWorkload('kv'), { id })
  await a.run(await loadWorkload('kv'), { id: 'warned', durable: { failoverAfterMs: 60_000 } })
  await a.prefetch('one', 'b', { onProgress: failing('prefetch') })
  const caller = { onEvent: failing('event') }
  await a.operations.call('migrate', { workload: 'one', to: 'b', exceedDowntime: true }, caller)
  await a.migrate('two', 'b', { exceedDowntime: true, onProgress: failing('migrate') })
  await a.drain({ onProgress: failing('drain') })
  using _check = b.reportProblems(failing('check') as () => [])
  expect(await b.operations.call('status')).toMatchObject({
    problems: expect.arrayContaining([expect.objectContaining({ kind: 'check' })]),
  })
  const players = a.state.map('players')
  using _listening = players.onChange(failing('state'))
  players.set('ann', 1)
  const names = ['prefetch', 'event', 'migrate', 'drain', 'state']
  await eventually(() => expect([...errors]).toEqual(expect.arrayContaining(names.map((name) => `Error: ${name}`))))
  expect(warnings).toContain('DwcpWarning: the logger has thrown')
})

test('many calls share a signal without a warning, and a link takes the class that it is given', async () => {
  const nodes = new TestNodes()
  const warnings = processWarnings()
  const a = await nodes.start('a')
  const b = await nodes.start('b', { join: [a.address] })
  await acquainted(a, b)
  const stop = new AbortController()
  const watches = Array.from({ length: 12 }, () => a.operations.call('fleet-watch', {}, { signal: stop.signal }).catch(() => undefined))
  await a.run(await loadWorkload('kv'), { id: 'store' })
  stop.abort()
  await Promise.all(watches)
  expect(warnings.filter((one) => one.startsWith('MaxListeners'))).toEqual([])

  a.setLinkMode('b', 'internet')
  await a.migrate('store', 'b', { exceedDowntime: true })
  expect([a.links('b'), b.links('a')]).toMatchObject([[{ mode: 'internet', forced: true }], [{ mode: 'datacenter', forced: true }]])
  a.setLinkMode('b', 'auto')
  expect(a.links('b')).toMatchObject([{ forced: false }])
  expect(() => a.setLinkMode('b', 'fast' as 'auto')).toThrow(RangeError)
})

test('after chdir, a node keeps its state where it has started', async () => {
  const nodes = new TestNodes()
  const before = process.cwd()
  onTestFinished(() => process.chdir(before))
  const elsewhere = join(nodes.home, 'elsewhere')
  mkdirSync(elsewhere)
  process.chdir(nodes.home)
  const first = await nodes.start('a', { dataDirectory: 'a', control: true })
  process.chdir(elsewhere)
  await first.run(await loadWorkload('kv'), { id: 'store', durable: true })
  await first.request('store', kv.put('key', Uint8Array.of(7)))
  await first.close()
  expect([readdirSync(elsewhere), existsSync(join(nodes.home, 'a', 'control.sock'))]).toEqual([[], false])
  const next = await nodes.start('a')
  await next.run(await loadWorkload('kv'), { id: 'store', durable: true })
  expect(kv.decode((await next.request('store', kv.get('key'))).payload).value?.[0]).toBe(7)
})

test.runIf(process.platform === 'linux')('a node runs in a worker, and holds no lock once that is terminated', async () => {
  const nodes = new TestNodes()
  const options = { id: 'a', dataDirectory: join(nodes.home, 'a'), plaintext: true, control: true, group: { members: ['a'] } } as const
  const code = `const { parentPort, workerData } = require('node:worker_threads')
    const { startNode } = require(${JSON.stringify(BUILT)})
    const { kv, loadWorkload } = require(${JSON.stringify(join(BUILT, '..', 'samples.cjs'))})
    startNode(workerData).then(async (node) => {
      await node.run(await loadWorkload('kv'), { id: 'store', durable: true })
      await node.request('store', kv.put('key', Uint8Array.of(7)))
      parentPort.postMessage('written')
    })`
  const worker = new Worker(code, { eval: true, workerData: options, execArgv: [] })
  onTestFinished(async () => void (await worker.terminate()))
  await once(worker, 'message')
  await expect(nodes.start('a', options)).rejects.toThrow(`is in use by process ${process.pid}:`)
  await worker.terminate()
  const next = await nodes.start('a', options)
  await next.run(await loadWorkload('kv'), { id: 'store', durable: true })
  expect(kv.decode((await next.request('store', kv.get('key'))).payload).value?.[0]).toBe(7)
})

test.runIf(hasYarn)("under Yarn's Plug'n'Play, a node says what to change", () => {
  const { home: cwd } = new TestNodes()
  const code = `require(${JSON.stringify(BUILT)}).startNode({ id: 'a', dataDirectory: 'a', plaintext: true })`
  for (const [name, text] of Object.entries({ 'package.json': '{}', 'yarn.lock': '', 'app.cjs': code }))
    writeFileSync(join(cwd, name), text)
  const yarn = (...words: string[]): string => spawnSync('yarn', words, { cwd, env: { ...YARN, HOME: cwd }, encoding: 'utf8' }).stderr
  yarn('install')
  expect(yarn('node', 'app.cjs')).toContain('nodeLinker: node-modules')
})
