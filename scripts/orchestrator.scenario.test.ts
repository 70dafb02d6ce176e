// Runs examples/orchestrator as its guide says, against the built packages, with Linux guests that boot from a disk image.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { connectRedis } from '../packages/cli/src/demo/guest/redis-connection.ts'
import { buildGuest } from '../packages/cli/src/guest.ts'
import { canRunGuest } from '../packages/cli/test/machines/two-nodes.ts'
import { processesIn } from '../packages/cli/test/qemu-processes.ts'
import { connect } from '../packages/client/src/index.ts'
import { reservePort } from '../packages/sim/src/index.ts'
import { root } from './workspace.mjs'

const EXAMPLE = join(root, 'examples', 'orchestrator')
const WAIT = { timeout: 300_000, interval: 250 }
const NAMES = ['db', 'mail', 'web']
const BOOT = 'DEFAULT vmlinuz initrd=initrd console=ttyS0 quiet mitigations=off no_timer_check cryptomgr.notests init_on_free=1\n'

/** Puts the test guest on a disk with a boot loader. The guest makes a file system of its own there, so it boots only once. */
async function writeImage(cwd: string): Promise<void> {
  const guest = await buildGuest()
  writeFileSync(join(cwd, 'syslinux.cfg'), BOOT)
  execFileSync('mformat', ['-C', '-i', 'linux.img', '-t', '48', '-h', '64', '-s', '32', '::'], { cwd })
  execFileSync('syslinux', ['linux.img'], { cwd })
  execFileSync('mcopy', ['-i', 'linux.img', join(guest, 'vmlinuz'), join(guest, 'initrd'), 'syslinux.cfg', '::'], { cwd })
}

/** The highest number of machines that were between their first line of progress and their result. */
function mostAtOnce(printed: string): number {
  const moving = new Set<string>()
  const counts = printed.split('\n').map((line) => {
    const [, begun, ended = ''] = /^ {2}(\w+): |^(\w+) is on /.exec(line) ?? []
    if (begun === undefined) moving.delete(ended)
    else moving.add(begun)
    return moving.size
  })
  return Math.max(...counts)
}

const canRun = canRunGuest && (process.env['CI'] === 'true' || existsSync('/usr/bin/syslinux'))

test.runIf(canRun)('it empties a host two moves at a time, cancels, and brings the machines back', { timeout: 900_000 }, async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'dwcp-orchestrator-'))
  onTestFinished(() => {
    for (const pid of processesIn(cwd)) process.kill(pid, 'SIGKILL')
    rmSync(cwd, { recursive: true, force: true, maxRetries: 5 })
  })
  symlinkSync(join(root, 'examples', 'node_modules'), join(cwd, 'node_modules'))
  const entryPoints = ['lab.ts', 'main.ts'].map((name) => join(EXAMPLE, name))
  buildSync({ entryPoints, outdir: cwd, outExtension: { '.js': '.mjs' }, bundle: true, packages: 'external', format: 'esm' })
  await writeImage(cwd)
  const env = { ...process.env }
  const start = (...words: readonly string[]) => {
    const child = spawn(process.execPath, words, { cwd, env })
    const run = { child, printed: '', ended: once(child, 'close').then(([status]) => status) }
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (run.printed += text))
    onTestFinished(() => void child.kill('SIGKILL'))
    return run
  }
  const main = async (...words: readonly string[]): Promise<string> => {
    const run = start('main.mjs', ...words)
    expect(await run.ended, run.printed).toBe(0)
    return run.printed
  }

  const lab = start('lab.mjs')
  await expect.poll(() => lab.printed, WAIT).toMatch(/^export .*\n/)
  const [, urls = '', token] = /^export DWCP_URLS=(\S+) DWCP_TOKEN=(\S+)/.exec(lab.printed) ?? []
  Object.assign(env, { DWCP_URLS: urls, DWCP_TOKEN: token })
  await using fleet = connect({ urls: urls.split(','), token })
  const hostsOf = async (): Promise<readonly string[]> => (await fleet.workloads.list()).map(({ node }) => node)

  const ports = await Promise.all(NAMES.map(() => reservePort()))
  for (const [at, name] of NAMES.entries()) {
    const options = ['--on', 'east', '--memory', '160MiB', '--port', `${ports[at]}:6379`, ...(name === 'db' ? ['--durable'] : [])]
    expect(await main('create', name, 'linux.img', ...options)).toBe(`${name} runs on east\n`)
  }
  for (const name of NAMES)
    await expect.poll(async () => Buffer.from((await fleet.machines.get(name).readConsole()).data).toString(), WAIT).toContain('READY')
  // Only the memory of each guest has its name, and none of these connections is opened again.
  const guests = await Promise.all(ports.map((port) => connectRedis(port)))
  onTestFinished(() => guests.forEach((one) => one[Symbol.dispose]()))
  for (const [at, guest] of guests.entries()) await guest.call('SET', 'name', NAMES[at] ?? '')
  const expectSameGuests = async (): Promise<void> => expect(await Promise.all(guests.map((one) => one.call('GET', 'name')))).toEqual(NAMES)
  const { nodes } = await fleet.call('fleet-security')
  expect(nodes.map(({ security }) => security)).toMatchObject([1, 2, 3].map(() => ({ withoutTls: [], hasTrustStore: true })))
  const watch = start('main.mjs', 'watch')
  await expect.poll(() => watch.printed, WAIT).toContain('web is on east')

  const cancelled = start('main.mjs', 'empty', 'east')
  cancelled.child.stdout.once('data', () => cancelled.child.kill('SIGINT'))
  expect(await cancelled.ended, cancelled.printed).toBe(130)
  expect(await main('refill', 'east')).toContain('web is on east already')
  await expectSameGuests()

  const emptied = await main('empty', 'east')
  expect(emptied).toMatch(/web: copying, [\d.]+ MiB sent[^]*east is empty\n$/)
  expect(mostAtOnce(emptied)).toBe(2)
  expect(await hostsOf()).toEqual(NAMES.map(() => expect.stringMatching(/west|north/)))
  await expect.poll(async () => (await fleet.machines.get('db').info()).durable?.keepers.toSorted(), WAIT).toEqual(['north', 'west'])
  await expectSameGuests()

  expect(await main('refill', 'east')).toContain('east has its machines back')
  expect(await hostsOf()).toEqual(['east', 'east', 'east'])
  await expectSameGuests()
  for (const name of NAMES)
    await expect.poll(() => watch.printed, WAIT).toMatch(new RegExp(`${name} moved to (west|north)[^]*${name} moved to east`))
  expect(watch.printed).not.toContain('failed-over')

  lab.child.kill('SIGINT')
  expect(await lab.ended, lab.printed).toBe(0)
  expect([processesIn(cwd), readdirSync(cwd).filter((name) => name.startsWith('lab-'))]).toEqual([[], []])
})
