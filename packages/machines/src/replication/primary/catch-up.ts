import { announcedRuns, encodePipeRun, frameHeader } from '@dwcp/base/moves'
import type { LogPosition, PeerPipe, StateDisk } from '@dwcp/interface'
import { firstPassBytes, knownStates, readDisks } from '../../disks/disk-bitmaps.js'
import { lineageRequirements } from '../../disks/lineage.js'
import { Hints } from '../../move/reuse/hints.js'
import type { MachineFiles, MachineRecord } from '../../qemu/machine-files.js'
import { CATCH_UP_BYTE, type Change, encodeChange } from './changes.js'
import { type MissingParts, missingWrites } from './missing-writes.js'

export interface SentParts extends Pick<MissingParts, 'askHashes' | 'qemu' | 'signal'> {
  readonly record: MachineRecord
  readonly files: MachineFiles
  readonly requirements: () => Promise<Readonly<Record<string, string>>>
  readonly token: string
  /** The mark of the replica's copy. */
  readonly theirMark: string | undefined
  /** Rejects if the catch-up must not begin. It is told whether the copies would be compared, and all differences overwritten. */
  readonly admit: (isCompared: boolean) => Promise<void>
  /** Takes the guest's changes since the last call. */
  readonly drain: () => readonly Uint8Array[]
  readonly mark: () => string
  /** Gives the position that the replica has with all changes so far, if it may claim one. */
  readonly position: () => LogPosition | undefined
}

/** Sends the replicas of one machine what they lack. */
export class CatchUps {
  /** The replicas whose last catch-up has used a pipe and failed. Their next one goes without. */
  readonly #failedPipes = new Set<string>()

  /** Resolves when the replica has stored the catch-up. */
  async send(replica: string, disk: StateDisk, parts: SentParts): Promise<void> {
    let opening: Promise<PeerPipe | undefined> | undefined
    const pipe = async (): Promise<PeerPipe | undefined> => (this.#failedPipes.has(replica) ? undefined : (opening ??= disk.openPipe?.()))
    try {
      await disk.checkpoint(catchUp({ ...parts, pipe }), parts.signal)
      this.#failedPipes.delete(replica)
    } catch (error) {
      if (opening !== undefined) this.#failedPipes.add(replica)
      throw error
    } finally {
      void opening?.then((opened) => opened?.[Symbol.dispose]())
    }
  }
}

const framed = (batch: Uint8Array): readonly Uint8Array[] => [frameHeader(batch), batch]

const recordingHints = (pipe: PeerPipe, hints: Hints): PeerPipe => ({
  ...pipe,
  async send(...run) {
    const result = await pipe.send(...run)
    await hints.recordPages({ pages: result.pages, placed: result.hashes })
    return result
  },
})

/** The stream with which a replica catches up: docs/internals/wire/durable-machines.md. */
async function* catchUp(parts: SentParts & Pick<MissingParts, 'pipe'>): AsyncGenerator<Uint8Array> {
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
      yield* announcedRuns(recordingHints(read.pipe, Hints.of(files, read.disk)), read, framed(encodePipeRun(run)))
    } else yield* framed(Buffer.concat(read.map((write) => encodeChange({ kind: 'write', ...write }))))
    yield* parts.drain().flatMap(framed)
  }
  // The disks may have been damaged while they were read.
  await parts.admit(false)
  // A write that the tap has missed would be in no stream.
  signal.throwIfAborted()
  // Only a whole copy stages a catch-up until all of it is verified, so no other copy gets a position here.
  const position = since === undefined ? undefined : parts.position()
  const last: readonly Change[] = [{ kind: 'mark', mark: parts.mark() }, ...(position ? [{ kind: 'position' as const, ...position }] : [])]
  yield* [...parts.drain(), Buffer.concat(last.map(encodeChange))].flatMap(framed)
}
