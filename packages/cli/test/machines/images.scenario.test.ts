// A container image from its upload to its second start on another node. Its only program is the busybox of the kernel's initrd.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { type DwcpNode, startNode } from '@dwcp/core'
import { findKernel, inspectHost, openImage } from '@dwcp/core/internal/machines'
import { reservePort } from '@dwcp/sim'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { run } from '../command-line.ts'

const kernel = findKernel()
const canBoot = kernel.isPresent && (await inspectHost()).problem === undefined
const LONG = { timeout: 300_000 }
const WAIT = { timeout: 90_000, interval: 100 }
const sha = (bytes: Uint8Array | string): string => createHash('sha256').update(bytes).digest('hex')
const ODD = `it's "$(odd)" \\ \`ü\``
const SERVER = `trap 'echo "goodbye"; exit 0' INT
echo boot >>boots
echo "start $(wc -l <boots): $(id) in $PWD, home $HOME, $1"
echo "env $OWN $GREETING $ODD $PASSWORD" >/dev/stderr
echo files $(cd /files; find . | sort)
httpd -p 80 -h .
[ -z "$DEAF" ] || { trap '' INT; echo precious >>unsynced; }
[ -z "$FAIL" ] || { echo kept $(cat unsynced); exit 3; }
echo ready $(tr '\\0' '\\n' </proc/$$/environ | grep ^node)
while :; do sleep 0.2; done`

