// Measures the table of src/system/costs.ts on this machine, with the built packages and `openssl`. It prints the entries.
import { createHook } from 'node:async_hooks'
import { execFileSync } from 'node:child_process'
import { generateKeyPairSync, hash, randomBytes, sign, verify } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs'
import { stat } from 'node:fs/promises'
import * as net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import * as tls from 'node:tls'
import { setFlagsFromString } from 'node:v8'
import { Worker } from 'node:worker_threads'

const built = (path) => new URL(`../../${path}`, import.meta.url)
const { startNode } = await import(built('dwcp/dist/index.js').href)
const { startControl } = await import(built('control/dist/index.js').href)
const { buildProgram } = await import(built('program/dist/index.js').href)
const directory = mkdtempSync(join(tmpdir(), 'dwcp-costs-'))
const bytes = randomBytes(1 << 20)
const costs = {}

/** The processor time of this process for one call of `work`, as a mean. */
async function msOf(times, work) {
  const before = process.cpuUsage()
  for (let index = 0; index < times; index++) await work(index)
  const { system, user } = process.cpuUsage(before)
  return (system + user) / 1000 / times
}

async function listening(server) {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return { host: '127.0.0.1', port: server.address().port }
}

const file = openSync(join(directory, 'file'), 'w')
const { privateKey, publicKey } = generateKeyPairSync('ed25519')
const signed = bytes.subarray(0, 200)
costs.fileCall = await msOf(5000, () => stat(directory))
costs.fileByte = (await msOf(100, (index) => writeSync(file, bytes, 0, bytes.length, index * bytes.length))) / bytes.length
costs.hashedByte = (await msOf(100, () => hash('sha256', bytes))) / bytes.length
costs.signature = (await msOf(500, () => verify(null, signed, publicKey, sign(null, signed, privateKey)))) / 2
costs.thread = await msOf(10, () => once(new Worker('', { eval: true }), 'exit'))

// Both ends are in this process, so each has half.
const sender = net.connect(await listening(net.createServer((socket) => socket.resume())))
costs.sentByte = (await msOf(200, () => new Promise((done) => sender.write(bytes, done)))) / bytes.length / 2
sender.destroy()
execFileSync('openssl', 'req -x509 -newkey ed25519 -nodes -keyout key -out cert -subj /CN=node'.split(' '), {
  cwd: directory,
  stdio: 'pipe',
})
const cert = readFileSync(join(directory, 'cert'))
const credentials = { cert, ca: cert, key: readFileSync(join(directory, 'key')) }
const secure = await listening(tls.createServer({ ...credentials, requestCert: true }, (socket) => socket.end()))
const caller = { ...secure, secureContext: tls.createSecureContext(credentials), checkServerIdentity: () => undefined }
costs.handshake = (await msOf(100, () => once(tls.connect(caller).resume(), 'close'))) / 2

const reportsTime = 'data:text/javascript,process.on("exit",()=>console.error(process.cpuUsage().user+process.cpuUsage().system))'
const command = `"${process.execPath}" --import '${reportsTime}' "${built('cli/dist/main.js').pathname}" --version 2>&1 > /dev/null`
costs.process = [1, 2, 3].reduce((sum) => sum + Number(execFileSync('sh', ['-c', command])), 0) / 3000

writeFileSync(join(directory, 'counter.ts'), 'export default class Counter { count = 0; add() { return ++this.count } }')
const module = await buildProgram(join(directory, 'counter.ts'))
setFlagsFromString('--no-wasm-lazy-compilation')
costs.compiledByte = (await msOf(1, () => new WebAssembly.Module(module))) / module.length
setFlagsFromString('--wasm-lazy-compilation')

const members = ['a', 'b', 'c']
const nodes = []
for (const id of members) {
  const peers = Object.fromEntries(nodes.map((node) => [node.id, node.address]))
  nodes.push(await startNode({ id, dataDirectory: join(directory, id), peers, group: { members }, mode: 'datacenter', plaintext: true }))
}
const controls = nodes.map((node) => startControl(node))
await nodes[0].run(module, { id: 'counter', durable: { replicas: 1 } })
const counter = nodes[0].program('counter')
const burst = () => Promise.all(Array.from({ length: 100 }, () => counter.add()))
await msOf(10, burst)
costs.programCall = (await msOf(30, burst)) / 100

// A group that gets a few calls each second. Counting its events slows it down, so they are timed in another round.
const callSlowly = () => msOf(50, () => Promise.all([counter.add(), delay(200)]))
const eventMs = await callSlowly()
const jobs = new Set()
let events = 0
const hook = createHook({
  init: (id, type) => void (/^(PROMISE|TickObject|Microtask)$/.test(type) && jobs.add(id)),
  before: (id) => void (jobs.delete(id) || events++),
}).enable()
await callSlowly()
hook.disable()
costs.event = eventMs / (events / 50)

for (const each of [...controls, ...nodes]) await each.close()
rmSync(directory, { recursive: true })
for (const [name, ms] of Object.entries(costs)) console.log(`${name}: ${Number(ms.toPrecision(2))},`)
