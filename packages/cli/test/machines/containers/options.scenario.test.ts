// Calls to other hosts, deleted volumes, and the mounts of a version that is rolled back to, with nodes that are processes.
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, watch, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import type { WorkloadStatus } from '@dwcp/core'
import { machineDirectory } from '@dwcp/core/internal/machines'
import { describe, expect, onTestFinished, test } from 'vitest'
import { run } from '../../command-line.ts'
import { processesIn } from '../../qemu-processes.ts'
import { twoBuilds } from '../../two-builds.ts'
import { canBoot, writeScriptImage } from '../script-image.ts'

const WAIT = { timeout: 240_000, interval: 500 }
/** A guest never reaches 127.0.0.1, so a call needs this address on the loopback of a network namespace (CONTRIBUTING.md). */
const OUTSIDE = '192.0.2.1'
const hasOutside = networkInterfaces()['lo']?.some(({ address }) => address === OUTSIDE) === true
const { directoryOf, start } = twoBuilds('')

const imageOf = (name: string, script: string, config?: object): string =>
  writeScriptImage(directoryOf(name), `trap 'exit 0' TERM\n${script}\nsleep 999 & wait`, config)

async function on(id: string, ...[command = '', ...words]: readonly string[]): Promise<string> {
  const { status, stderr, stdout } = await run(...command.split(' '), '--dir', directoryOf(id), ...words)
  if (status !== 0) throw new Error(stderr + stdout)
  return stdout
}
const statusOn = async (id: string): Promise<WorkloadStatus | undefined> => JSON.parse(await on(id, 'ps', '--json')).nodes[0].workloads[0]
const logged = (id: string, text: string, name = 'app') => expect.poll(() => on(id, 'logs', name), WAIT).toContain(text)
const folderOn = (id: string): string => machineDirectory(join(directoryOf(id), 'machines'), 'app')
const hasText = (folder: string, text: string): boolean =>
  readdirSync(folder).some((name) => name.endsWith('.qcow2') && readFileSync(join(folder, name)).includes(text))

