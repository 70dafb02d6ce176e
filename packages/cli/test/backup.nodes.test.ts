import { spawn, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { seededRandom } from '@dwcp/base'
import type { BackupReport } from '@dwcp/control/internal'
import { connectClient } from '@dwcp/core'
import { kv } from '@dwcp/core/samples'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, onTestFinished, test, vi } from 'vitest'
import { reachFleet } from '../src/connection/reach-fleet.ts'
import { run } from './command-line.ts'
import { LONG, openHome, startIn, WAIT } from './durable-nodes.ts'

const KILLS = Number(process.env['DWCP_KILLS'] ?? 2)
const SEED = Number(process.env['DWCP_SEED'] ?? 1)
const SLOTS = 16
const hasScript = spawnSync('script', ['--version']).status === 0
const hasRestic = spawnSync('restic', ['version']).status === 0

async function startMember(home: string, id: string) {
  const directory = join(home, id)
  const started = await startIn(home, 'node', '--node-id', id, '--dir', directory, '--listen', '127.0.0.1:0', '--group', id)
  const prints = async (words: string, text: string | RegExp, status = 0): Promise<void> => {
    const result = await started.dwcp(...words.split(' '))
    expect(result.stdout + result.stderr).toMatch(text)
    expect(result.status).toBe(status)
  }
  const { caller } = await reachFleet([directory])
  const client = await connectClient({ nodes: [started.address] })
  const close = async (): Promise<void> => {
    caller.close()
    await client.close()
  }
  onTestFinished(close)
  const get = async (workload: string, key: string): Promise<Buffer> =>
    Buffer.from(kv.decode((await client.request(workload, kv.get(key))).payload).value)
  return { ...started, prints, caller, client, get, close }
}

/** Runs a command for the member `a` on a terminal, and answers when that shows `prompt`. @returns its exit status and the screen */
async function typeInto(home: string, words: string, prompt: RegExp, answer?: string): Promise<string> {
  const env = { ...process.env, NODE: process.execPath, MAIN: join(import.meta.dirname, '../dist/main.js'), DIR: join(home, 'a') }
  const terminal = spawn('script', ['--quiet', '--return', '--command', `"$NODE" "$MAIN" ${words} --dir "$DIR"`, '/dev/null'], { env })
  onTestFinished(() => void terminal.kill('SIGKILL'))
  const closed = once(terminal, 'close')
  let screen = ''
  terminal.stdout.on('data', (text) => (screen += text))
  await expect.poll(() => screen, WAIT).toMatch(prompt)
  if (answer !== undefined) terminal.stdin.write(answer)
  return `${(await closed)[0]} ${screen}`
}

/** The write with this number: the number, and bytes that follow from it. */
const valueOf = (serial: number): Buffer =>
  Buffer.concat([
    Buffer.from(Uint32Array.of(serial).buffer),
    createHash('shake128', { outputLength: 60_000 }).update(String(serial)).digest(),
  ])

test(`no backup restores wrongly after ${KILLS} kills while they are written (DWCP_SEED=${SEED})`, {
  timeout: 120_000 + 20_000 * KILLS,
}, async () => {
  const home = await openHome()
  const random = seededRandom(SEED)
  const to = join(home, 'backups')
  let a = await startMember(home, 'a')
  await a.prints('start kv --id ledger --durable', 'ledger')
  let written = 0
  const write = async (): Promise<void> => {
    await a.client.request('ledger', kv.put(`slot ${written % SLOTS}`, valueOf(written)))
    written++
  }
  while (written < SLOTS) await write()
  // The newest backup must have all that was answered before the last confirmed one began.
  let promised = 0
  let tookMs = 0
  let unfinished = 0
  const backUp = async (): Promise<void> => {
    const before = written
    const startMs = performance.now()
    await a.caller.call('backup.run', { to, keep: 2 })
    ;[promised, tookMs] = [before, performance.now() - startMs]
  }
  await backUp()
  for (let kill = 1; kill <= KILLS; kill++) {
    const errors: unknown[] = []
    const repeat = async (work: () => Promise<void>): Promise<void> => {
      while (errors.length === 0) await work().catch((error: unknown) => errors.push(error))
    }
    const loops = Promise.all([repeat(() => write().then(() => sleep(20))), repeat(backUp)])
    // A node that has just started is slower. Unless a backup ends and measures it anew, the span grows, so that kills reach the late steps.
    tookMs *= 1.5
    await sleep(random() * 2 * tookMs)
    expect(errors).toEqual([])
    await a.stop('SIGKILL')
    await a.close()
    await loops
    unfinished += Number(readdirSync(to).some((name) => name.startsWith('.unfinished')))

    a = await startMember(home, 'a')
    await a.caller.call('backup.restore', { from: to, workload: 'ledger', as: `copy-${kill}`, isConfirmed: true })
    const values = await Promise.all(Array.from({ length: SLOTS }, (_, slot) => a.get(`copy-${kill}`, `slot ${slot}`)))
    const newest = Math.max(...values.map((value) => value.readUInt32LE()))
    expect(newest + 1).toBeGreaterThanOrEqual(promised)
    for (let serial = newest - SLOTS + 1; serial <= newest; serial++) expect(values[serial % SLOTS]?.equals(valueOf(serial))).toBe(true)
    await a.caller.call('end', { workload: `copy-${kill}` })
    // The kill may have come while old backups were deleted, so all that are left must restore.
    if (kill % 10 !== 0 && kill !== KILLS) continue
    const { backups } = (await a.caller.call('backup.list', { from: to })) as { backups: BackupReport[] }
    for (const { time } of backups) await a.caller.call('backup.drill', { from: to, at: time })
  }
  if (KILLS >= 20) {
    process.stdout.write(`${unfinished} of ${KILLS} kills have left an unfinished backup\n`)
    expect(unfinished).toBeGreaterThan(KILLS / 4)
  }
})

