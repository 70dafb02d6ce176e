// Machines that one command makes from a disk image, on nodes whose folders of definitions stay empty. The guest is a boot sector.
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'

const hasQemu = (await inspectHost()).problem === undefined
const WAIT = { timeout: 60_000, interval: 1000 }
const LONG = { timeout: 900_000 }
const PASSWORD = 'opensesame'

/** Opens nodes, and writes an image whose guest prints "up" on its console and sleeps. */
async function setUp<const Id extends string>(...ids: readonly Id[]) {
  const home = await openHome()
  onTestFinished(() => {
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
  const machines = join(home, 'definitions')
  mkdirSync(machines)
  const image = Buffer.alloc(1 << 20)
  image.write('baf803b075eeb070eefaf4', 'hex')
  image.write('55aa', 510, 'hex')
  const file = (name: string, content: string | Buffer): string => (writeFileSync(join(home, name), content), join(home, name))
  const ports = await Promise.all(ids.map(() => reservePort()))
  const started = await Promise.all(
    ids.map((id, at) => {
      const group = ids.length > 1 ? ['--group', ids.join(), '--join', `127.0.0.1:${ports[(at + 1) % ids.length]}`] : []
      return startIn(home, 'node', '--node-id', id, '--machines', machines, '--listen', `127.0.0.1:${ports[at]}`, ...group)
    }),
  )
  const nodeOf = (id: Id) => started[ids.indexOf(id)] as (typeof started)[number]
  const on = async (id: Id, ...words: readonly string[]): Promise<string> => {
    const { status, stderr, stdout } = await nodeOf(id).dwcp(...words)
    if (status !== 0) throw new Error(stderr + stdout)
    return stdout
  }
  const folderOf = (id: Id, name = 'db'): string => machineDirectory(join(home, 'dwcp', id, 'machines'), name)
  const read = (id: Id, disk: string, name = 'db'): string => {
    execFileSync('qemu-img', ['convert', '-U', '-f', 'qcow2', join(folderOf(id, name), `${disk}.qcow2`), join(machines, 'read')])
    return readFileSync(join(machines, 'read'), 'latin1')
  }
  const argumentsOf = (id: Id): string =>
    readFileSync(`/proc/${Number(readFileSync(join(folderOf(id), 'pid')))}/cmdline`, 'utf8').replaceAll('\0', ' ')
  /** The files of the nodes that have cloud-init's data, other than its drives and their snapshots. */
  const leaks = (): string[] =>
    String(
      spawnSync('grep', [
        '-rlsD',
        'skip',
        '--exclude=*.qcow2',
        '--exclude=kept.journal',
        '--exclude=*.snapshot',
        PASSWORD,
        join(home, 'dwcp'),
      ]).stdout,
    )
      .split('\n')
      .concat(started.map((node) => (node.printed().includes(PASSWORD) ? 'a log' : '')))
      .filter(Boolean)
  const [first] = ids as readonly [Id]
  await expect.poll(() => on(first, 'fleet', '--check'), WAIT).toContain(`${ids.length} of ${ids.length} alive`)
  return { home, image: file('os.raw', image), file, nodeOf, on, folderOf, read, argumentsOf, leaks }
}

test.runIf(hasQemu)('a definition and its pending change outlast a move, a failover and a restore', LONG, async () => {
  const { argumentsOf, file, folderOf, home, image, leaks, nodeOf, on, read } = await setUp('a', 'b', 'c')
  const seed = (word: string): string[] => ['--cloud-init', file('user.yaml', `#cloud-config\npassword: ${PASSWORD}-${word}\n`)]
  const disks = ['--disk', '4MiB', '--data-disk', 'logs:2MiB', '--data-disk', 'data:2MiB']
  const options = ['--memory', '32MiB', '--port', `${await reservePort()}:22`, ...disks, ...seed('one')]
  expect(await on('a', 'start', '--machine', 'db', '--disk-image', image, '--on', 'b', '--durable', ...options)).toContain('db runs on b')
  await expect.poll(() => on('a', 'console', 'db', '--history'), WAIT).toContain('up')
  expect(read('b', 'cloud-init')).toContain(`${PASSWORD}-one`)
  await expect.poll(() => on('a', 'fleet', '--check'), WAIT).toBeTruthy()

  const PENDING = 'memory 48MiB, no disk logs, new data for cloud-init'
  expect(await on('a', 'start', '--machine', 'db', '--memory', '48MiB', '--data-disk', 'logs:delete', ...seed('two'))).toContain(PENDING)
  const seen = async (): Promise<{ node: 'a' | 'b' | 'c'; pending?: string; status: string }> =>
    JSON.parse(await on('a', 'fleet', '--json')).workloads[0]
  await on('a', 'migrate', 'db', '--to', 'c', '--exceed-downtime')
  await expect.poll(seen, WAIT).toMatchObject({ node: 'c', status: 'running', pending: expect.stringContaining(PENDING) })

  // Only the replica's own note can keep this one.
  await on('c', 'start', '--machine', 'db', '--cpus', '2')
  await nodeOf('c').stop('SIGKILL')
  for (const pid of processesIn(folderOf('c'))) process.kill(pid, 'SIGKILL')
  await expect.poll(seen, WAIT).toMatchObject({ node: expect.stringMatching(/a|b/), pending: expect.stringContaining('48MiB, cpus 2') })
  const { node } = await seen()
  expect(argumentsOf(node)).toContain('serial=logs')
  expect(read(node, 'cloud-init')).toContain(`${PASSWORD}-one`)

  await on('a', 'stop', 'db', '--timeout', '0s')
  await on('a', 'start', '--machine', 'db', '--no-durable')
  expect(read(node, 'cloud-init')).toContain(`${PASSWORD}-two`)
  expect(argumentsOf(node)).toMatch(/-smp 2 -m 49152K.*serial=root.*serial=data/)
  expect(argumentsOf(node)).not.toContain('logs')
  expect(readdirSync(`${folderOf(node)}.saved`)).toEqual([expect.stringContaining('disk-logs.qcow2')])
  expect(await on(node, 'ps')).not.toContain('pending')

  await on('a', 'stop', 'db', '--timeout', '0s')
  await expect(on('a', 'start', '--machine', 'db', '--disk-image', file('other.raw', Buffer.alloc(4096, 1)))).rejects.toThrow(
    'another image',
  )
  await expect(on('a', 'start', '--machine', 'db', '--cpu', 'none-such', '--data-disk', 'more:1MiB')).rejects.toThrow('none-such')
  execFileSync('qemu-io', ['-c', 'write -P 0x64 0 4k', join(folderOf(node), 'disk-data.qcow2')])
  const other = node === 'a' ? 'b' : 'a'
  await on('a', 'migrate', 'db', '--to', other)
  await on(other, 'backup', 'run', '--to', join(home, 'backups'))
  await expect(on('a', 'delete-disks', 'db', '--yes')).rejects.toThrow('kept an old copy of db on c')
  await on(node, 'backup', 'restore', '--from', join(home, 'backups'), '--workload', 'db', '--yes')
  await on(node, 'start', 'db')
  expect(argumentsOf(node)).toMatch(/49152K.*serial=data/)
  expect(read(node, 'disk-data')).toMatch(/^d{4096}/)
  expect(leaks()).toEqual([])
  expect(await on('a', 'audit', 'list', '--json')).not.toContain(PASSWORD)
})

test.runIf(hasQemu)('a spec makes a machine, keeps its cloud-init as a secret, and changes it at the next start', LONG, async () => {
  const { argumentsOf, file, leaks, on, read } = await setUp('a', 'b')
  const apply = (word: string, keys: object = {}): Promise<string> => {
    file('user.yaml', `#cloud-config\npassword: ${PASSWORD}-${word}\n`)
    const machine = { diskImage: 'os.raw', memory: '32MiB', disk: '4MiB', cloudInit: { userData: 'user.yaml' }, ...keys }
    return on('a', 'apply', file('db.json', JSON.stringify({ kind: 'workload', name: 'db', ...machine })), '--wait')
  }
  const seen = async (): Promise<{ node: 'a' | 'b'; pending?: string; epoch: number }> =>
    JSON.parse(await on('a', 'fleet', '--json')).workloads[0]
  await apply('one')
  const { epoch, node } = await seen()
  const seed = read(node, 'cloud-init')
  expect(seed).toContain(`${PASSWORD}-one`)
  expect(await apply('one')).toContain('unchanged')
  await expect(on('a', 'start', '--machine', 'db', '--cpus', '2')).rejects.toThrow('a spec defines db')
  await expect(apply('one', { disks: ['/dev/sda'] })).rejects.toThrow('NAME:SIZE')

  await apply('one', { memory: '48MiB', disks: ['data:2MiB'] })
  await expect.poll(seen, WAIT).toMatchObject({ epoch, pending: expect.stringMatching(/memory 48MiB, disk data:2MiB$/) })
  await expect.poll(() => on('a', 'explain', 'db'), WAIT).toContain('at its next start')
  await on('a', 'stop', 'db', '--timeout', '0s')
  await on('a', 'start', 'db')
  expect(argumentsOf(node)).toMatch(/49152K.*serial=data/)
  expect(read(node, 'cloud-init') === seed).toBe(true)

  await apply('two', { memory: '48MiB', disks: ['data:2MiB'] })
  await expect.poll(seen, WAIT).toMatchObject({ pending: expect.stringContaining('gets new data for cloud-init') })
  expect(read(node, 'cloud-init')).toContain(`${PASSWORD}-one`)
  await on('a', 'stop', 'db', '--timeout', '0s')
  await on('a', 'start', 'db')
  expect(read(node, 'cloud-init')).toContain(`${PASSWORD}-two`)

  await on('a', 'snapshot', 'take', 'db', 'now')
  await on('a', 'snapshot', 'clone', 'db', 'twin', '--port', `${await reservePort()}:22`)
  expect(read(node, 'cloud-init', 'twin')).toMatch(/"local-hostname":"twin"/)
  expect(leaks()).toEqual([])
  expect((await on('a', 'audit', 'list', '--json')) + (await on('a', 'history', 'db', '--json'))).not.toContain(PASSWORD)
})

test.runIf(hasQemu && IS_WHOLE)('an image above 4 GiB arrives whole', LONG, async () => {
  const { folderOf, image, on } = await setUp('a')
  const descriptor = openSync(image, 'r+')
  writeSync(descriptor, Buffer.alloc(1 << 20, 7), 0, 1 << 20, 2 ** 32 + 4096)
  closeSync(descriptor)
  await on('a', 'start', '--disk-image', image, '--memory', '32MiB')
  expect(String(execFileSync('qemu-img', ['compare', '-U', image, join(folderOf('a', 'os'), 'disk-root.qcow2')]))).toContain('identical')
})

test.runIf(hasQemu)('exported disks boot under plain QEMU, and begin the machine of a spec', LONG, async () => {
  const { file, home, image, on, read } = await setUp('a', 'b')
  const disks = ['--disk', '4MiB', '--data-disk', `data=${file('data.raw', 'rows'.repeat(128))}`, '--data-disk', 'logs:2MiB']
  const db = ['start', '--machine', 'db', '--disk-image', image, '--memory', '32MiB', ...disks]
  const empty = file('empty.raw', '')
  await expect(on('a', ...db, '--data-disk', `more=${empty}`)).rejects.toThrow(`--data-disk more=${empty}: the image cannot be used`)
  await expect(on('a', ...db, '--data-disk', empty)).rejects.toThrow(`as in data=${empty}`)
  await on('a', ...db)
  const out = join(home, 'out')
  expect(await on('a', 'export-disks', 'db', out)).toMatch(/disk-root.qcow2 +4.*disk-data.qcow2 +1.*disk-logs.qcow2 +2.*cloud-init.qcow2/s)
  await expect(on('a', 'export-disks', 'db', out)).rejects.toThrow('replaces no file')
  expect(readdirSync(out)).toHaveLength(4)

  const words = ['-nodefaults', '-display', 'none', '-serial', 'stdio', '-drive', `file=${out}/disk-root.qcow2,if=virtio,snapshot=on`]
  const qemu = spawn('qemu-system-x86_64', words)
  onTestFinished(() => void qemu.kill())
  let printed = ''
  qemu.stdout.on('data', (text) => (printed += text))
  await expect.poll(() => printed, WAIT).toContain('up')

  const copy = { kind: 'workload', name: 'copy', diskImage: 'out/disk-root.qcow2', memory: '32MiB', disk: '4MiB' }
  const apply = (diskImages: object) => on('a', 'apply', file('copy.json', JSON.stringify({ ...copy, diskImages })), '--wait')
  await apply({ data: 'out/disk-data.qcow2' })
  const { workloads } = JSON.parse(await on('a', 'fleet', '--json'))
  const { node } = workloads.find(({ id }: { id: string }) => id === 'copy')
  expect(read(node, 'disk-data', 'copy').replaceAll('\0', '')).toBe('rows'.repeat(128))
  await expect(apply({ data: 'data.raw' })).rejects.toThrow('diskImages')
  await on('a', 'stop', 'copy', '--timeout', '0s')
  await expect(on('a', 'start', 'copy', '--on', 'a')).rejects.toThrow('A stopped workload starts where its state is')
  await on('a', 'start', 'copy')
})
