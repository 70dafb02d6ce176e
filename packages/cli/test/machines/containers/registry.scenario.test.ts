// Pulls with the real skopeo from a real registry on loopback, which asks for a login.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type DwcpNode, startNode } from '@dwcp/core'
import { findKernel } from '@dwcp/core/internal/machines'
import { IS_WHOLE, reservePort } from '@dwcp/sim'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { openHome, startIn } from '../../durable-nodes.ts'
import { processesIn } from '../../qemu-processes.ts'
import { canBoot, writeScriptImage } from '../script-image.ts'
import { attempt } from '../three-hosts.ts'
import { file, writeLayout } from './layer-tar.ts'

const MAIN = join(import.meta.dirname, '../../../dist/main.js')
const WAIT = { timeout: 120_000, interval: 200 }
const PASSWORD = 'open-sesame'
/** The registry takes only bcrypt. */
const HASHED = '$2b$04$GYGd4PCbT05UOCCIZC4e2.h7BI94KyeTVP6zs2MX4bAy5MLduYonm'
const missing = ['skopeo', 'docker-registry'].filter((name) => spawnSync(name, ['--version']).error !== undefined)
const reason = missing.length > 0 ? ` (skipped, since this host lacks ${missing.join(' and ')})` : ''

describe.skipIf(missing.length > 0)(`an image in a registry${reason}`, { timeout: 600_000 }, () => {
  let home: string
  let host: string
  let registry: ChildProcess
  let env: NodeJS.ProcessEnv

  function launch(program: string, words: readonly string[], more: NodeJS.ProcessEnv = {}) {
    const child = spawn(program, words, { env: { ...env, ...more }, cwd: home, stdio: ['ignore', 'pipe', 'pipe'] })
    let text = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (piece) => (text += piece))
    return { child, said: () => text, ended: once(child, 'close').then(([status]) => ({ status, text })) }
  }
  const dwcp = (words: readonly string[], more?: NodeJS.ProcessEnv) => launch(process.execPath, [MAIN, ...words], more)
  const failing = (part: string) => ({ status: 1, text: expect.stringContaining(part) })
  async function skopeo(...words: readonly string[]): Promise<string> {
    const { status, text } = await launch('skopeo', words).ended
    if (status !== 0) throw new Error(text)
    return text
  }
  const push = (from: string, name: string) => skopeo('copy', '--format', 'v2s2', from, `docker://${host}/${name}`)
  async function pushFiles(name: string): Promise<void> {
    writeLayout(join(home, 'layout'), { Cmd: ['none'] }, [[file('filler', randomBytes(3 << 20))]])
    await push('oci:layout', name)
  }

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), 'dwcp-registry-'))
    host = `127.0.0.1:${await reservePort()}`
    for (const name of ['tmp', 'definitions', '.config/containers']) mkdirSync(join(home, name), { recursive: true })
    env = { PATH: process.env['PATH'], HOME: home, TMPDIR: join(home, 'tmp'), REGISTRY_AUTH_FILE: join(home, 'auth.json') }
    writeFileSync(join(home, '.config/containers/registries.conf'), `[[registry]]\nlocation = "${host}"\ninsecure = true\n`)
    writeFileSync(join(home, 'users'), `ada:${HASHED}\n`)
    const storage = { filesystem: { rootdirectory: join(home, 'stored') } }
    const auth = { htpasswd: { realm: 'test', path: join(home, 'users') } }
    writeFileSync(join(home, 'registry.yaml'), JSON.stringify({ version: 0.1, storage, auth, http: { addr: host } }))
    // The registry would take that variable for one of its own settings.
    const server = launch('docker-registry', ['serve', 'registry.yaml'], { REGISTRY_AUTH_FILE: undefined })
    registry = server.child
    await vi.waitUntil(() => server.said().includes('listening on'), WAIT)
    await skopeo('login', '--username', 'ada', '--password', PASSWORD, host)
    await pushFiles('team/files:1')
  }, WAIT.timeout)
  afterEach(() => expect(readdirSync(join(home, 'tmp'))).toEqual([]))
  afterAll(() => {
    registry.kill('SIGKILL')
    rmSync(home, { recursive: true, force: true })
  })

  test('is not pulled without skopeo, without a login or with a wrong tag, and the command says why', async () => {
    const start = (tag: string, more?: NodeJS.ProcessEnv) => dwcp(['start', '--image', `docker://${host}/team/files:${tag}`], more).ended
    expect(await start('1', { PATH: join(home, 'definitions') })).toEqual(failing('skopeo, which is missing: install it'))
    expect(await start('1', { REGISTRY_AUTH_FILE: join(home, 'none.json') })).toEqual(failing('log in first'))
    expect(await start('2')).toEqual(failing('no image with that name and tag'))
  })

  test('shows the progress of a pull, which Ctrl-C ends', async () => {
    registry.kill('SIGSTOP')
    onTestFinished(() => void registry.kill('SIGCONT'))
    writeFileSync(join(home, 'slow.yaml'), `kind: workload\nname: slow\nimage: docker://${host}/team/files:1`)
    const { child, ended, said } = dwcp(['apply', 'slow.yaml'])
    await expect.poll(said, WAIT).toContain('pulled 0 B')
    expect(readdirSync(join(home, 'tmp'))).toHaveLength(1)
    child.kill('SIGINT')
    expect(await ended).toMatchObject({ status: 130, text: expect.stringContaining('interrupted by SIGINT') })
    expect(spawnSync('pgrep', ['-f', `dir:${home}`]).status).toBe(1)
  })

  test.runIf(IS_WHOLE)('is not waited for without end', async () => {
    registry.kill('SIGSTOP')
    onTestFinished(() => void registry.kill('SIGCONT'))
    expect(await dwcp(['start', '--image', `docker://${host}/team/files:1`]).ended).toEqual(failing('has sent nothing for 60 s'))
  })

  test.runIf(canBoot)('is stored in a spec by a digest, which changes only with the image', async () => {
    const state = await openHome()
    const node = await startIn(
      state,
      'node',
      '--node-id',
      'a',
      '--group',
      'a',
      '--dir',
      join(state, 'a'),
      '--machines',
      join(home, 'definitions'),
    )
    const spec = { kind: 'workload', name: 'files', image: `docker://${host}/team/files:1`, stopped: true }
    writeFileSync(join(home, 'files.json'), JSON.stringify(spec))
    const on = (...words: readonly string[]) => dwcp([...words, '--dir', join(state, 'a')]).ended
    expect(await on('apply', 'files.json')).toMatchObject({ status: 0 })
    expect(JSON.parse((await node.dwcp('specs', '--json')).stdout).specs[0].spec.image).toMatch(/^sha256:[0-9a-f]{64}$/)
    expect((await on('diff', 'files.json')).text).toContain('nothing differs')
    await pushFiles('team/files:1')
    expect((await on('diff', 'files.json')).text).toContain('files would be')
  })

  test.runIf(canBoot)('is run by a node in the foreground, which then lets go of the files', async () => {
    const directory = join(home, 'run')
    const words = ['run', '--image', `docker://${host}/team/files:1`, '--dir', directory, '--listen', '127.0.0.1:0', '--plaintext']
    const { child, said } = dwcp(words, { DWCP_KERNEL: findKernel().folder })
    onTestFinished(() => {
      for (const pid of processesIn(directory)) process.kill(pid, 'SIGKILL')
      child.kill('SIGKILL')
    })
    await expect.poll(said, WAIT).toContain('unpacking the image')
    const held = readdirSync(`/proc/${child.pid}/fd`).map((name) => attempt(() => readlinkSync(`/proc/${child.pid}/fd/${name}`)))
    expect(held.join()).not.toContain('dwcp-pull-')
  })

  test.runIf(canBoot)('is started and upgraded on a node that only gets an upload, and keeps the ID that the registry has', async () => {
    const ids: string[] = []
    for (const version of ['one', 'two']) {
      const folder = writeScriptImage(join(home, version), `trap 'exit 0' TERM; echo this is ${version}; sleep 999 & wait`)
      spawnSync('tar', ['-cf', `${folder}.tar`, '-C', folder, 'manifest.json', 'config', 'layer.tar'])
      await launch('skopeo', ['--tmpdir', home, 'copy', `docker-archive:${folder}.tar`, `docker://${host}/team/app:${version}`]).ended
      ids.push(JSON.parse(await skopeo('inspect', '--raw', `docker://${host}/team/app:${version}`)).config.digest)
    }
    const dataDirectory = join(home, 'b')
    onTestFinished(() => {
      for (const pid of processesIn(dataDirectory)) process.kill(pid, 'SIGKILL')
    })
    await using node: DwcpNode = await startNode({
      id: 'b',
      dataDirectory,
      machines: join(home, 'definitions'),
      plaintext: true,
      control: true,
    })
    const on = (...words: readonly string[]) => dwcp([...words, '--dir', dataDirectory]).ended
    const runningId = (): string => `sha256:${node.workloads()[0]?.image?.id}`
    expect(await on('start', '--image', `docker://${host}/team/app:one`)).toMatchObject({ text: expect.stringContaining('app runs on b') })
    await expect.poll(runningId, WAIT).toBe(ids[0])
    const { Digest } = JSON.parse(await skopeo('inspect', `docker://${host}/team/app:two`))
    expect(await on('upgrade', 'app', '--image', `docker://${host}/team/app:any@${Digest}`, '--healthy-for', '1s')).toMatchObject({
      status: 0,
    })
    expect([runningId(), (await on('logs', 'app')).text]).toEqual([ids[1], expect.stringContaining('this is two')])
  })
})
