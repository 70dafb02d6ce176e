// Two session daemons of libvirt stand for two hosts. Each sees its own directory at one path, as does its node, in namespaces of this user.
// The real migration runs with DWCP_LIBVIRT=1, and needs libvirtd, virsh, QEMU and user namespaces.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { fillGuest, type GuestLab, openGuestLab, startGuestClient } from '../src/guest.ts'
import { lastObject, run } from './command-line.ts'

const MAIN = join(import.meta.dirname, '..', 'dist', 'main.js')
const WAIT = { timeout: 120_000 }
const RECORDS = 5_000
const execute = promisify(execFile)

test.each([
  [['--connect', 'x', '--', '--parallel'], "--parallel changes QEMU's stream"],
  [['--connect', 'x', '--', '--persistent', '--comp-methods=xbzrle'], "--comp-methods changes QEMU's stream"],
  [['--connect', 'x', '--', '--tls'], "--tls changes QEMU's stream"],
  [['--connect', 'x', '--', '--postcopy'], "--postcopy changes QEMU's stream"],
  [['--connect', 'x', '--', '--dname', 'new', '--migrateuri', 'x'], '--migrateuri cannot be passed'],
  [['--connect', 'x', '--', '--dname'], '--dname needs a value'],
  [['--connect', 'x', 'web'], 'web cannot be passed'],
  [[], '--libvirt and --connect go together'],
])('migrate --libvirt refuses %j before it starts anything', async (words, message) => {
  const { status, stderr } = await run('migrate', '--libvirt', 'web', '--to', 'b', ...words)
  expect([status, stderr]).toEqual([2, expect.stringContaining(message)])
})

interface Host {
  readonly id: string
  readonly uri: string
  readonly address: string
  readonly home: string
}

async function openHost(lab: GuestLab, id: string, ...words: readonly string[]): Promise<Host> {
  const home = join(lab.directory, id)
  const shared = join(lab.directory, 'host')
  for (const directory of [shared, ...['config/libvirt', 'run', 'host'].map((name) => join(home, name))])
    mkdirSync(directory, { recursive: true })
  writeFileSync(join(home, 'config/libvirt/libvirtd.conf'), `host_uuid = "${randomUUID()}"\n`)
  writeFileSync(join(home, 'config/libvirt/qemu.conf'), 'stdio_handler = "file"\nmax_core = 0\n')
  await execute('qemu-img', ['create', '-q', '-f', 'qcow2', join(home, 'host/disk.qcow2'), '64M'])
  const env = {
    PATH: `${process.env['PATH']}:/usr/sbin`,
    HOME: home,
    XDG_CONFIG_HOME: join(home, 'config'),
    XDG_RUNTIME_DIR: join(home, 'run'),
  }
  const startOnHost = (...command: readonly string[]): ChildProcess => {
    // libvirtd runs in session mode only if it is not root.
    const script = 'mount --bind "$1" "$2" && shift 2 && exec unshare --map-user=65534 --map-group=65534 "$@"'
    const args = ['--map-root-user', '--mount', 'sh', '-c', script, 'sh', join(home, 'host'), shared, ...command]
    const child = spawn('unshare', args, { env, stdio: ['ignore', 'pipe', command[0] === 'libvirtd' ? 'ignore' : 'inherit'] })
    const closed = once(child, 'exit')
    onTestFinished(async () => void (child.kill('SIGKILL') && (await closed)))
    return child
  }
  startOnHost('libvirtd')
  const flags = ['--node-id', id, '--dir', join(home, 'node'), '--listen', '127.0.0.1:0', '--mode', 'internet', '--libvirt-sockets', shared]
  let printed = ''
  startOnHost(process.execPath, MAIN, 'node', ...flags, ...words).stdout?.on('data', (text) => (printed += text))
  const socket = join(home, 'run/libvirt/libvirt-sock')
  await expect.poll(() => existsSync(socket) && printed, WAIT).toContain('state in')
  return { id, home, uri: `qemu+unix:///session?socket=${socket}`, address: /listens on (\S+),/.exec(printed)?.[1] ?? '' }
}

