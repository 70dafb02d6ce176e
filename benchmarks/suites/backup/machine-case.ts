import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import { mkdir, mkdtemp, open, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { removeAtExit } from '../../harness/cleanup.js'
import { randomBytes, randomIntegers } from '../../harness/data.js'
import { runProgram } from '../../harness/program.js'
import type { Case, Measurement, OpenCase, SuiteContext } from '../../harness/suite.js'
import { Cluster } from './cluster.js'

const MIB = 1 << 20
const PAGE_BYTES = 4096
const STEP_BYTES = 16 * MIB
const SEED = 50
/** The member that writes and restores the backups, and the one that runs the machine. */
const WRITER = 'a'
const HOST = 'b'

/** The second backup of a running machine beside its first. There is no such case on a host without QEMU. */
export async function machineCases(context: SuiteContext): Promise<readonly Case[]> {
  const name = 'a machine with 4 GiB on its disk, 1 % changed'
  const { problem } = await inspectHost()
  if (problem !== undefined && context.wanted(name)) context.note(`No machine was backed up: ${problem}`)
  const metrics = [
    { name: 'time', unit: 'ms', better: 'lower', exact: false },
    { name: 'added', unit: 'B', better: 'lower', exact: false },
  ] as const
  return problem === undefined ? [{ name, metrics, warmups: 0, open: openMachine }] : []
}

async function openMachine(context: SuiteContext): Promise<OpenCase> {
  const dataBytes = (context.short ? 16 : 4096) * MIB
  context.note(
    "The machine's disk has 20 GiB, and another member writes the backup. The changed pages of 4 KiB lie anywhere in the data, and are written through QEMU's monitor between the backups. Each second backup is restored and compared with the disk.",
  )
  const root = await mkdtemp(join(tmpdir(), 'dwcp-bench-backup-'))
  const cluster = new Cluster()
  const removal = removeAtExit({ removeNow: () => removeAll(root) })
  const dispose = async (): Promise<void> => {
    await cluster[Symbol.asyncDispose]()
    removal[Symbol.dispose]()
    removeAll(root)
  }
  const to = join(root, 'place')
  const folder = join(root, `${HOST}-definitions`)
  const diskOf = (member: string, id: string): string => join(directoryOf(root, member, id), 'disk-0.qcow2')
  const backUp = async (isDelta: boolean): Promise<Measurement> => {
    await runProgram('sync', ['--file-system', root])
    const startMs = performance.now()
    const report = await cluster.call('backup.run', { to }, WRITER)
    const time = performance.now() - startMs
    if (report.machines?.join() !== 'db' || report.isDelta !== isDelta) throw new Error(`the backup is wrong: ${JSON.stringify(report)}`)
    return { time, added: report.storedBytes }
  }
  let runs = 0
  const first = (): Promise<Measurement> => rm(to, { recursive: true, force: true }).then(() => backUp(false))
  const second = async (): Promise<Measurement> => {
    await changePages(folder, dataBytes / PAGE_BYTES, SEED - ++runs)
    const measurement = await backUp(true)
    await cluster.call('backup.restore', { from: to, workload: 'db', as: 'copy', isConfirmed: true }, WRITER)
    await runProgram('qemu-img', ['compare', '-U', diskOf(HOST, 'db'), diskOf(WRITER, 'copy')])
    await cluster.call('stop', { workload: 'copy', timeoutMs: 0 }, WRITER)
    await cluster.call('delete-disks', { workload: 'copy' }, WRITER)
    return measurement
  }
  try {
    for (const member of [WRITER, HOST]) await mkdir(join(root, `${member}-definitions`))
    await define(folder, dataBytes)
    await cluster.start(root, [WRITER, HOST], (id) => ({ machines: join(root, `${id}-definitions`) }))
    await cluster.call('run-machine', { machine: 'db' }, HOST)
    await rm(join(folder, 'data.raw'))
  } catch (error) {
    await dispose()
    throw error
  }
  return {
    data: { kind: 'a disk of random pages', bytes: dataBytes, seed: SEED, changedRatio: 0.01 },
    // They take turns in this order, so each second backup builds on the first one before it.
    contenders: [
      { name: 'first backup', ours: false, timeoutMs: 600_000, run: first },
      { name: 'second backup', ours: true, timeoutMs: 600_000, run: second },
    ],
    [Symbol.asyncDispose]: dispose,
  }
}

/** The firmware halts at once, so the guest takes no processor time. */
async function define(folder: string, dataBytes: number): Promise<void> {
  await using data = await open(join(folder, 'data.raw'), 'w')
  for (let step = 0; step < dataBytes / STEP_BYTES; step++) await data.appendFile(randomBytes(SEED + step, STEP_BYTES))
  await writeFile(join(folder, 'rom'), Buffer.alloc(65536, 0xf4))
  const args = ['-nodefaults', '-bios', 'rom', '-qmp', 'unix:user.sock,server=on,wait=off']
  const disks = [{ size: '20GiB', from: 'data.raw' }]
  await writeFile(join(folder, 'db.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', disks, args }))
}

/** Writes new random bytes into 1 % of the pages, as the guest's driver would. */
async function changePages(folder: string, pages: number, seed: number): Promise<void> {
  const socket = connect(join(folder, 'user.sock'))
  using _socket = { [Symbol.dispose]: () => void socket.destroy() }
  await once(socket, 'connect')
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]()
  const ask = async (execute: string, values?: object): Promise<void> => {
    socket.write(JSON.stringify({ execute, arguments: values }))
    // Events and the greeting come between the answers.
    for (let line = ''; !line.startsWith('{"return"'); line = (await lines.next()).value ?? '{"error": "QEMU has hung up"}')
      if (line.startsWith('{"error"')) throw new Error(`QEMU has refused ${execute}: ${line}`)
  }
  const onDisk = (command: string): Promise<void> =>
    ask('human-monitor-command', { 'command-line': `qemu-io -d /machine/peripheral-anon/device[0]/virtio-backend "${command}"` })
  await ask('qmp_capabilities')
  const draw = randomIntegers(seed)
  const chosen = new Set<number>()
  while (chosen.size < pages / 100) chosen.add(draw(pages))
  const bytes = randomBytes(seed, chosen.size * PAGE_BYTES)
  await using source = await open(join(folder, 'page'), 'w')
  for (const [index, page] of [...chosen].entries()) {
    await source.write(bytes, index * PAGE_BYTES, PAGE_BYTES, 0)
    await onDisk(`write -q -s page ${page * PAGE_BYTES} ${PAGE_BYTES}`)
  }
  await onDisk('flush')
}

/** A QEMU outlives its node. */
function removeAll(root: string): void {
  for (const directory of [directoryOf(root, HOST, 'db'), directoryOf(root, WRITER, 'copy')]) {
    try {
      const pid = Number(readFileSync(join(directory, 'pid'), 'utf8'))
      if (readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(root)) process.kill(pid, 'SIGKILL')
    } catch {
      // It has ended, or was never started.
    }
  }
  rmSync(root, { recursive: true, force: true, maxRetries: 3 })
}

function directoryOf(root: string, member: string, id: string): string {
  return machineDirectory(join(root, member, 'machines'), id)
}
