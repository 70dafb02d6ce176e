// Commands in the machine of an image, as a user types them. Its guest is Linux, so it takes minutes.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { reservePort } from '@dwcp/sim'
import { expect, onTestFinished, test } from 'vitest'
import { openHome, startIn } from '../../durable-nodes.ts'
import { processesIn } from '../../qemu-processes.ts'
import { canBoot, writeScriptImage } from '../script-image.ts'

const MAIN = join(import.meta.dirname, '..', '..', '..', 'dist', 'main.js')
const WAIT = { timeout: 120_000, interval: 500 }
/** It leaves a child that has changed its root and holds the output, as mail and FTP servers do. */
const SERVER = `mkdir -p /jail; cp /bin/busybox /jail; busybox chroot /jail /busybox sleep 9999 &
printf 'root:x:0:0::/root:\\nweb:x:70:70::/web:\\n' >/etc/passwd; echo more:x:71:web >/etc/group
trap exit TERM; echo 'the server runs'
until rm /crash 2>/dev/null; do sleep 1; done; exit 1`
/** A request that the agent would answer with its second line. */
const REQUEST = '15\n{\necho opened\n}'

interface Running {
  readonly child: ChildProcessWithoutNullStreams
  readonly printed: () => string
  readonly end: Promise<{ status: number; stdout: string; stderr: string }>
}