async function backUpAndRestore(home: string, place: string): Promise<void> {
  const [a, x] = await Promise.all([startMember(home, 'a'), startMember(home, 'x')])
  await a.prints('start kv --id ledger --durable', 'ledger')
  await a.client.request('ledger', kv.put('word', Buffer.from('first secret word')))
  await a.prints(`backup run --to ${place}`, /wrote .* with 1 durable workload.*\nleft out: a signature/)
  await a.client.request('ledger', kv.put('word', Buffer.from('second secret word')))
  for (const keep of [3, 2]) await a.prints(`backup run --to ${place} --keep ${keep} --json`, '"isDelta":true')
  // The first backup is gone, and the others have its files in their own snapshots.
  await x.prints(`backup list --from ${place}`, /^TIME.*\n(20\S+Z +delta +[\d.]+ \w+ +1 +dwcp *\n){2}$/)
  await a.prints('backup drill', 'restores with the same digests')
  await x.prints(`backup restore --from ${place}`, 'Is the old cluster down for good?', 2)
  await x.prints(`backup restore --from ${place} --yes`, 'restored')
  expect(String(await x.get('ledger', 'word'))).toBe('second secret word')
  vi.stubEnv('RESTIC_PASSWORD', 'another')
  await a.prints(`backup run --to ${place}`, 'wrong password', 1)
}

test.runIf(hasRestic)('a repository that cannot be made for lack of a password says so', LONG, async () => {
  const home = await openHome()
  for (const name of ['RESTIC_PASSWORD', 'RESTIC_PASSWORD_FILE', 'RESTIC_PASSWORD_COMMAND']) vi.stubEnv(name, undefined)
  onTestFinished(() => void vi.unstubAllEnvs())
  const a = await startMember(home, 'a')
  await a.prints(`backup run --to restic:${join(home, 'repository')}`, /restic init has failed: .*password/s, 1)
})

// restic takes half a second for each of its starts.
test.runIf(hasRestic && IS_WHOLE)('restic keeps backups encrypted, and forgets old ones', LONG, async () => {
  const home = await openHome()
  vi.stubEnv('RESTIC_PASSWORD', 'made up')
  onTestFinished(() => void vi.unstubAllEnvs())
  await backUpAndRestore(home, `restic:${join(home, 'repository')}`)
  for (const entry of readdirSync(join(home, 'repository'), { recursive: true, withFileTypes: true }))
    if (entry.isFile()) expect(readFileSync(join(entry.parentPath, entry.name), 'latin1')).not.toContain('secret word')
})

// `npm run test:s3` runs this in a network of its own, so the ports are free.
test.runIf(process.env['DWCP_S3'])('restic takes backups to an S3 server', LONG, async () => {
  const home = await openHome()
  const variables = { AWS_ACCESS_KEY_ID: 'testkey', AWS_SECRET_ACCESS_KEY: 'testsecret', AWS_EC2_METADATA_DISABLED: 'true' }
  const ports = [
    'master.port',
    'master.port.grpc',
    'volume.port',
    'volume.port.grpc',
    'filer.port',
    'filer.port.grpc',
    's3.port',
    's3.port.grpc',
  ]
  const words = 'server -dir . -ip 127.0.0.1 -master.telemetry=false -s3 -s3.port.iceberg 0 -master.volumeSizeLimitMB 64 -volume.max 30'
  const cwd = join(home, 'weed')
  mkdirSync(cwd)
  const env = { PATH: process.env['PATH'], HOME: cwd, ...variables }
  const server = spawn('weed', [...words.split(' '), ...ports.map((name, at) => `-${name}=${26_530 + at}`)], { cwd, env, stdio: 'ignore' })
  const ended = once(server, 'close')
  onTestFinished(async () => void (server.kill('SIGKILL') && (await ended)))
  await vi.waitFor(() => fetch('http://127.0.0.1:26536'), WAIT)
  for (const [name, value] of Object.entries({ ...variables, RESTIC_PASSWORD: 'made up' })) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  await backUpAndRestore(home, 'restic:s3:http://127.0.0.1:26536/backups')
})

