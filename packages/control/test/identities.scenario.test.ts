// Each thing has an identity, and a name is not one. The identity of workloads between clusters is tried in @dwcp/federation.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type Manifest, sealManifest } from '../src/backup/manifest.ts'
import type { BackupReport, Spec } from '../src/internal.ts'
import { COUNT, counter } from './counter.ts'
import { decisions, Members, stateOf, type TestMember } from './members.ts'

const LONG = { timeout: 180_000 }
const CART = { kind: 'workload', name: 'cart', program: counter(1) } as const
const HAS_RESTIC = spawnSync('restic', ['version']).status === 0

const backup = async <Result = BackupReport>({ node }: TestMember, verb: string, args: object = {}): Promise<Result> =>
  (await node.operations.call(`backup.${verb}`, { ...args, ...(verb === 'restore' && { isConfirmed: true }) })) as Result
const idsIn = async (member: TestMember, from: string): Promise<readonly string[]> =>
  (await backup<{ backups: BackupReport[] }>(member, 'list', { from })).backups.map(({ id }) => id)
const count = async ({ node }: TestMember): Promise<number | undefined> => (await node.request('cart', COUNT)).payload[0]
const schedule = (name: string, to: string): Spec => ({ kind: 'backup', name, to, every: '1000d', keep: 1, node: 'a' })

interface Site {
  readonly members: Members
  readonly a: TestMember
  readonly to: string
}

/** Each writes one backup to the place, and then gives what takes another with `keep: 1`, as somebody else with the same names. */
const NAMESAKES: Readonly<Record<string, (site: Site) => Promise<() => Promise<unknown>>>> = {
  async 'another cluster of the same name'({ a, to }) {
    await backup(a, 'run', { to })
    const other = await new Members('a').start('a')
    return () => backup(other, 'run', { to, keep: 1 })
  },
  async 'a cluster that was restored from it'({ a, to }) {
    await backup(a, 'run', { to })
    const clone = await new Members('a').start('a')
    await backup(clone, 'restore', { from: to })
    return () => backup(clone, 'run', { to, keep: 1 })
  },
  async 'another schedule'({ a, to }) {
    await a.control.apply([schedule('daily', to)], { wait: true })
    return () => a.control.apply([schedule('hourly', to)], { wait: true })
  },
  async 'a later schedule of the same name'({ a, to }) {
    await a.control.apply([schedule('daily', to)], { wait: true })
    await a.control.delete('daily', { kind: 'backup' })
    return () => a.control.apply([schedule('daily', to)], { wait: true })
  },
  async 'a command beside a schedule'({ a, to }) {
    await a.control.apply([schedule('daily', to)], { wait: true })
    return () => backup(a, 'run', { to, keep: 1 })
  },
  async 'a tenant that was deleted and restored'({ a, to }) {
    await a.control.apply([{ kind: 'tenant', name: 'shop' }])
    await backup(a, 'run', { to, tenant: 'shop' })
    await a.control.delete('shop', { kind: 'tenant' })
    await backup(a, 'restore-in-place', { from: to, tenant: 'shop' })
    return () => backup(a, 'run', { to, tenant: 'shop', keep: 1 })
  },
  async 'this version, after an earlier one'({ a, to }) {
    const { id } = await backup(a, 'run', { to })
    const path = join(to, id, 'manifest.json')
    const { origin: _, ...earlier } = JSON.parse(readFileSync(path, 'utf8')).backup as Manifest
    writeFileSync(path, sealManifest(earlier, undefined))
    expect((await backup(a, 'drill')).id).toBe(id)
    return () => backup(a, 'run', { to, keep: 1 })
  },
}

async function site(): Promise<Site> {
  const members = new Members('a')
  return { members, a: await members.start('a'), to: join(members.home, 'backups') }
}

test.each(Object.entries(NAMESAKES))('a backup is neither deleted nor built on by %s', LONG, async (_name, prepare) => {
  const here = await site()
  const again = await prepare(here)
  const [precious = ''] = readdirSync(here.to)
  await again()
  const { backups } = await backup<{ backups: BackupReport[] }>(here.a, 'list', { from: here.to })
  expect(backups).toMatchObject([{ id: precious }, { isDelta: false }])
})

test('a place with the backups of two clusters gives each its own, and a third must choose', LONG, async () => {
  const { a, to } = await site()
  const staging = await new Members('s').start('s')
  const fresh = await new Members('x').start('x')
  const next = await new Members('y').start('y')
  await (await a.node.kv).put('whose', 'production')
  await a.node.operations.call('flags.set', { flags: { enableV3Compression: false } })
  const own = await backup(a, 'run', { to })
  expect((await backup(staging, 'run', { to, keep: 1 })).note).toContain('also has 1 of another cluster')
  expect((await backup(a, 'drill')).id).toBe(own.id)
  await expect(backup(fresh, 'restore', { from: to })).rejects.toThrow(
    `2 clusters: choose one by its exact time with --at. Their last are ${own.time}`,
  )
  await backup(fresh, 'restore', { from: to, at: own.time })
  expect(Buffer.from((await (await fresh.node.kv).get('whose'))?.value ?? []).toString()).toBe('production')
  expect(fresh.node.flags().fleet).toEqual({ enableV3Compression: false })

  // A cluster and its successor are one line, so there is nothing to choose.
  const line = `${to}-line`
  await backup(a, 'run', { to: line })
  const { id } = await backup(fresh, 'run', { to: line })
  expect((await backup(next, 'restore', { from: line })).id).toBe(id)
})

