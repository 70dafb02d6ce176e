import { mkdtempSync, rmSync } from 'node:fs'
import { type FileHandle, open, rename, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openWal, type WalOptions } from '@dwcp/acp'
import { syncDirectory, writeAll } from '@dwcp/base'
import type { DurableSettings } from '@dwcp/migration/durable'
import { kv, loadWorkload, type WasmDriverOptions } from '@dwcp/wasm'
import { type DurableStore, type DurableWorkload, openDurableStore } from '@dwcp/wasm/durable'
import { expect, onTestFinished } from 'vitest'

type Disk = NonNullable<WalOptions['disk']>

export const KV: Uint8Array = await loadWorkload('kv')
/** The same program with a custom section, which gives it another digest. */
export const NEXT_KV: Uint8Array = Uint8Array.from([...KV, 0, 2, 1, 0x78])
/** The same program with a custom section of 256 KiB, so that it is stored in a file of its own, as a class is. */
export const largeKv = (filling: number): Uint8Array =>
  new Uint8Array(Buffer.concat([KV, Uint8Array.of(0, 0x82, 0x80, 0x10, 1, 0x78), Buffer.alloc(256 << 10, filling)]))
export const MOVED = { workload: 'w', epoch: 2, owner: 'b', active: true } as const

export function newDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'dwcp-store-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  return directory
}

/** Does the file work of the write-ahead log without threads, which are slow to start and cannot be watched. */
function plainDisk(): Disk {
  const handles: FileHandle[] = []
  const take = async (step: Parameters<Disk['run']>[0][number]): Promise<unknown> => {
    const handle = handles[Number(step[1])] as FileHandle
    switch (step[0]) {
      case 'create':
      case 'open':
        return handles.push(await open(step[1], step[0] === 'open' ? 'r+' : 'w+')) - 1
      case 'write':
        return writeAll(handle, step[2], step[3])
      case 'sync':
        return handle.datasync()
      case 'truncate':
        return handle.truncate(step[2])
      case 'close':
        return handle.close()
      case 'rename':
        return rename(step[1], step[2])
      case 'remove':
        return rm(step[1], { force: true })
      case 'syncDirectory':
        return syncDirectory(step[1])
    }
  }
  return {
    async run(steps) {
      let result: unknown
      for (const step of steps) result = await take(step)
      return Number(result ?? 0)
    },
    close: async () => void (await Promise.all(handles.map((handle) => handle.close()))),
  }
}

export async function openStore(directory: string = newDirectory(), options: WasmDriverOptions = {}): Promise<DurableStore> {
  return openDurableStore(directory, {
    ...options,
    wal: await openWal(join(directory, 'wal'), { segmentBytes: 16_384, shortRecords: true, disk: plainDisk() }),
  })
}

export async function started(loading: Promise<DurableWorkload>): Promise<DurableWorkload> {
  const workload = await loading
  await workload.start()
  return workload
}

export function run(store: DurableStore, module: Uint8Array = KV, settings: Partial<DurableSettings> = {}): Promise<DurableWorkload> {
  return started(store.create({ id: 'w', module, epoch: 1, settings }))
}

export function reached(workload: DurableWorkload, state: string): Promise<void> {
  return new Promise((resolve) => {
    const look = (): void => (workload.durableStats().state === state ? resolve() : undefined)
    workload.onChange(look)
    look()
  })
}

/** A client that raises its number by compare-and-swap. If an answer is lost or a request done twice, the next one is not `done`. */
export class Counter {
  readonly #client: string
  told: number

  constructor(client = 'c', told = 0) {
    this.#client = client
    this.told = told
  }

  async raise(workload: DurableWorkload, times = 1): Promise<void> {
    const valueOf = (count: number): Uint8Array => Buffer.alloc(2000, `${count} `)
    for (let left = times; left > 0; left--) {
      const sequence = this.told + 1
      const payload = kv.cas(this.#client, this.told === 0 ? undefined : valueOf(this.told), valueOf(sequence))
      const { status } = kv.decode(await workload.request({ client: this.#client, sequence, payload }))
      expect(status, 'an answer was lost or repeated').toBe('done')
      this.told = sequence
    }
  }
}

/** Puts a large value, which makes the memory grow. */
export function putLarge(workload: DurableWorkload, client: string, lengthBytes: number): Promise<Uint8Array> {
  return workload.request({ client, sequence: 1, payload: kv.put(client, Buffer.alloc(lengthBytes, client)) })
}