test.runIf(IS_WHOLE)('the shards of a class come back together, under another name and in a new cluster', LONG, async () => {
  const home = await openHome()
  const to = join(home, 'backups')
  const file = join(home, 'counter.ts')
  const objects = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
  const [a, x] = await Promise.all([startMember(home, 'a'), startMember(home, 'x')])
  writeFileSync(file, 'export default class Counter { count = 0; add() { return ++this.count } }')
  await a.prints(`start ${file} --id counter --durable --shards 3`, 'counter')
  const add = async (member: typeof a, name: string, count: number): Promise<void> => {
    for (const object of objects)
      expect((await run('call', name, 'add', '--object', object, '--nodes', member.address)).stdout).toBe(`${count}\n`)
  }
  await add(a, 'counter', 1)
  await a.prints(`backup run --to ${to}`, 'with 3 durable workloads')
  await add(a, 'counter', 2)
  await a.prints('backup restore --workload counter --as copy --yes', 'restored copy, copy~1, copy~2')
  await add(a, 'copy', 2)
  await add(a, 'counter', 3)
  await a.prints('backup restore --workload counter --in-place', /counter~2 on a[^]*Confirm it with --yes/, 2)
  await a.prints('backup restore --workload counter --in-place --yes', 'the state of counter~1 on a')
  await add(a, 'counter', 2)
  await x.prints(`backup restore --from ${to} --yes`, 'restored')
  await add(x, 'counter', 2)
})

test.runIf(hasScript && IS_WHOLE)('on a terminal, a restore in place and a deletion say what they destroy, and ask', LONG, async () => {
  const home = await openHome()
  const a = await startMember(home, 'a')
  writeFileSync(join(home, 'cart.yaml'), 'kind: workload\nname: cart\nprogram: kv\n')
  await a.prints(`apply ${join(home, 'cart.yaml')} --wait`, 'cart runs on a')
  await a.client.request('cart', kv.put('key', Buffer.from('old')))
  await a.prints(`backup run --to ${join(home, 'backups')}`, 'wrote')
  await a.client.request('cart', kv.put('key', Buffer.from('new')))
  const restore = 'backup restore --workload cart --in-place'
  expect(await typeInto(home, restore, /the state of cart on a[^]*Type yes: /, 'no\n')).toMatch(/^130 [^]*nothing was restored/)
  expect(String(await a.get('cart', 'key'))).toBe('new')
  expect(await typeInto(home, restore, /Type yes: /, 'yes\n')).toMatch(/^0 /)
  expect(String(await a.get('cart', 'key'))).toBe('old')
  expect(await typeInto(home, 'delete cart', /deleted: cart on a[^]*Type yes: /, '\n')).toMatch(/^130 [^]*nothing was deleted/)
  await a.prints('specs', /cart +running/)
  await a.prints('control pause', 'paused')
  expect(await typeInto(home, 'delete cart', /Type yes: /, 'yes\n')).toMatch(/^0 [^]*cart is deleted/)
  for (const flag of ['--yes', '--json']) expect(await typeInto(home, `delete cart ${flag}`, /deleted/)).toMatch(/^0 /)
})

test.runIf(hasScript)('on a terminal, a restore asks first and takes only yes', LONG, async () => {
  const home = await openHome()
  const a = await startMember(home, 'a')
  await a.prints(`backup run --to ${join(home, 'backups')}`, 'wrote')
  const type = (answer: string): Promise<string> =>
    typeInto(home, 'backup restore', /Is the old cluster down for good\?.*Type yes: /, answer)
  expect(await type('y\n')).toMatch(/^130 [^]*nothing was restored/)
  expect(await type('yes\n')).toMatch(/^0 [^]*restored .* as of/)
})

test('the commands refuse what is mistyped, and say what is damaged or left out', LONG, async () => {
  const home = await openHome()
  const a = await startMember(home, 'a')
  const to = join(home, 'backups')
  await a.prints('backup run', 'give --to', 1)
  await a.prints('backup drill', 'with --from', 1)
  await a.prints(`backup list --from ${to}`, `there is no backup in ${to}`)
  const { id } = (await a.caller.call('backup.run', { to })) as BackupReport
  writeFileSync(join(to, id, 'manifest.json'), '{')
  await a.prints('backup run --to s3:host/bucket', 'write restic: before a repository', 2)
  await a.prints('backup drill --at 2030-02-30T10:00Z', 'write a day and a time', 2)
  await a.prints('backup restore', 'Confirm it with --yes', 2)
  await a.prints('backup list', 'its manifest is cut short')
  await a.prints(`backup drill --at ${id}`, 'ERR_CONTROL_BACKUP_DAMAGED', 4)
  await a.prints(`cluster backup ${join(home, 'store.bak')}`, 'left out: the shared state, durable workloads')
})