function nodeWords(...more: readonly string[]): readonly string[] {
  const home = directoryOf('')
  onTestFinished(() => {
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
  mkdirSync(directoryOf('definitions'), { recursive: true })
  return ['node', '--machines', directoryOf('definitions'), ...more]
}

/** The port of a server of this test, which answers with a word. */
async function serve(word: string): Promise<number> {
  const server = createServer((socket) => void socket.on('error', () => undefined).end(`${word}\n`))
  await once(server.listen(0, hasOutside ? OUTSIDE : '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

describe.skipIf(!canBoot)('the machine of an image', { timeout: 900_000 }, () => {
  test('calls what both it and its node allow, and loses a deleted volume on all its copies', async () => {
    const named = await serve('named')
    const unnamed = await serve('unnamed')
    const limit = ['--allow-fetch', `*.example.test,${OUTSIDE}`]
    const a = await start('today', 'a', nodeWords('--group', 'a,b,c', ...limit))
    await start('today', 'b', nodeWords('--group', 'a,b,c', '--join', a.address, '--allow-fetch', 'https://api.example.test'))
    await start('today', 'c', ['node', '--group', 'a,b,c', '--join', a.address])
    await expect.poll(() => on('a', 'fleet'), WAIT).toContain('3 of 3 alive')
    // The node answers a guest's questions for names by itself.
    const script = `knows() { nslookup -type=a $1.example.test 2>&1 | grep -q 198.1 && echo $1; }
      calls() { [ -z "${hasOutside ? 'yes' : ''}" ] || sleep 2 | nc ${OUTSIDE} $1 2>/dev/null; }
      [ -e /one/mine ] || { for each in one two three; do : >/$each/of-$each; done; : >/one/mine; yes "secret-$((6 * 7))" | head -c 8000000 >/two/big; }
      echo >>/one/boots; sync
      echo "boot $(wc -l </one/boots) has" $(ls /two /three /four 2>/dev/null | grep -v :) and $(knows api; knows web; knows other; calls ${named}; calls ${unnamed}).`
    const image = ['start', '--image', imageOf('app', script), '--disk', '256MiB']
    const words = [...image, '--allow', `api.example.test:443,web.example.test:80,${OUTSIDE}:${named}`]
    const reach = `and api web${hasOutside ? ' named' : ''}.`
    await expect(on('a', ...image, '--allow', 'example.test:443')).rejects.toThrow("example.test:443, which the node's --allow-fetch lacks")
    await expect(on('a', ...words, '--on', 'b')).rejects.toThrow('web.example.test:80 and 1 more')
    const volumes = ['one', 'two', 'three'].flatMap((name) => ['--volume', `${name}:/${name}:128MiB`])
    await on('a', ...words, ...volumes, '--durable', '--replicas', '1', '--failover-after', '10s')
    await logged('a', `boot 1 has of-three big of-two ${reach}`)
    await expect(on('a', 'migrate', 'app', '--to', 'b')).rejects.toThrow('--allow-fetch lacks')
    const isReplicated = () =>
      expect.poll(async () => (await statusOn('a'))?.durable, WAIT).toMatchObject({ keepers: ['a', 'b'], condition: 'running' })
    await isReplicated()
    const again = await run(...image, '--durable', '--memory', '512MiB', '--dir', directoryOf('b'))
    expect(again.stderr).toContain('app runs already, with another memory.')
    expect(await run(...words, ...volumes, '--durable', '--dir', directoryOf('b'))).toMatchObject({ status: 0, stderr: '' })
    await expect(on('a', 'start', '--image', imageOf('other', 'true'), '--id', 'app', '--durable')).rejects.toThrow('with another image.')
    await on('a', 'stop', 'app')
    await expect.poll(() => existsSync(folderOn('b')) && hasText(folderOn('b'), 'secret-42'), WAIT).toBe(true)

    await on('a', ...words, '--volume', 'two:delete')
    await logged('a', `boot 2 has of-three ${reach}`)
    await isReplicated()
    expect((await statusOn('a'))?.image?.volumes.map(({ disk, name }) => `${name} ${disk}`)).toEqual(['one 2', 'three 4'])
    expect(statSync(join(folderOn('a'), 'disk-3.qcow2')).blocks * 512).toBeLessThan(1 << 20)
    await on('a', 'copies', 'app', '--verify')
    expect([hasText(folderOn('a'), 'secret-42'), hasText(`${folderOn('b')}.kept`, 'secret-42')]).toEqual([false, false])
    await on('a', 'backup run', '--to', directoryOf('backups'))

    const guests = processesIn(join(directoryOf('a'), 'machines'))
    a.child.kill('SIGKILL')
    for (const pid of guests) process.kill(pid, 'SIGKILL')
    await logged('b', 'boot 3 has of-three and api.')
    await expect.poll(() => on('b', 'ps', '--check').catch(String), WAIT).toContain('app calls web.example.test:80 and 1 more')

    await on('b', 'stop', 'app')
    await on('b', ...image, '--volume', 'two:delete', '--volume', 'four:/four:64MiB')
    await logged('b', 'boot 4 has of-three and .')
    expect((await statusOn('b'))?.image?.volumes).toMatchObject([
      { name: 'one' },
      { name: 'four', disk: 3, sizeBytes: 64 << 20 },
      { disk: 4 },
    ])
    await on('b', 'stop', 'app')
    await on('b', 'backup restore', '--from', directoryOf('backups'), '--workload', 'app', '--as', 'copy', '--yes')
    // The copy has the volumes of the backup, but may call only what its original may call now.
    await logged('b', 'boot 3 has of-three and .', 'copy')
  })

  test('leaves nothing of a deleted volume in an old copy, nor for a new volume after a crash', async () => {
    const { address } = await start('today', 'a', nodeWords())
    await start('today', 'b', nodeWords('--join', address))
    await expect.poll(() => on('a', 'fleet'), WAIT).toContain('2 of 2 alive')
    const script =
      '! grep -q " /old " /proc/mounts || echo "secret-$((6 * 7))" >/old/file; sync; echo has $(ls -d /old/file /new /new/file 2>/dev/null).'
    const words = ['start', '--image', imageOf('app', script), '--disk', '256MiB', '--volume']
    await on('a', ...words, 'old:/old:64MiB')
    await logged('a', 'has /old/file.')
    await on('a', 'stop', 'app')
    const disk = join(folderOn('a'), 'disk-2.qcow2')
    const full = readFileSync(disk)
    await on('a', 'migrate', 'app', '--to', 'b')
    await on('b', ...words, 'old:delete')
    expect(hasText(folderOn('a'), 'secret-42')).toBe(true)
    await on('b', 'migrate', 'app', '--to', 'a', '--exceed-downtime')
    expect(hasText(folderOn('a'), 'secret-42')).toBe(false)
    for (const next of [
      ['start', '--machine', 'app'],
      [...words, 'new:/new:32MiB'],
    ]) {
      await on('a', 'end', 'app')
      // A crash leaves this when the deletion is stored, and the disk is not emptied yet.
      writeFileSync(disk, full)
      await on('a', ...next)
      expect(hasText(folderOn('a'), 'secret-42')).toBe(false)
    }
    await logged('a', 'has /new.')
  })

  test('gets the image of a start whose node has died while it emptied a volume', async () => {
    const { child } = await start('today', 'a', nodeWords())
    const words = (version: string) => ['start', '--image', imageOf(version, `echo ${version} runs`), '--id', 'app', '--disk', '256MiB']
    await on('a', ...words('one'), '--volume', 'kept:/kept:64MiB', '--volume', 'old:/old:64MiB')
    await logged('a', 'one runs')
    await on('a', 'stop', 'app')
    const watcher = watch(join(folderOn('a'), 'disk-3.qcow2'), () => child.kill('SIGKILL'))
    await expect(on('a', ...words('two'), '--volume', 'old:delete').finally(() => watcher.close())).rejects.toThrow('hung up')
    await start('today', 'a', nodeWords())
    await logged('a', 'two runs')
    expect((await statusOn('a'))?.image?.volumes).toMatchObject([{ name: 'kept' }])
  })

  test('is rolled back to the mounts of its former version, which a later start keeps', async () => {
    await start('today', 'a', nodeWords())
    const script = `[ -e /uploads ] || { mkdir /uploads; : >/uploads/photo; }; echo >>/data/boots; sync
      echo "boot $(wc -l </data/boots) finds" $(ls /uploads).`
    const first = ['start', '--image', imageOf('one', script, { Volumes: { '/data': {} } }), '--id', 'app']
    await on('a', ...first)
    await logged('a', 'boot 1 finds photo.')
    await on('a', 'stop', 'app')
    const failing = imageOf('two', ': >/uploads/lock; exit 3', { Volumes: { '/uploads': {} } })
    await on('a', 'start', '--image', failing, '--id', 'app', '--volume', 'data:/moved')
    await logged('a', 'boot 2 finds photo.')
    await expect.poll(() => on('a', 'ps'), WAIT).toMatch(/volume data at \/data.*\n.*volume uploads is not mounted/)
    await on('a', 'stop', 'app')
    await on('a', ...first)
    await logged('a', 'boot 3 finds photo.')
  })
})