test.runIf(canBoot)('commands run in a durable image from any node, through a move and until a stop', { timeout: 900_000 }, async () => {
  const home = await openHome()
  onTestFinished(() => processesIn(home).forEach((pid) => void process.kill(pid, 'SIGKILL')))
  const machines = join(home, 'definitions')
  mkdirSync(machines)
  const published = await reservePort()
  const ports = [await reservePort(), await reservePort()]
  const open = (id: string, at: number) => {
    const where = ['--dir', join(home, id), '--listen', `127.0.0.1:${ports[at]}`, '--join', `127.0.0.1:${ports[1 - at]}`]
    return startIn(home, 'node', '--node-id', id, '--machines', machines, '--group', 'a,b', ...where)
  }
  const [a, b] = await Promise.all([open('a', 0), open('b', 1)])
  const launch = (on: string, ...words: readonly string[]): ChildProcessWithoutNullStreams => {
    const child = spawn(process.execPath, [MAIN, 'exec', '--dir', join(home, on), ...words])
    onTestFinished(() => void child.kill('SIGKILL'))
    child.stdin.on('error', () => undefined)
    return child
  }
  const begin = (on: string, ...words: readonly string[]): Running => {
    const child = launch(on, ...words)
    const said = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (said[name] += text))
    return { child, printed: () => said.stdout, end: once(child, 'close').then(([status]) => ({ status, ...said })) }
  }
  const exec = (...words: readonly string[]): Running['end'] => {
    const { child, end } = begin('b', ...words)
    child.stdin.end()
    return end
  }
  const sh = async (script: string): Promise<string> => (await exec('app', 'sh', '-c', script)).stdout
  const logs = async (): Promise<string> => (await a.dwcp('logs', 'app')).stdout
  await expect.poll(async () => (await a.dwcp('fleet', '--check')).status, WAIT).toBe(0)
  const image = writeScriptImage(join(home, 'app'), SERVER, { WorkingDir: '/work', Env: ['OWN=a b'] })
  const flags = ['--on', 'a', '--port', `${published}:1`, '--volume', 'data:/data:64MiB', '--env', 'GIVEN=c', '--restart', 'always']
  expect(await a.dwcp('start', '--image', image, ...flags, '--durable', '--replicas', '1', '--failover-after', '60s')).toMatchObject({
    status: 0,
  })
  await expect.poll(logs, WAIT).toContain('the server runs')

  // A caller that vanishes is noticed only after a while, so this comes first.
  const vanishing = begin('b', 'app', 'sh', '-c', 'trap "" HUP; echo up; sleep 8888; :')
  await expect.poll(vanishing.printed, WAIT).toBe('up\n')
  vanishing.child.kill('SIGKILL')
  const countVanished = (): Promise<string> => sh('ps | grep -c "sleep 888[8]"')
  expect(await countVanished()).not.toBe('0\n')

  // What a command finds. Its own options are not taken for those of exec.
  const found = await exec('app', 'sh', '-c', 'echo "$PWD $OWN $GIVEN $HOME $*"; echo bad >/dev/stderr; exit 3', '-', '-i', '--version')
  expect(found).toEqual({ status: 3, stdout: '/work a b c /root -i --version\n', stderr: 'bad\n' })
  const other = await exec('-u', 'web', '-w', '/data', '-e', "OWN=it's", 'app', 'sh', '-c', 'cat /dev/stdin; id; echo $PWD $OWN $HOME')
  expect(other.stdout).toBe("uid=70(web) gid=70 groups=70,71(more)\n/data it's /web\n")
  const several = await Promise.all([
    exec('app', 'absent'),
    exec('-u', 'nobody', 'app', 'sh'),
    exec('app', 'sh', '-c', 'kill -9 $$'),
    exec('app', 'sh', '-c', 'sleep 7777 >/dev/null 2>&1 & echo left'),
    exec('app', 'sh', '-c', '(sleep 5; echo late) & echo early'),
    exec('app', 'sh', '-c', 'sleep 7777 & echo held'),
    exec('-t', 'app', 'sh', '-c', 'stty size; printf "a\\tb\\n"; exit 5'),
    exec('-t', 'app', 'sh'),
    exec('-w', '/absent', 'app', 'sh'),
    exec('app', 'cat', '\uFFFD'),
  ])
  expect(several).toMatchObject([
    { status: 127 },
    { status: 1, stderr: expect.stringContaining('has no user nobody') },
    { status: 137, stderr: '' },
    { status: 0, stdout: 'left\n' },
    { status: 0, stdout: 'early\nlate\n' },
    { status: 1, stdout: 'held\n', stderr: expect.stringContaining('its output is still open') },
    { status: 5, stdout: '24 80\r\na\tb\r\n' },
    { status: 0 },
    { status: 126, stderr: 'dwcp: the image has no directory /absent\n' },
    { status: 2, stderr: expect.stringContaining('must be UTF-8') },
  ])

  // Ctrl-C is a key on a terminal, and a signal without one.
  const trapped = 'trap "exit 9" INT; echo up; while :; do sleep 1; done'
  const typed = begin('b', '-t', 'app', 'sh', '-c', trapped)
  const piped = begin('b', 'app', 'sh', '-c', trapped)
  for (const { printed } of [typed, piped]) await expect.poll(printed, WAIT).toContain('up')
  typed.child.stdin.write('\x03')
  piped.child.kill('SIGINT')
  expect(await Promise.all([typed.end, piped.end])).toMatchObject([{ status: 9 }, { status: 9 }])

  // The agent answers neither a client, nor a machine, nor a process of its own guest.
  const client = connect(published, '127.0.0.1').end(REQUEST)
  expect(String(await buffer(client).catch(() => ''))).toBe('')
  const knock =
    'for host in app 127.0.0.1 10.0.2.15; do printf "$0" | nc $host 1 2>&1 | grep -E "opened|bad address|connect "; done; echo tried'
  expect((await exec('app', 'sh', '-c', knock, REQUEST)).stdout).toBe('tried\n')

  // Nothing is heard before the replica has what the guest has synced.
  const writer = begin('a', 'app', 'sh', '-c', 'echo up; read -r line; echo $line >/data/file; sync; echo synced')
  await expect.poll(writer.printed, WAIT).toBe('up\n')
  b.child.kill('SIGSTOP')
  writer.child.stdin.end('kept\n')
  await sleep(3000)
  expect(writer.printed()).toBe('up\n')
  b.child.kill('SIGCONT')
  expect(await writer.end).toMatchObject({ status: 0, stdout: 'up\nsynced\n' })

  // Nobody reads at first, so the input has to wait, and the machine moves with all buffers full.
  const bytes = randomBytes(12 << 20)
  const copy = launch('b', 'app', 'busybox', 'cat')
  copy.stdin.end(bytes)
  await once(copy.stdout, 'readable')
  expect(await a.dwcp('migrate', 'app', '--to', 'b', '--exceed-downtime')).toMatchObject({ status: 0 })
  expect(copy.stdin.writableFinished).toBe(false)
  const [copied, [status]] = await Promise.all([buffer(copy.stdout), once(copy, 'close')])
  expect({ status, isSame: copied.equals(bytes) }).toEqual({ status: 0, isSame: true })
  await expect.poll(countVanished, { ...WAIT, interval: 5000 }).toBe('0\n')

  const audited = (await a.dwcp('audit', 'list', '--json', '--limit', '1000')).stdout
  expect(audited).toContain('"user":"web","directory":"/data"')
  expect(audited).not.toMatch(/it's|dev\/stdin|exec\.read/)

  // All processes end with the image's command, also one with another root, and then it is started again.
  expect((await exec('app', 'sh', '-c', ': >/crash; sleep 999')).status).toBe(137)
  await expect.poll(logs, WAIT).toMatch(/restart 1 follows[^]*the server runs/)
  expect(await sh('ps | grep -cE "sleep (999[9]|777[7])"')).toBe('1\n')

  // A file system that meets an error takes no more writes, and the next boot checks it. That boot also fails to grow one.
  const harm = 'echo test >/sys/fs/ext4/vdc1/trigger_fs_error; cd /proc/1/root/disk; rm tools/resize2fs sectors; touch /data/new'
  expect((await exec('app', 'sh', '-c', harm)).stderr).toContain('Read-only file system')
  expect(await a.dwcp('reboot', 'app')).toMatchObject({ status: 0 })
  await expect.poll(logs, WAIT).toMatch(/the volume data is repaired[^]*the server runs/)
  expect(await logs()).toMatch(/the disk has not grown to the size of its disk: .*resize2fs/)
  expect(await exec('app', 'sh', '-c', 'touch /data/new && cat /data/file'), await logs()).toEqual({
    status: 0,
    stdout: 'kept\n',
    stderr: '',
  })

  const stopped = begin('a', 'app', 'sh', '-c', 'echo up; sleep 999')
  await expect.poll(stopped.printed, WAIT).toBe('up\n')
  expect(await a.dwcp('pause', 'app')).toMatchObject({ status: 0 })
  expect((await exec('app', 'sh')).stderr).toContain('stands still')
  await a.dwcp('resume', 'app')
  expect((await a.dwcp('stop', 'app')).stdout).toContain('has shut down')
  // The guest may be off before it has told of the kill.
  expect([1, 137]).toContain((await stopped.end).status)
  expect((await exec('app', 'sh')).stderr).toContain('ERR_CORE_UNKNOWN_WORKLOAD')
})