async function domainXml(lab: GuestLab): Promise<string> {
  const { folder, definition } = await lab.define()
  const extra = lab.args.map((value) => `<qemu:arg value='${value.startsWith('virtio-net') ? `${value},addr=9` : value}'/>`)
  return `<domain type='qemu' xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>
    <name>web</name><memory unit='MiB'>192</memory><features><acpi/></features>
    <os><type arch='x86_64' machine='pc'>hvm</type><kernel>${folder}/vmlinuz</kernel><initrd>${folder}/initrd</initrd>
      <cmdline>${definition.args[definition.args.indexOf('-append') + 1]}</cmdline></os>
    <devices>
      <disk type='file'><driver type='qcow2'/><source file='${lab.directory}/host/disk.qcow2'/><target dev='vda' bus='virtio'/></disk>
      <serial type='file'><source path='${lab.directory}/host/console'/></serial>
    </devices>
    <qemu:commandline>${extra.join('')}</qemu:commandline>
  </domain>`
}

const virsh = async ({ uri }: Host, ...args: readonly string[]): Promise<string> =>
  (await execute('virsh', ['-c', uri, ...args])).stdout.trim()

function migrate(from: Host, to: Host, ...words: readonly string[]): ReturnType<typeof execute> {
  const args = ['migrate', '--libvirt', 'web', '--to', to.id, '--connect', to.uri, '--dir', join(from.home, 'node'), '--json', ...words]
  return execute(process.execPath, [MAIN, ...args], {
    timeout: 90_000,
    killSignal: 'SIGKILL',
    env: { ...process.env, LIBVIRT_DEFAULT_URI: from.uri },
  })
}

test.runIf(process.env['DWCP_LIBVIRT'] === '1')(
  'a domain moves there and back with its disk, and stays when it is told to',
  { timeout: 600_000 },
  async () => {
    const lab = await openGuestLab()
    onTestFinished(async () => lab[Symbol.asyncDispose]())
    const a = await openHost(lab, 'a')
    const b = await openHost(lab, 'b', '--join', a.address)
    const places = async (): Promise<readonly string[]> =>
      Promise.all([a, b].map((host) => virsh(host, 'list', '--name', '--state-running')))
    writeFileSync(join(lab.directory, 'web.xml'), await domainXml(lab))
    await virsh(a, 'create', join(lab.directory, 'web.xml'))
    const bootId = await lab.bootId()
    await fillGuest(lab.redisPort, RECORDS)
    await lab.writeFiles(16)
    using client = await startGuestClient(lab.redisPort, { records: RECORDS })

    const cancelled = migrate(a, b, '--', '--copy-storage-all', '--bandwidth', '1')
    cancelled.child.stdout?.once('data', () => cancelled.child.kill('SIGINT'))
    await expect(cancelled).rejects.toMatchObject({ stdout: expect.stringContaining('ERR_CLI_INTERRUPTED') })
    await expect(migrate(a, { ...b, uri: a.uri })).rejects.toMatchObject({ stdout: expect.stringContaining('virsh says') })
    expect(await places()).toEqual(['web', ''])

    const wireBytes: number[] = []
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      client.takeLongestWaitMs()
      const report = lastObject({ stdout: String((await migrate(from, to, '--downtime', '300ms', '--', '--copy-storage-all')).stdout) })
      await client.answers(20)
      const { rawBytes, diskBytes, totalMs } = report
      console.info(
        JSON.stringify({ to: to.id, rawBytes, wireBytes: report['wireBytes'], diskBytes, totalMs, waitMs: client.takeLongestWaitMs() }),
      )
      expect(await places()).toEqual(to === b ? ['', 'web'] : ['web', ''])
      expect(diskBytes).toBeGreaterThan(0)
      wireBytes.push(Number(report['wireBytes']))
      expect(await lab.checkFiles()).toEqual({ good: expect.toSatisfy((good: number) => good > 0), bad: 0 })
    }
    expect([await lab.bootId(), await client.checkRecords(), client.wrong]).toEqual([bootId, expect.any(Number), 0])
    expect(wireBytes[1]).toBeLessThan((wireBytes[0] ?? 0) / 3)
    expect([a, b].flatMap(({ home }) => readdirSync(join(home, 'host')).filter((name) => /\.(memory|disks)$/.test(name)))).toEqual([])
    await virsh(a, 'destroy', 'web')
  },
)
