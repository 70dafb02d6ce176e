// A real cloud image under the commands of the guides. It boots three times, and its guests may call no host.
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { inspectHost } from '@dwcp/core/machines'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn, WAIT } from '../durable-nodes.ts'
import { processesIn } from '../qemu-processes.ts'
import { canBuildCloudImage, cloudImage } from './cloud-image.ts'

const BOOT = { timeout: 900_000, interval: 3000 }
const GUIDE = 'docs/machines/connect-a-machine.md'
const SET_UP = 'docs/operating/set-up-a-cluster.md'
const hasQemu = (await inspectHost()).problem === undefined
const run = async (program: string, ...words: readonly string[]): Promise<string> => (await promisify(execFile)(program, words)).stdout
const quote = (page: string, pattern: RegExp): string =>
  pattern.exec(readFileSync(join(import.meta.dirname, '../../../..', page), 'utf8'))?.[0] ?? expect.fail(`${page} lacks ${pattern}`)

test.runIf(hasQemu && canBuildCloudImage)('a cloud image works at the first try', { timeout: 3_600_000 }, async () => {
  const image = await cloudImage()
  const home = await openHome()
  onTestFinished(() => {
    for (const pid of processesIn(home)) process.kill(pid, 'SIGKILL')
  })
  const machines = join(home, 'definitions')
  mkdirSync(machines)
  const node = ['node', '--machines', machines, '--listen', '127.0.0.1:0', '--group', 'east,west']
  const east = await startIn(home, ...node, '--node-id', 'east')
  await startIn(home, ...node, '--node-id', 'west', '--join', east.address)
  const dwcp = async (...words: readonly string[]): Promise<string> => {
    const { status, stderr, stdout } = await east.dwcp(...words)
    if (status !== 0) throw new Error(stderr + stdout)
    return stdout
  }
  await expect.poll(() => dwcp('fleet', '--check'), WAIT).toContain('2 of 2 alive')
  const start = (page: string, replaced: Readonly<Record<string, string>>): Promise<string> => {
    const words = quote(page, /(?<=^dwcp )start --machine db --disk-image .* --port .*/m).split(' ')
    return dwcp(...words.map((word) => ({ 'db.qcow2': image, ...replaced })[word] ?? word))
  }
  const key = join(home, 'key')
  await run('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key)
  const options = ['BatchMode=yes', 'StrictHostKeyChecking=no', 'UserKnownHostsFile=/dev/null', 'IdentitiesOnly=yes', 'ConnectTimeout=60']
  const ssh = (port: number, command: string): Promise<string> =>
    run('ssh', '-F', 'none', ...options.map((option) => `-o${option}`), '-i', key, '-p', `${port}`, 'debian@127.0.0.1', command)
  const booted = (id: string): Promise<void> =>
    expect.poll(async () => (await dwcp('console', id, '--history')).match(/Cloud-init .* finished/g), BOOT).toHaveLength(1)
  const webPort = await reservePort()
  const dbPort = await reservePort()
  const twinPort = await reservePort()
  const lookUpInWeb = (name: string): Promise<string> => {
    const socket = connect(webPort, '127.0.0.1')
    socket.write(`${name}\n`)
    return text(socket)
  }

  const userData = quote(SET_UP, /^#cloud-config\n[^`]+/m).replace(/ssh-ed25519 .*/, readFileSync(`${key}.pub`, 'utf8').trim())
  writeFileSync(join(home, 'db.yaml'), userData)
  await start(GUIDE, { db: 'web', 6379: `${webPort}:6379` })
  await start(SET_UP, { 'db.yaml': join(home, 'db.yaml'), '2222:22': `${dbPort}:22` })
  await booted('web')
  await booted('db')
  expect(await lookUpInWeb('db')).toMatch(/^100\.\S+ +STREAM db\.internal/)
  expect(await lookUpInWeb('nobody')).toBe('')
  expect(await ssh(dbPort, 'cloud-init status --wait')).toContain('status: done')
  expect(await ssh(dbPort, `bash -c 'exec 3<>/dev/tcp/web/6379; echo db >&3; cat <&3'`)).toContain('db.internal')
  expect(await ssh(dbPort, 'df -BG --output=size /')).toContain('20G')
  await dwcp('end', 'web')

  const identityOf = async (port: number): Promise<{ name: string; id: string; keys: string[] }> => {
    const lines = await ssh(port, 'hostname; cat /etc/machine-id; cut -d " " -f 2 /etc/ssh/ssh_host_*.pub; sync')
    const [name = '', id = '', ...keys] = lines.trim().split('\n')
    return { name, id, keys }
  }
  const db = await identityOf(dbPort)
  expect(db.name).toBe('db')
  await dwcp('snapshot', 'clone', 'db', 'twin', '--port', `${twinPort}:22`)
  await booted('twin')
  expect(await identityOf(dbPort)).toEqual(db)
  await dwcp('end', 'db')
  const twin = await identityOf(twinPort)
  expect(twin).toEqual({
    name: 'twin',
    id: expect.stringMatching(/^[\da-f]{32}$/),
    keys: expect.arrayContaining([expect.stringMatching(/^AAAA/)]),
  })
  expect(twin.keys.filter((one) => db.keys.includes(one))).toEqual([])
  expect(twin.id).not.toBe(db.id)
})
