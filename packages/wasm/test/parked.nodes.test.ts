import type { Digest, StateChunk } from '@dwcp/interface'
import { lendMemory } from '@dwcp/native-rdma/memory'
import { afterEach, describe, expect, test } from 'vitest'
import { createWasmDriver, loadWorkload, simulation, type WasmDriver, type WasmDriverOptions, type WasmWorkload } from '../src/index.ts'
import { controlOf, grantFor } from './carry.ts'

const PAGE_BYTES = 4096
const options = { pages: 600, changingPages: 0, pagesPerSecond: 0, seed: 5 }
const isLent = lendMemory(() => new ArrayBuffer(PAGE_BYTES), 0) !== undefined

const drivers: WasmDriver[] = []
const workloads: WasmWorkload[] = []
afterEach(async () => {
  for (const workload of workloads.splice(0)) await workload.close()
  for (const driver of drivers.splice(0)) await driver.close()
})

function openDriver(given: WasmDriverOptions = {}): WasmDriver {
  const driver = createWasmDriver({ maxMemoryBytes: 64 << 20, ...given })
  drivers.push(driver)
  return driver
}

let sequence = 0
const ask = async (workload: WasmWorkload, payload: Uint8Array) =>
  simulation.decode(await workload.request({ client: 'c', sequence: ++sequence, payload }))

async function filled(driver: WasmDriver, id: string): Promise<WasmWorkload> {
  const workload = await driver.run({ id, module: await loadWorkload('simulation') })
  workloads.push(workload)
  await workload.start()
  await ask(workload, simulation.configure(options))
  await expect.poll(async () => (await ask(workload, simulation.status())).filled, { timeout: 10_000, interval: 5 }).toBe(options.pages)
  return workload
}

/** As a decoder hands them out. */
function handedOut(chunk: StateChunk): StateChunk {
  if (chunk.kind !== 'pages' || chunk.copy === undefined) return chunk
  const { held, buffer, offsetBytes, release } = chunk.copy
  const bytes = new Uint8Array(chunk.pages.length * PAGE_BYTES)
  let from = offsetBytes
  for (const [index, isHeld] of held.entries()) {
    if (isHeld === 0) continue
    bytes.set(buffer.subarray(from, from + PAGE_BYTES), index * PAGE_BYTES)
    from += PAGE_BYTES
  }
  release()
  return { kind: 'pages', region: chunk.region, pages: chunk.pages, bytes }
}

/** Moves it as the engine does, and gives how many pages went. */
async function move(workload: WasmWorkload, to: WasmDriver): Promise<{ readonly moved: WasmWorkload; readonly pages: number }> {
  const target = to.target()
  await target.prepare(await workload.describe())
  const since: Digest | undefined = target.former === workload.arrivedAs ? target.former : undefined
  const stop = new AbortController()
  const digests: Digest[] = []
  let pages = 0
  async function* carried(): AsyncGenerator<StateChunk> {
    for await (const chunk of workload.export({
      ...controlOf(stop),
      mayReturn: true,
      ...(since === undefined ? {} : { since }),
    })) {
      if (chunk.kind === 'round') stop.abort()
      if (chunk.kind === 'pages') pages += chunk.pages.length
      if (chunk.kind === 'final') digests.push(chunk.digest)
      yield handedOut(chunk)
    }
  }
  expect([await target.import(carried())]).toEqual(digests)
  const moved = await target.start(grantFor(workload.id))
  workloads.push(moved)
  await workload.release(grantFor(workload.id, 2))
  return { moved, pages }
}

async function checked(workload: WasmWorkload): Promise<void> {
  for (let first = 0; first < options.pages; first += 200) {
    const { checksum, written } = await ask(workload, simulation.check(first, 200))
    expect(checksum).toBe(simulation.expectedChecksum(options, first, 200, written))
  }
}

describe.runIf(isLent)('a workload that has left', () => {
  test('comes back with what has changed, again and again, and goes on where it was', async () => {
    const here = openDriver()
    const there = openDriver()
    const first = await filled(here, 'w')
    let at = await move(first, there)
    expect(at.pages).toBeGreaterThanOrEqual(options.pages)
    for (const driver of [here, there, here]) {
      await checked(at.moved)
      at = await move(at.moved, driver)
      expect(at.pages).toBeLessThan(50)
    }
    await checked(at.moved)
    // What is left of an earlier stay ends nothing that runs now.
    await first.close()
    await checked(at.moved)
  })

  test('brings everything where its memory was not kept, or another workload has come meanwhile', async () => {
    for (const given of [{ parkedMemoryBytes: 0 }, { parkedMemoryBytes: 1 << 20 }, {}]) {
      const here = openDriver(given)
      const there = openDriver()
      const { moved } = await move(await filled(here, 'w'), there)
      if (given.parkedMemoryBytes === undefined) await move(await filled(there, 'other'), here)
      const back = await move(moved, here)
      expect(back.pages).toBeGreaterThanOrEqual(options.pages)
      await checked(back.moved)
    }
  })

  test('is still there after an arrival that was given up before any state came', async () => {
    const here = openDriver()
    const there = openDriver()
    const { moved } = await move(await filled(here, 'w'), there)
    const target = here.target()
    await target.prepare(await moved.describe())
    expect(target.former).toBe(moved.arrivedAs)
    await target.discard()
    expect((await move(moved, here)).pages).toBeLessThan(50)
  })

  test('is given back with its driver, and after its time', async () => {
    const threads = (): number => process.getActiveResourcesInfo().filter((name) => name === 'MessagePort').length
    const here = openDriver({ parkedMemoryMs: 1 })
    const there = openDriver()
    const before = threads()
    const { moved } = await move(await filled(here, 'w'), there)
    const formerOf = async (): Promise<Digest | undefined> => {
      const target = here.target()
      await target.prepare(await moved.describe())
      const { former } = target
      await target.discard()
      return former
    }
    await expect.poll(formerOf, { timeout: 10_000, interval: 1_500 }).toBeUndefined()
    await moved.close()
    await there.close()
    expect(threads()).toBe(before)
  })

  test('is no ground for changes to another state', async () => {
    const here = openDriver()
    const there = openDriver()
    const { moved } = await move(await filled(here, 'w'), there)
    const target = here.target()
    await target.prepare(await moved.describe())
    const digest = new TextEncoder().encode('pages-xxh3-128:00000000')
    const part = Uint8Array.of(3, 0, 0, 0, digest.length, 0, 0, 0, 0, ...digest)
    async function* forged(): AsyncGenerator<StateChunk> {
      yield { kind: 'opaque', bytes: part }
    }
    await expect(target.import(forged())).rejects.toMatchObject({ code: 'ERR_MIGRATION_STATE_INVALID' })
    await target.discard()
  })
})

test('options that cannot be are refused', () => {
  expect(() => createWasmDriver({ parkedMemoryBytes: -1 })).toThrow(RangeError)
  expect(() => createWasmDriver({ parkedMemoryMs: 0 })).toThrow(RangeError)
})
