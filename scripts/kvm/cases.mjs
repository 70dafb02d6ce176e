// Usage: cases.mjs CASE FOLDER. Runs on a host with KVM, and takes the guest in FOLDER through one case. run.sh starts it.
import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { release, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { startControl } from '../../packages/control/dist/index.js'
import { startNode } from '../../packages/dwcp/dist/index.js'
import { countCalls } from './calls.mjs'
import { ask, checkGuest, eventually, GUEST_PORT, readClocks, say, writeImage } from './guest.mjs'

// No declarations lie beside this file, so a static import would have the type check read its bundle.
const { inspectHost, machineDirectory, openImage } = await import(
  new URL('../../packages/dwcp/dist/internal-machines.js', import.meta.url).href
)

const DWCP = 'packages/cli/dist/main.js'
const ID = 'guest'
/** A machine whose memory is no multiple of 256 KiB. */
const ODD = 'odd'
const PAUSE_MS = 5_000
/** By how much two readings of the guest's clock may differ beyond their round trips. */
const JITTER_MS = 20
const MEMORY_MIB = 128
/** A QEMU that takes each page by itself makes one call for each in a round, and so far more than this for each dirty log. */
const MAX_CALLS_PER_PAGE = 0.01

const [name = '', files = ''] = process.argv.slice(2)
const home = mkdtempSync(join(tmpdir(), 'dwcp-kvm-'))
const definitions = join(home, 'definitions')
/** @type {Map<string, Awaited<ReturnType<typeof startNode>>>} */
const nodes = new Map()
/** @type {import('node:child_process').ChildProcess | undefined} */
let child
const port = 17_000 + (process.pid % 1_000)

/** @type {Record<string, () => Promise<void>>} */
const CASES = {
  async move() {
    const a = await open('a')
    const b = await open('b')
    const first = await boot(a)
    assert.ok(first.hasAvx2, 'a new image gets the AVX2 of its hosts')
    assert.equal(a.workloads()[0]?.whyEmulated, undefined)
    for (const [from, to] of /** @type {const} */ ([
      [a, b],
      [b, a],
    ])) {
      const calls = await callsPerPage(from.id, ID, MEMORY_MIB, () => moveChecked(from, to, { downtimeMs: 5_000 }))
      assert.ok(calls < MAX_CALLS_PER_PAGE, 'the system calls of a round do not grow with the pages')
    }
    const before = await readClocks(port)
    await a.operations.call('pause', { workload: ID })
    await sleep(PAUSE_MS)
    await a.operations.call('resume', { workload: ID })
    await check('after a pause', 'a')
    assert.ok((await readClocks(port)).monotonicMs - before.monotonicMs > PAUSE_MS / 2, 'the pause has left a time to catch up')

    await a.end(ID)
    writeFileSync(join(definitions, `${ODD}.json`), JSON.stringify({ memory: `${32 * 1024 + 8}KiB`, args: ['-nodefaults'] }))
    await a.run({ machine: ODD })
    const calls = await callsPerPage('a', ODD, 32, () => a.migrate(ODD, 'b', { downtimeMs: 60_000 }))
    await b.end(ODD)
    assert.ok(calls > MAX_CALLS_PER_PAGE, 'the count notices a memory in which QEMU takes each page by itself')
  },

  async throttle() {
    const a = await open('a')
    const b = await open('b')
    await boot(a)
    // No pause is this short, so the guest is slowed down step by step before it is stopped.
    const { lostMs, pause, pausedMs, throttled } = await moveChecked(a, b, { downtimeMs: 1, exceedDowntime: true }, true)
    assert.ok(throttled !== undefined && throttled.stops > 0, 'the guest was throttled')
    assert.ok(lostMs < pausedMs - pause.lastRoundMs / 2, 'its clock went on in the throttle and the last round, as in a migration of QEMU')
  },

  async backup() {
    const a = await open('a', ['a'])
    startControl(a)
    const before = await boot(a)
    const to = join(home, 'backups')
    await a.operations.call('backup.run', { to })
    const after = await check('after a backup', 'a')
    assert.equal(after.foundBlocks, 0, 'the guest has not booted again')
    await a.end(ID)
    await a.close()
    nodes.delete('a')

    const b = await open('b', ['b'])
    startControl(b)
    await eventually(() => b.operations.call('spec.list', {}))
    await b.operations.call('backup.restore', { from: to, isConfirmed: true })
    await b.operations.call('start', { workload: ID })
    const { foundBlocks } = await check('after a restore on an empty host', 'b')
    assert.ok(foundBlocks >= before.blocks && foundBlocks <= after.blocks, `${foundBlocks} blocks are those at the time of the backup`)
  },

  async failover() {
    const group = ['a', 'b', 'c']
    const b = await open('b', group)
    const c = await open('c', group)
    const dir = join(home, 'a')
    const words = ['--node-id', 'a', '--dir', dir, '--group', group.join(), '--machines', definitions, '--listen', '127.0.0.1:0']
    child = spawn(process.execPath, [DWCP, 'node', '--plaintext', ...words, '--join', `${b.address.host}:${b.address.port}`], {
      stdio: 'inherit',
    })
    await eventually(() => assert.ok([b, c].every((node) => node.fleet.supports('a', 'jobs'))))
    const start = [
      'start',
      '--dir',
      dir,
      '--image',
      join(home, ID),
      '--id',
      ID,
      '--port',
      `${port}:${GUEST_PORT}`,
      '--durable',
      '--failover-after',
      '30s',
    ]
    await promisify(execFile)(process.execPath, [DWCP, ...start, '--memory', '128MiB', '--disk', '256MiB'])
    await check('after its start', 'a')
    // A host this slow may lose its keeper during the boot. A keeper has each block that an answer tells of.
    const { blocks } = await eventually(async () => {
      const state = await ask(port, 's')
      for (const node of [b, c]) assert.equal(node.fleet.workloads()[0]?.status, 'running')
      return state
    })
    say('its node and its QEMU are killed')
    child.kill('SIGKILL')
    killQemu('a')
    const heir = await eventually(() => [b, c].find((node) => node.workloads().some(({ id }) => id === ID)) ?? assert.fail('no failover'))
    const { foundBlocks } = await check(`after a failover to ${heir.id}`, heir.id)
    assert.ok(foundBlocks >= blocks, `${foundBlocks} blocks were found, and ${blocks} acknowledged`)
  },
}

try {
  const { problem, whyNoKvm, version } = await inspectHost()
  assert.equal(problem ?? whyNoKvm, undefined)
  say(`${name} with QEMU ${version} on Linux ${release()}`)
  mkdirSync(definitions)
  writeImage(join(home, ID), files)
  await (CASES[name] ?? assert.fail(`there is no case ${name}`))()
  say(`${name} has passed`)
} catch (error) {
  console.error(error)
  for (const id of ['a', 'b', 'c'])
    for (const path of ['qemu.log', 'console.log'].map((file) => join(directoryOn(id), file)).filter((each) => existsSync(each)))
      console.error(`${path}:\n${readFileSync(path, 'utf8').slice(-2_000)}`)
  process.exitCode = 1
}
child?.kill('SIGKILL')
for (const id of ['a', 'b', 'c']) for (const machine of [ID, ODD]) killQemu(id, machine)
rmSync(home, { recursive: true, force: true, maxRetries: 5 })
process.exit()

/** Starts a node in this process. @param {string} id @param {readonly string[]} [members] - Those of its group. */
async function open(id, members) {
  const seeds = [...nodes.values()].map(({ address }) => address)
  const options = { id, dataDirectory: join(home, id), machines: definitions, plaintext: true, join: seeds }
  const node = await startNode({ ...options, ...(members && { group: { members } }) })
  await eventually(() => assert.ok([...nodes.keys()].every((other) => node.fleet.supports(other, 'jobs'))))
  nodes.set(id, node)
  return node
}

/** @param {Awaited<ReturnType<typeof open>>} node */
async function boot(node) {
  await node.run(
    { image: await openImage(join(home, ID)), memory: `${MEMORY_MIB}MiB`, disk: '256MiB', ports: [`${port}:${GUEST_PORT}`] },
    { id: ID },
  )
  say('the guest boots')
  return check('after its start', node.id)
}

/**
 * Nothing sets the guest's monotonic clock, so that shows what a guest which is no image loses.
 *
 * @param {Awaited<ReturnType<typeof open>>} from
 * @param {Awaited<ReturnType<typeof open>>} to
 * @param {{ downtimeMs: number, exceedDowntime?: boolean }} options
 */
async function moveChecked(from, to, options, isBusy = false) {
  const state = await ask(port, 's')
  const before = await readClocks(port)
  if (isBusy) await ask(port, 'b')
  const { pause, pausedMs, rounds, throttled } = await from.migrate(ID, to.id, options)
  await ask(port, 'i')
  const after = await readClocks(port)
  const lostMs = after.monotonicMs - before.monotonicMs
  const stops = `${throttled?.stops} stops of the throttle (${throttled?.totalMs.toFixed()} ms)`
  say(`${rounds.length} rounds, ${stops}, a pause of ${pausedMs.toFixed()} ms; the guest's own clock has lost ${lostMs.toFixed()} ms`)
  assert.ok(lostMs < pausedMs + before.errorMs + after.errorMs + JITTER_MS, 'the guest loses no more than its pause')
  const { blocks, foundBlocks, pages } = await check(`after a move to ${to.id}`, to.id)
  assert.ok(foundBlocks === 0 && pages > state.pages && blocks > state.blocks, 'the guest has gone on writing, without a boot')
  return { lostMs, pause, pausedMs, throttled }
}

/** @param {string} id - The node that it leaves. @param {string} machine @param {number} memoryMiB @param {() => Promise<unknown>} move */
async function callsPerPage(id, machine, memoryMiB, move) {
  const pid = Number(readFileSync(join(directoryOn(id, machine), 'pid'), 'utf8'))
  const { calls, logs } = await countCalls(pid, move)
  const pages = memoryMiB * 256
  say(`${machine} with ${pages} pages: ${calls} calls of KVM for ${logs} dirty logs`)
  return calls / logs / pages
}

/** @param {string} when @param {string} id */
function check(when, id) {
  return checkGuest(when, port, directoryOn(id))
}

/** @param {string} id */
function directoryOn(id, machine = ID) {
  return machineDirectory(join(home, id, 'machines'), machine)
}

/** The number in the file may be another process's by now. @param {string} id */
function killQemu(id, machine = ID) {
  const file = join(directoryOn(id, machine), 'pid')
  const pid = existsSync(file) ? Number(readFileSync(file, 'utf8')) : 0
  if (existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(file)) process.kill(pid, 'SIGKILL')
}
