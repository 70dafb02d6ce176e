import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import type { Snapshots } from '../snapshots.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'

test('a snapshot fails with its disk, also if that has read none of it', async () => {
  const full = { store: (_pieces: AsyncIterable<Uint8Array>) => Promise.reject(new Error('no space')) } as Snapshots
  await expect(new SnapshotReceiver('7 of a', full).take(0, Readable.from([Uint8Array.of(1)]))).rejects.toThrow('no space')
})