describe.skipIf(!canBoot)('an image', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-images-'))
  let a: DwcpNode
  let b: DwcpNode
  const dwcp = (...[command = '', ...words]: readonly string[]) => run(command, '--dir', join(folder, 'a'), ...words)
  const lines = async (): Promise<readonly string[]> => {
    const all = []
    for await (const { level, node, text } of a.logs('app')) all.push(`${node} ${level} ${text}`)
    return all
  }
  const logged = (line: string) => expect.poll(async () => (await lines()).join('\n'), WAIT).toContain(line)
  let port = 0
  const boots = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/boots`)).text()

  function layout(name: string, config: object): string {
    const path = join(folder, name)
    mkdirSync(join(path, 'blobs/sha256'), { recursive: true })
    const add = (bytes: Uint8Array | string): object => {
      writeFileSync(join(path, 'blobs/sha256', sha(bytes)), bytes)
      return { digest: `sha256:${sha(bytes)}` }
    }
    const tars = ['1.tar', '2.tar'].map((file) => readFileSync(join(folder, file)))
    const rootfs = { diff_ids: tars.map((tar) => `sha256:${sha(tar)}`) }
    const image = add(JSON.stringify({ os: 'linux', architecture: 'amd64', config, rootfs }))
    const manifest = add(JSON.stringify({ config: image, layers: tars.map((tar) => add(gzipSync(tar, { level: 1 }))) }))
    writeFileSync(join(path, 'index.json'), JSON.stringify({ manifests: [manifest] }))
    return path
  }

  beforeAll(async () => {
    execFileSync('mkdir', ['-p', 'one/bin', 'one/etc', 'two/data', 'a-definitions', 'b-definitions'], { cwd: folder })
    // In an archive of cpio, the length of a file is 56 bytes before its name.
    const initrd = readFileSync(join(kernel.folder, 'initrd'))
    const at = initrd.indexOf('bin/busybox\0')
    const start = initrd.indexOf('\x7fELF', at)
    const length = Number.parseInt(initrd.toString('latin1', at - 56, at - 48), 16)
    writeFileSync(join(folder, 'one/bin/busybox'), initrd.subarray(start, start + length), { mode: 0o755 })
    writeFileSync(join(folder, 'two/server'), SERVER)
    const script = `umask 022; chmod 755 one one/* two two/* one/bin/busybox; ln -s busybox one/bin/sh
      echo app:x:999:998::/home/app:/bin/sh >one/etc/passwd; printf 'app:x:998:\\nextra:x:50:other,app\\n' >one/etc/group
      mkdir -p one/files/opaque one/files/folder one/files/merged two/files/opaque two/files/merged
      (cd one/files; touch kept gone opaque/old folder/old merged/old); (cd two/files; touch .wh.gone opaque/.wh..wh..opq opaque/new folder merged/new)
      tar -cf 1.tar --owner=0 --group=0 -C one .; tar -cf 2.tar --owner=999 --group=998 -C two data files server`
    execFileSync('sh', ['-ec', script], { cwd: folder })
    port = await reservePort()
    const open = (id: string, ...seeds: DwcpNode['address'][]) =>
      startNode({
        id,
        dataDirectory: join(folder, id),
        machines: join(folder, `${id}-definitions`),
        plaintext: true,
        control: true,
        join: seeds,
      })
    a = await open('a')
    b = await open('b', a.address)
    await vi.waitUntil(() => a.fleet.supports('b', 'jobs'), WAIT)
  }, LONG.timeout)
  afterAll(async () => {
    for (const node of [a, b]) for (const { id } of node.workloads()) await node.end(id).catch(() => undefined)
    await Promise.all([a, b].map((node) => node.close()))
    rmSync(folder, { recursive: true, force: true })
  })

  const config = () => ({
    Entrypoint: ['sh', '/server'],
    Cmd: ['its own word'],
    Env: ['OWN=own', 'GREETING=hidden'],
    User: 'app',
    WorkingDir: '/data',
    StopSignal: 'SIGINT',
    Volumes: { '/data': {}, '/files': {} },
  })

  test('runs with its command, user, files, env and port, moves, and starts again without being unpacked', LONG, async () => {
    const path = layout('app-oci', config())
    await a.env.setSecrets('app', { PASSWORD: 'open-sesame' })
    const started = await dwcp(
      'start',
      '--image',
      path,
      '--port',
      `${port}:80`,
      '--env',
      'GREETING=hello',
      '--env',
      `ODD=${ODD}`,
      '--env',
      'node.name-1=x',
      '--',
      ODD,
    )
    expect(started).toMatchObject({ status: 0, stdout: 'app runs on a\n' })
    await logged('a info ready')
    await logged(`a warn env own hello ${ODD} [secret PASSWORD]`)
    expect((await lines()).filter((line) => !line.startsWith('a warn env'))).toEqual([
      'a info dwcp: unpacking the image',
      `a info start 1: uid=999(app) gid=998(app) groups=50(extra),998(app) in /data, home /home/app, ${ODD}`,
      'a info files . ./folder ./kept ./merged ./merged/new ./merged/old ./opaque ./opaque/new',
      'a info ready node.name-1=x',
    ])
    expect(await boots()).toBe('boot\n')

    await a.migrate('app', 'b')
    await expect.poll(() => b.workloads()[0]?.image?.volumes.map(({ name }) => name), WAIT).toEqual(['data', 'files'])
    expect(await boots()).toBe('boot\n')
    const { names, notes } = await a.env.set('app', { GREETING: 'moved', ODD: null, 'node.name-1': null, DEAF: '1' })
    expect(names.map(({ name, source }) => `${name} ${source}`)).toEqual(['DEAF setting', 'GREETING setting', 'PASSWORD secret'])
    expect(notes).toEqual([expect.stringContaining('dwcp reboot app')])
    expect(await dwcp('stop', 'app')).toMatchObject({ status: 0 })
    await logged('b info goodbye\nb info dwcp: the command has ended with the status 0')

    await b.migrate('app', 'a')
    expect(await dwcp('start', '--machine', 'app')).toMatchObject({ status: 0, stdout: 'app runs on a\n' })
    await logged('a warn env own moved  [secret PASSWORD]')
    await expect.poll(() => boots().catch(() => ''), WAIT).toBe('boot\nboot\n')
    expect((await lines()).filter((line) => /unpacking|start \d/.test(line)).map((line) => line.slice(0, 14))).toEqual([
      'a info dwcp: u',
      'a info start 1',
      'a info start 2',
    ])
  })

  test('keeps what a command has written that ignores its stop signal, and shows one that fails', LONG, async () => {
    const readies = async (): Promise<number> => (await lines()).filter((line) => line.startsWith('a info ready')).length
    await expect.poll(readies, WAIT).toBe(2)
    expect((await dwcp('start', '--image', join(folder, 'app-oci'))).stderr).toContain('dwcp stop app')
    expect((await dwcp('reboot', 'app', '--timeout', '100ms')).stdout).toContain('has shut down')
    await expect.poll(readies, WAIT).toBe(3)
    expect((await dwcp('stop', 'app', '--timeout', '100ms')).stdout).toContain('has shut down')
    await logged('a info dwcp: the command has ended with the status 137')
    expect(await dwcp('fleet', '--check')).toMatchObject({ status: 0 })

    await dwcp('start', '--image', join(folder, 'app-oci'), '--env', 'FAIL=1', '--restart', 'on-failure:2')
    await logged('a info kept precious precious precious')
    for (const command of ['ps', 'fleet'])
      await expect.poll(async () => (await dwcp(command)).stdout, WAIT).toContain('with the status 3, and has used all its restarts (2)')
    await logged('dwcp: restart 2 follows in 0.2 s')
    expect((await lines()).filter((line) => line.includes('kept precious'))).toHaveLength(3)
    await expect.poll(async () => (await dwcp('fleet', '--check')).status, WAIT).toBe(1)
    await dwcp('stop', 'app')
    await expect.poll(async () => (await dwcp('fleet', '--check')).status, WAIT).toBe(0)
  })

  test('keeps the path of a volume from another one, and leaves nothing of a start that is refused', LONG, async () => {
    const image = await openImage(layout('other-oci', { Cmd: ['sh'] }))
    await expect(a.run({ image, volumes: ['other:/data'] }, { id: 'app' })).rejects.toThrow('where data is mounted')
    await expect(a.run({ image: Buffer.from('no image') }, { id: 'bad' })).rejects.toMatchObject({ code: 'ERR_MACHINE_IMAGE' })
    await expect(a.run({ machine: 'image:memory=256MiB,cpus=1,disk=8GiB' }, { id: 'bad' })).rejects.toThrow('with that image')
    expect(readdirSync(join(folder, 'a/machines')).filter((name) => name !== '.stock')).toHaveLength(1)
  })

  test('counts as uploaded only when all of it has its digest', async () => {
    const call = (name: string, args: object) => a.operations.call(name, { digest: sha('abcdef'), ...args })
    const send = (offset: number, text: string) => call('image.upload', { lengthBytes: 6, offset, data: btoa(text) })
    expect([await send(0, 'abc'), await send(0, 'abc'), await send(4, 'ef')]).toEqual([3, 3, 3].map((receivedBytes) => ({ receivedBytes })))
    await expect(call('run-image', { id: 'bad' })).rejects.toMatchObject({ code: 'ERR_CORE_NO_IMAGE' })
    await expect(send(3, 'defg')).rejects.toThrow('ends after')
    await expect(send(3, 'DEF')).rejects.toThrow(sha('abcDEF'))
    expect(existsSync(join(folder, 'a/uploads', sha('abcdef')))).toBe(false)
    expect([await send(3, 'def'), await send(0, 'abcdef')]).toEqual([{ receivedBytes: 0 }, { receivedBytes: 6 }])
    await expect(call('run-image', { id: 'bad' })).rejects.toThrow('it is no tar file')
    await expect(call('image.upload', { lengthBytes: 2 ** 32 + 1 })).rejects.toThrow('an image may have')
    await expect(call('image.upload', { digest: '../../x', lengthBytes: 1 })).rejects.toThrow('SHA-256')
  })
})
