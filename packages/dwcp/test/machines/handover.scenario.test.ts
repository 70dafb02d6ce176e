// What the pause of a durable machine's move waits for, and what it does not. Each test holds one step back.
import { execFileSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { StateChunk } from '@dwcp/interface'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { answer, durableOn, openTrio, SOON, whole } from './kept-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

/** Something that has not happened after this time is taken to wait. */
const QUIET_MS = 400

async function start(replicas = 1) {
  const trio = await openTrio()
  const [owner] = trio.sites
  // A step that is held back must not look like a dead host.
  await owner.node.run({ machine: 'vm' }, { durable: { replicas, takeOverMs: 20_000 } })
  const [replica, third] = (await whole(owner)).map((id) => trio.named(id)) as [Site, Site]
  await owner.onDisk('write -P 1 0 64k')
  const move = (options = {}) => owner.node.migrate('vm', replica.node.id, { downtimeMs: 10_000, ...options })
  return { ...trio, owner, replica, third, move }
}

/** Holds back the batch with the mark of the move. The marks of an owner begin with zeros. */
function holdMark(keeper: Site): PromiseWithResolvers<void> {
  const released = Promise.withResolvers<void>()
  keeper.hooks.wrapCopy = (copy) => ({
    async append(records) {
      if (/xxh3-128:(?!0{8})/.test(Buffer.from(records[0]?.data ?? []).toString('latin1'))) await released.promise
      return copy.append(records)
    },
  })
  onTestFinished(() => released.resolve())
  return released
}

function watchImport(target: Site): { readonly lastChunk: Promise<void>; readonly ended: Promise<void> } {
  const lastChunk = Promise.withResolvers<void>()
  const ended = Promise.withResolvers<void>()
  async function* watched(chunks: AsyncIterable<StateChunk>) {
    for await (const chunk of chunks) {
      if (chunk.kind === 'final') lastChunk.resolve()
      yield chunk
    }
  }
  target.hooks.wrap = (own) => ({ import: (chunks) => own.import(watched(chunks)).finally(() => ended.resolve()) })
  return { lastChunk: lastChunk.promise, ended: ended.promise }
}

const isPending = (work: Promise<unknown>): Promise<boolean> => Promise.race([work.then(() => false), delay(QUIET_MS, true)])

describe.skipIf(host.problem !== undefined)('in the pause of a durable machine', { timeout: 90_000 }, () => {
  test('the last chunk does not wait for the mark, but the target and the transfer do', async () => {
    const { move, owner, replica, third } = await start(2)
    const ofTarget = holdMark(replica)
    const ofThird = holdMark(third)
    const { ended, lastChunk } = watchImport(replica)
    const moving = move()
    await lastChunk
    expect(await isPending(ended)).toBe(true)
    ofTarget.resolve()
    await ended
    expect(await isPending(moving)).toBe(true)
    expect(owner.node.ownership.known('vm')?.owner).toBe('a')
    expect(await replica.status()).toBe('paused')
    ofThird.resolve()
    await moving
    await whole(replica)
    await replica.expectRunning()
  })

  test('a cancel frees a target that waits for the mark, and it stays a replica', async () => {
    const { move, owner, replica } = await start()
    const released = holdMark(replica)
    const { ended, lastChunk } = watchImport(replica)
    const cancel = new AbortController()
    const moving = move({ signal: cancel.signal })
    await lastChunk
    cancel.abort(new Error('cancelled'))
    await expect(moving).rejects.toThrow('cancel')
    await ended
    released.resolve()
    await owner.expectRunning()
    await owner.onDisk('write -P 2 1M 64k')
    await answer(owner)
    await move()
    expect(await whole(replica)).toEqual(['a'])
    expect(await bytesOf(replica)).toEqual([1, 2])
  })

  test('the guest runs and its former owner catches up before the activation, but nothing goes out', async () => {
    const { move, owner, replica } = await start()
    const released = Promise.withResolvers<void>()
    const caughtUp = Promise.withResolvers<void>()
    onTestFinished(() => released.resolve())
    const { ownership } = replica.node
    const activate = ownership.activate.bind(ownership)
    vi.spyOn(ownership, 'activate').mockImplementation((grant) => released.promise.then(() => activate(grant)))
    owner.hooks.wrapCopy = (copy) => ({ checkpoint: (...all) => copy.checkpoint(...all).then(() => caughtUp.resolve()) })
    let started: Promise<unknown> | undefined
    replica.hooks.wrap = (own) => ({ start: (grant) => (started = own.start(grant)) })
    const moving = move()
    await caughtUp.promise
    await replica.expectRunning()
    expect(replica.node.ownership.known('vm')).toMatchObject({ owner: replica.node.id, active: false })
    const frame = Promise.resolve(((await started) as { cable: { gate(): unknown } }).cable.gate())
    expect(await isPending(Promise.race([frame, moving]))).toBe(true)
    released.resolve()
    await Promise.all([frame, moving])
    expect(await whole(replica)).toEqual(['a'])
  })

  test('the former owner acknowledges without a qemu-nbd, and has those writes when the machine comes back', async () => {
    const { move, owner, replica } = await start()
    const allow = await holdQemuNbd()
    await move()
    await replica.onDisk('write -P 2 1M 64k')
    await answer(replica)
    await allow()
    const { reusedBytes } = await replica.node.migrate('vm', 'a', { downtimeMs: 10_000 })
    expect(reusedBytes?.disksFromReplica).toBeGreaterThan(0)
    expect(await bytesOf(owner)).toEqual([1, 2])
  })

  test('the first answers do not wait for the filter that watches trims', async () => {
    const { move, owner, replica } = await start()
    const nodes = async () => JSON.stringify(await replica.monitor('query-named-block-nodes', { flat: true }))
    const seen = Promise.withResolvers<string>()
    owner.hooks.wrapCopy = (copy) => ({
      checkpoint: (...all) =>
        nodes()
          .then(seen.resolve)
          .then(() => copy.checkpoint(...all)),
    })
    await move()
    expect(await seen.promise).toContain('dwcp-tap-0')
    expect(await seen.promise).not.toContain('dwcp-top-0')
    await expect.poll(nodes, SOON).toContain('dwcp-top-0')
  })

  test.each(['verification', 'move back'])('a %s that is ordered at once waits for the former owner', async (order) => {
    const { move, owner, replica } = await start()
    const released = Promise.withResolvers<void>()
    owner.hooks.wrapCopy = (copy) => ({ checkpoint: (...all) => released.promise.then(() => copy.checkpoint(...all)) })
    await move()
    const { node } = replica
    const isMove = order === 'move back'
    const result = isMove ? node.migrate('vm', 'a', { downtimeMs: 10_000 }) : node.operations.call('copies.verify', { workload: 'vm' })
    await delay(QUIET_MS)
    released.resolve()
    expect(await result).toMatchObject(isMove ? { reusedBytes: { disksFromReplica: expect.toSatisfy(Boolean) } } : { findings: [] })
  })

  test('the former owner boots with the writes that only its journal has', async () => {
    const { move, owner, replica } = await start()
    const allow = await holdQemuNbd()
    await move()
    await replica.onDisk('write -P 2 1M 64k')
    await answer(replica)
    process.kill(await replica.pid(), 'SIGKILL')
    await allow()
    await expect.poll(() => durableOn(owner)?.condition, SOON).toBe('running')
    expect(await bytesOf(owner)).toEqual([1, 2])
  })
})

/** The first bytes of the first two MiB of the disk of a machine that runs. */
async function bytesOf(site: Site): Promise<unknown[]> {
  await site.onDisk('flush')
  const raw = join(site.definitions, 'look.raw')
  await qemuImg('convert', '-U', '-O', 'raw', site.disk, raw)
  const bytes = await readFile(raw)
  return [bytes[0], bytes[1 << 20]]
}

/** Makes each new qemu-nbd wait until the result is called. */
async function holdQemuNbd(): Promise<() => Promise<void>> {
  const folder = await mkdtemp(join(tmpdir(), 'dwcp-nbd-'))
  const real = execFileSync('sh', ['-c', 'command -v qemu-nbd'], { encoding: 'utf8' }).trim()
  const script = `#!/bin/sh\nwhile [ -e ${folder}/held ]; do sleep 0.05; done\nexec ${real} "$@"\n`
  await Promise.all([writeFile(join(folder, 'qemu-nbd'), script, { mode: 0o700 }), writeFile(join(folder, 'held'), '')])
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`)
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await rm(folder, { recursive: true })
  })
  return () => rm(join(folder, 'held'))
}
