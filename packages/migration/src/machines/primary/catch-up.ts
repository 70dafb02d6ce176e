import { announcedRuns, type PeerPipe } from '../../engine/pages/peer-pipe.js'
import { encodePipeRun } from '../../engine/pages/pipe-frame.js'
import { frameHeader } from '../../engine/pages/state-framing.js'
import { firstPassBytes, knownStates, readDisks } from '../disks/disk-bitmaps.js'
import { lineageRequirements } from '../disks/lineage.js'
import type { MachineFiles, MachineRecord } from '../machine-files.js'
import { Hints } from '../move/reuse/hints.js'
import { CATCH_UP_BYTE, encodeChange } from './changes.js'
import { type MissingParts, missingWrites } from './missing-writes.js'

interface CatchUpParts extends Pick<MissingParts, 'askHashes' | 'pipe' | 'qemu' | 'signal'> {
  readonly record: MachineRecord
  readonly files: MachineFiles
  readonly requirements: () => Promise<Readonly<Record<string, string>>>
  readonly token: string
  /** The mark of the keeper's copy. */
  readonly theirMark: string | undefined
  /** Rejects if the catch-up must not begin. It is told whether the copies would be compared, and all differences overwritten. */
  readonly admit: (isCompared: boolean) => Promise<void>
  /** Takes the guest's changes since the last call. */
  readonly drain: () => readonly Uint8Array[]
  readonly mark: () => string
}

const framed = (batch: Uint8Array): readonly Uint8Array[] => [frameHeader(batch), batch]

const noting = (pipe: PeerPipe, hints: Hints): PeerPipe => ({
  ...pipe,
  async send(...run) {
    const result = await pipe.send(...run)
    await hints.notePages({ pages: result.pages, placed: result.hashes })
    return result
  },
})

/** The stream with which a keeper catches up: docs/wire/durable-machines.md. */
export async function* catchUp(parts: CatchUpParts): AsyncGenerator<Uint8Array> {
  const { files, qemu, record, signal, token } = parts
  const disks = await readDisks(qemu.qmp, record.definition)
  const since = knownStates(disks).find((state) => state === parts.theirMark)
  await parts.admit(since === undefined)
  const requires = {
    definition: record.definition.name,
    run: record.run,
    ...(await parts.requirements()),
    ...(await lineageRequirements(files)),
  }
  yield Uint8Array.of(CATCH_UP_BYTE)
  yield* framed(Buffer.from(JSON.stringify({ token, since, fileBytes: firstPassBytes(disks, undefined), requires })))
  for await (const read of missingWrites({ ...parts, disks, since })) {
    if ('pipe' in read) {
      const run = { region: read.disk, lengthBytes: disks[read.disk]?.sizeBytes ?? 0, usesBaseline: false }
      yield* announcedRuns(noting(read.pipe, Hints.of(files, read.disk)), read, framed(encodePipeRun(run)))
    } else yield* framed(Buffer.concat(read.map((write) => encodeChange({ kind: 'write', ...write }))))
    yield* parts.drain().flatMap(framed)
  }
  // The disks may have been damaged while they were read.
  await parts.admit(false)
  // A write that the tap has missed would be in no stream.
  signal.throwIfAborted()
  yield* [...parts.drain().flatMap(framed), ...framed(encodeChange({ kind: 'mark', mark: parts.mark() }))]
}
