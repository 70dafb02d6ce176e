// Volumes and new versions of an image, on nodes that are processes. Each test boots many times, so they run only in the long form.
import { type ChildProcess, execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { WorkloadStatus } from '@dwcp/core'
import { findKernel, inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { IS_WHOLE } from '@dwcp/sim'
import { describe, expect, onTestFinished, test } from 'vitest'
import { run } from '../command-line.ts'
import { processesIn } from '../qemu-processes.ts'
import { twoBuilds } from '../two-builds.ts'
import { file, folder, symlink, writeLayout } from './containers/layer-tar.ts'

const kernel = findKernel()
const canBoot = kernel.isPresent && (await inspectHost()).problem === undefined
const LONG = { timeout: 1_500_000 }
const WAIT = { timeout: 240_000, interval: 500 }
const QUICK = ['--healthy-for', '2s']
const { directoryOf, start } = twoBuilds('')

/** Each boot adds its version to a file in the volume and to one outside, and prints both. */
const SERVER = `trap 'exit 0' TERM
echo $VERSION >>/var/data/boots; echo $VERSION >>/tmp/own; sync
echo "$VERSION$WORD has" $(cat /var/data/boots) and $(cat /tmp/own) with $(stat -c '%u:%g %a' /var/data/) $(ls -A /var/data/)
[ ! -d "/odd, it's" ] || echo size $(df -m "/odd, it's" | awk 'END { print int($2 / 100) }')
[ $VERSION != ends ] || exit 7
[ $VERSION = deaf ] || httpd -p 80 -h /var/data
while :; do sleep 0.2; done`

function image(version: string, config: object = {}): string {
  // In an archive of cpio, the length of a file is 56 bytes before its name.
  const initrd = readFileSync(join(kernel.folder, 'initrd'))
  const at = initrd.indexOf('bin/busybox\0')
  const busybox = initrd
    .subarray(initrd.indexOf('\x7fELF', at))
    .subarray(0, Number.parseInt(initrd.toString('latin1', at - 56, at - 48), 16))
  const owner = { uid: 70, gid: 71 }
  const programs = [folder('bin'), file('bin/busybox', busybox, { mode: 0o755 }), symlink('bin/sh', 'busybox'), file('server', SERVER)]
  const data = [
    folder('var'),
    symlink('var/data', '/real'),
    folder('real', { ...owner, mode: 0o750 }),
    file(`real/of-${version}`, '', owner),
  ]
  const all = { Cmd: ['sh', '/server'], Env: [`VERSION=${version}`], User: '70:71', Volumes: { '/var/data/': {} }, ...config }
  // The layers of each version have another length, so that its file system begins elsewhere.
  writeLayout(directoryOf(version), all, [programs, [...data, file('filler', Buffer.alloc(version.length << 20, 1))]])
  return directoryOf(version)
}

async function on(id: string, ...[command = '', ...words]: readonly string[]): Promise<string> {
  const { status, stderr, stdout } = await run(...command.split(' '), '--dir', directoryOf(id), ...words)
  if (status !== 0) throw new Error(stderr + stdout)
  return stdout
}
/** Runs an upgrade in a process of its own, since only one command at a time can run in this one. Resolves to its error. */
const failureOfUpgrade = (...words: readonly string[]): Promise<string> =>
  new Promise((resolve) => {
    const main = join(import.meta.dirname, '../../dist/main.js')
    execFile(process.execPath, [main, 'upgrade', 'app', '--dir', directoryOf('a'), ...words], (error) => resolve(error?.message ?? ''))
  })
const statusOn = async (id: string, name = 'app'): Promise<WorkloadStatus | undefined> =>
  JSON.parse(await on(id, 'ps', '--json')).nodes[0].workloads.find((one: WorkloadStatus) => one.id === name)
const logged = (id: string, text: string, name = 'app') => expect.poll(() => on(id, 'logs', name), WAIT).toContain(text)
const diskOf = (id: string, index: number): string =>
  join(machineDirectory(join(directoryOf(id), 'machines'), 'app'), `disk-${index}.qcow2`)

function nodeWords(...more: readonly string[]): readonly string[] {
  const machines = directoryOf('definitions')
  mkdirSync(machines, { recursive: true })
  return ['node', '--machines', machines, ...more]
}

async function loseHost(id: string, child: ChildProcess): Promise<void> {
  const exit = once(child, 'exit')
  const guests = processesIn(join(directoryOf(id), 'machines'))
  child.kill('SIGKILL')
  for (const pid of guests) process.kill(pid, 'SIGKILL')
  await exit
}

function endGuestsAfterwards(): void {
  const home = directoryOf('')
  onTestFinished(() => {
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
}

describe.skipIf(!canBoot || !IS_WHOLE)('a volume', () => {
  test('passes to new versions, which are rolled back if they fail, and is neither dropped nor made anew', LONG, async () => {
    endGuestsAfterwards()
    await start('today', 'a', nodeWords())
    await on(
      'a',
      'start',
      '--image',
      image('1'),
      '--id',
      'app',
      '--port',
      '0:80',
      '--restart',
      'always',
      '--volume',
      "odd:/odd, it's:150MiB",
    )
    await logged('a', '1 has 1 and 1 with 70:71 750 boots of-1')
    await logged('a', 'size 1')
    expect(await on('a', 'ps')).toContain('app: volume data at /var/data, 8')
    const first = (await statusOn('a'))?.image?.id
    await expect(on('a', 'discard-upgrade', 'app', '--yes')).rejects.toThrow('no former version')

    await on('a', 'grow-disk', 'app', '350MiB', '--disk', '2')
    expect(await on('a', 'upgrade', 'app', '--image', image('two'), '--env', 'WORD=!', ...QUICK)).toContain('now')
    await logged('a', 'two! has 1 two and two with 70:71 750 boots of-1')
    await logged('a', 'size 3')
    const second = (await statusOn('a'))?.image
    expect(second).toMatchObject({ formerId: first, volumes: [{ name: 'odd', sizeBytes: 350 << 20 }, { name: 'data' }] })
    await on('a', 'upgrade', 'app', '--image', image('two'))
    await expect(on('a', 'upgrade', 'app', '--image', image('more', { Volumes: { '/more': {} } }))).rejects.toThrow('--volume more:/more')
    await expect(on('a', 'upgrade', 'app', '--image', image('none', { Cmd: [] }))).rejects.toThrow('names no command')
    expect(await on('a', 'discard-upgrade', 'app', '--yes')).toContain(`runs its former image ${first?.slice(0, 12)}`)
    await logged('a', '1 has 1 two 1 and 1 1 with')

    await expect(on('a', 'upgrade', 'app', '--image', image('ends'), ...QUICK)).rejects.toThrow('ended with the status 7')
    await logged('a', '1 has 1 two 1 ends 1 and 1 1 1 with')
    const late = on('a', 'upgrade', 'app', '--image', image('deaf'), '--health-deadline', '3s')
    await expect(late).rejects.toThrow('does not listen on the port 80')
    await logged('a', '1 has 1 two 1 ends 1 deaf 1 and')
    expect((await statusOn('a'))?.image).toMatchObject({ id: first, failure: { reason: expect.stringContaining('port 80') } })

    // This start names no volume, and its image declares none.
    await on('a', 'stop', 'app')
    await on('a', 'start', '--image', image('bare', { Volumes: {} }), '--id', 'app')
    await logged('a', 'bare has 1 two 1 ends 1 deaf 1 bare and bare with')
    await expect.poll(async () => (await statusOn('a'))?.image?.formerId, WAIT).toBe(first)
    // The first root is written again, beside the kernel.
    await on('a', 'upgrade', 'app', '--image', image('longest'), '--health-port', '80', ...QUICK)
    await logged('a', 'deaf 1 bare longest and longest with')

    await on('a', 'stop', 'app')
    execFileSync('qemu-io', ['-c', 'write -z 1M 4k', diskOf('a', 3)])
    await on('a', 'start', '--machine', 'app')
    await expect.poll(() => on('a', 'ps'), WAIT).toContain('the file system of the volume data is damaged')
    expect(readFileSync(diskOf('a', 3)).includes('deaf\n1\nbare\nlongest\n')).toBe(true)
  })

  test('of a durable machine is kept through a failover in a trial, a move, and a restore', LONG, async () => {
    endGuestsAfterwards()
    const group = nodeWords('--group', 'a,b,c')
    const a = await start('today', 'a', group)
    await Promise.all(['b', 'c'].map((id) => start('today', id, [...group, '--join', a.address])))
    await expect.poll(() => on('a', 'fleet'), WAIT).toContain('3 of 3 alive')
    await on('a', 'start', '--image', image('1'), '--id', 'app', '--durable', '--replicas', '1', '--failover-after', '10s')
    await logged('a', '1 has 1 and 1')
    await expect.poll(async () => (await statusOn('a'))?.durable?.keepers.length, WAIT).toBe(2)
    const { durable, epoch } = (await statusOn('a')) ?? {}
    const keeper = durable?.keepers.find((id) => id !== 'a') ?? ''
    const third = keeper === 'b' ? 'c' : 'b'

    // This node sends the image to the owner.
    await on(third, 'upgrade', 'app', '--image', image('two'), ...QUICK)
    const cut = failureOfUpgrade('--image', image('three'), '--healthy-for', '20s')
    await logged('a', 'three has 1 two three and three')
    expect(await statusOn('a')).toMatchObject({ epoch, durable: { condition: 'running', keepers: durable?.keepers } })
    await expect.poll(async () => (await statusOn('a'))?.durable?.unsafeBytes, WAIT).toBe(0)
    const trialId = (await statusOn('a'))?.image?.trialId
    await loseHost('a', a.child)
    expect(await cut).toContain('hung up')
    await logged(keeper, 'three has 1 two three three and three three')
    await expect.poll(async () => (await statusOn(keeper))?.image?.id, WAIT).toBe(trialId)
    await expect.poll(async () => (await statusOn(keeper))?.durable?.condition, WAIT).toBe('running')
    await on(keeper, 'copies', 'app', '--verify')

    await on(keeper, 'migrate', 'app', '--to', third, '--exceed-downtime')
    await on(keeper, 'discard-upgrade', 'app', '--yes')
    await logged(third, 'two has 1 two three three two and two two')
    await on(third, 'backup run', '--to', directoryOf('backups'))
    await on(third, 'stop', 'app')
    await on(third, 'backup restore', '--from', directoryOf('backups'), '--workload', 'app', '--as', 'copy', '--yes')
    await logged(third, 'two has 1 two three three two two and two two two', 'copy')
  })

  test('gives the room of deleted files back to the host, as the root does', LONG, async () => {
    endGuestsAfterwards()
    await start('today', 'a', nodeWords())
    const files = '/var/data/log /tmp/log'
    const command = `for file in ${files}; do yes | head -c 40000000 >$file; done; sync; echo full; sleep 9; rm ${files}; sync; sleep 999`
    await on('a', 'start', '--image', image('1', { Cmd: ['sh', '-c', command] }), '--id', 'app')
    await logged('a', 'full')
    const taken = () => [0, 2].map((disk) => statSync(diskOf('a', disk)).blocks * 512)
    const full = taken()
    await expect.poll(() => taken().map((bytes, at) => (full[at] ?? 0) - bytes > 35e6), WAIT).toEqual([true, true])
  })

  test('comes back from an old copy, and a node without one needs no kernel to be sent', LONG, async () => {
    endGuestsAfterwards()
    const a = await start('today', 'a', nodeWords())
    await Promise.all(['b', 'c'].map((id) => start('today', id, nodeWords('--join', a.address))))
    await expect.poll(() => on('a', 'fleet'), WAIT).toContain('3 of 3 alive')
    await on('a', 'start', '--image', image('1'), '--id', 'app')
    await logged('a', '1 has 1 and 1')
    const kernelOnly = /\b(1[5-9]|2\d)[.\d]* MiB of the disks in their image/
    expect(await on('a', 'migrate', 'app', '--to', 'b', '--exceed-downtime')).toMatch(kernelOnly)
    await on('b', 'stop', 'app')
    expect(await on('b', 'migrate', 'app', '--to', 'a')).toMatch(/MiB of the disks in an old copy/)
    expect(await on('a', 'migrate', 'app', '--to', 'c')).toMatch(kernelOnly)
    await on('c', 'start', '--machine', 'app')
    await logged('c', '1 has 1 1 and 1 1')
  })

  test('that is added later takes the files at its path, without which another image is refused', LONG, async () => {
    endGuestsAfterwards()
    await start('today', 'a', nodeWords())
    const begin = (version: string, ...words: string[]) =>
      on('a', 'start', '--image', image(version, { Volumes: {} }), '--id', 'app', ...words)
    await begin('1')
    await logged('a', '1 has 1 and')
    await on('a', 'stop', 'app')
    await expect(begin('two')).rejects.toThrow('--volume NAME:PATH')
    // This start leaves a disk of 8 GiB behind.
    await expect(begin('1', '--cpu', 'nonsense', '--volume', 'typo:/typo')).rejects.toThrow('nonsense')
    await begin('1', '--volume', 'kept:/var/data:64MiB')
    await logged('a', '1 has 1 1 and')
    expect((await statusOn('a'))?.image?.volumes).toMatchObject([{ name: 'kept', sizeBytes: 64 << 20 }])
    await on('a', 'stop', 'app')
    await begin('1', '--volume', 'twin:/real')
    await expect.poll(() => on('a', 'ps'), WAIT).toContain('would hide another volume')
    await begin('two', '--volume', 'twin:/twin')
    await logged('a', 'two has 1 1 two and two')
    // A trial is given a second boot, and no third.
    await on('a', 'upgrade', 'app', '--image', image('two', { Volumes: {} }))
    const cut = failureOfUpgrade('--image', image('slow'), '--healthy-for', '1h')
    for (const boots of ['two slow and', 'two slow slow and']) {
      await logged('a', boots)
      await on('a', 'end', 'app')
      await on('a', 'start', '--machine', 'app')
    }
    expect(await cut).toContain('during the trial')
    await logged('a', 'two has 1 1 two slow slow two and two two')
    await expect.poll(() => on('a', 'ps'), WAIT).toContain('its trial was cut short twice')
  })
})
