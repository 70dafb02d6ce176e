// A file that was deleted by hand leaves no trace among the others. So each snapshot has a note in another folder. A note is written after
// its file has come and removed before that goes, so no crash leaves one without its file.
import { mkdir, rm, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ignoring, readFileLimited, syncDirectory } from '@dwcp/base'
import type { Snapshot } from '@dwcp/interface'
import * as v from 'valibot'
import { fileNameOf, type Link, namesIn, STATE } from './snapshot-files.js'

/** What is known of a snapshot without its file. */
type Note = Pick<Snapshot, 'workload' | 'name' | 'takenMs' | 'identity'> & { readonly state: string }

const NOTE_BYTES_MAX = 65_536
const Stored = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ workload: v.string(), name: v.string(), takenMs: v.number(), identity: v.string() }),
)

export async function notesIn(folder: string): Promise<readonly Note[]> {
  const notes: Note[] = []
  for (const state of (await namesIn(folder)).filter((name) => STATE.test(name))) {
    const bytes = await readFileLimited(join(folder, state), { maxBytes: NOTE_BYTES_MAX }).catch(ignoring('ENOENT'))
    const { output, success } = v.safeParse(Stored, bytes?.toString())
    if (success) notes.push({ ...output, state })
  }
  return notes
}

/** Notes the snapshots that have no note yet, and drops the note of a lost one whose name another has taken. */
export async function addNotes(folder: string, links: readonly Link[]): Promise<void> {
  const notes = await notesIn(folder)
  for (const { head, name, state } of links) {
    if (name === undefined || head?.snapshot === undefined || notes.some((note) => note.state === state)) continue
    const { identity, takenMs, workload } = head.snapshot
    await removeNotes(folder, (note) => note.name === name)
    await mkdir(folder, { recursive: true, mode: 0o700 })
    // A note that a crash has cut short counts as none, and is written again.
    await writeFile(join(folder, state), JSON.stringify({ workload, name, takenMs, identity }))
  }
}

export async function removeNotes(folder: string, isMeant: (note: Note) => boolean): Promise<void> {
  const meant = (await notesIn(folder)).filter(isMeant)
  if (meant.length === 0) return
  for (const { state } of meant) await rm(join(folder, state))
  await syncDirectory(folder)
  await rmdir(folder).catch(ignoring('ENOTEMPTY'))
}

/** The snapshots whose files are gone from `folder`. A name that another snapshot has now is not missed. */
export function lostOf(notes: readonly Note[], links: readonly Link[], folder: string): readonly Snapshot[] {
  return notes.flatMap(({ state, ...note }) =>
    links.some(({ name }) => name === note.name)
      ? []
      : { ...note, usedMs: note.takenMs, storedBytes: 0, problem: `${join(folder, fileNameOf(state, note.name))} is missing` },
  )
}