test.skipIf(!HAS_RESTIC)('in a restic repository, keep waits for another job and counts only its own snapshots', LONG, async () => {
  const { a, members } = await site()
  const other = await new Members('a').start('a')
  const repository = join(members.home, 'repository')
  const bases = a.node.backups.directory
  const to = `restic:${repository}`
  vi.stubEnv('RESTIC_PASSWORD', 'made up')
  onTestFinished(() => void vi.unstubAllEnvs())
  await a.control.apply([schedule('daily', to)], { wait: true })
  const foreign = await backup(other, 'run', { to, keep: 1 })

  const job = spawn('restic', ['--repo', repository, '--no-cache', 'backup', '--stdin'], { stdio: ['pipe', 'ignore', 'ignore'] })
  onTestFinished(() => void job.kill())
  await eventually(() => expect(readdirSync(join(repository, 'locks'))).toHaveLength(1))
  // The job ends only when the backup has found it in its way, and pauses.
  const after = members.clock.after
  const pause = vi.spyOn(members.clock, 'after').mockImplementation((delayMs, callback) => {
    if (new Error().stack?.includes('whenUnlocked') && job.stdin.writable) job.stdin.end('data')
    return after(delayMs, callback)
  })
  const [second] = await Promise.all([backup(a, 'run'), once(job, 'exit')])
  pause.mockRestore()
  expect(await idsIn(a, to)).toEqual([foreign.id, second.id])

  const [staging = ''] = readdirSync(bases).filter((name) => name.startsWith('restic-schedule-'))
  expect(readdirSync(join(bases, staging))).toContain(second.id)
  await a.control.delete('daily', { kind: 'backup' })
  await eventually(() => expect(existsSync(join(bases, staging))).toBe(false))
})

test('a wait is for one spec, and not for whatever has its name', LONG, async () => {
  const { a } = await site()
  const large = { ...CART, demand: { cpu: 100 } }
  const outcomeOf = async (disturb: () => Promise<unknown>): Promise<unknown> => {
    const { changes } = await a.control.apply([large])
    let isDisturbed = false
    const onProgress = (): void => void (isDisturbed ||= Boolean(disturb()))
    return a.control.wait(changes, { onProgress }).catch((error: unknown) => error)
  }
  const replaced = (what: string): object => ({ code: 'ERR_CONTROL_REPLACED', message: expect.stringContaining(what) })
  expect(await outcomeOf(() => a.control.delete('cart'))).toMatchObject(replaced('was deleted'))
  await a.control.wait([CART])
  expect(await outcomeOf(() => a.control.apply([CART]))).toMatchObject(replaced('was replaced by another'))
  await a.control.apply([{ program: CART.program, name: 'cart', kind: 'workload' }], { wait: true, retry: true })
  await expect(a.control.wait([{ kind: 'workload', name: 'never' }])).rejects.toMatchObject({ code: 'ERR_CONTROL_UNKNOWN' })

  expect(await count(a)).toBe(1)
  await a.control.setPaused(true)
  let takenBack: Promise<unknown> | undefined
  const onProgress = (): unknown => (takenBack ??= a.control.apply([CART]))
  await expect(a.control.delete('cart', { wait: true, onProgress })).rejects.toMatchObject(replaced('was applied again'))
  expect(await takenBack).toMatchObject({ changes: [{ change: 'changed', note: 'its deletion is cancelled' }] })
  await a.control.setPaused(false)
  await a.control.wait([CART])
  expect(await count(a)).toBe(2)
})

test('a deletion ends no later workload of that name', LONG, async () => {
  const { a, to } = await site()
  const kv = await a.control.store
  await a.control.apply([CART], { wait: true })
  await a.control.setPaused(true)
  await a.control.delete('cart')
  await backup(a, 'run', { to })
  const saved: Uint8Array[] = []
  for await (const bytes of kv.backup()) saved.push(bytes)

  // One that is started by hand, after the deleted one was ended by hand.
  await a.node.end('cart')
  await a.control.wait([CART])
  await a.node.run(CART.program, { id: 'cart', durable: true })
  await a.control.setPaused(false)
  expect(await count(a)).toBe(1)

  // That one again after a restore of the store, and the original in a restored cluster.
  await kv.restore(saved)
  const x = await new Members('x').start('x')
  await backup(x, 'restore', { from: to })
  for (const member of [a, x]) {
    await member.control.setPaused(false)
    await eventually(async () => expect(await stateOf(member, 'cart')).toMatch(/^halted: .*dwcp delete/))
    expect(await decisions(member, 'cart')).not.toContain('loop end')
  }
  await a.control.apply([CART], { wait: true })
  expect(await count(a)).toBe(2)
  await x.control.delete('cart', { wait: true })
  expect(x.node.ownership.known('cart')?.ended).toBeDefined()
})
