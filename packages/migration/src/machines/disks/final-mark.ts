// The last change that the keepers of a durable machine get. Changes arrive in order, so a copy with this mark has every write.
import { stampOf } from '../file-content.js'
import type { DiskMark, MachineFiles } from '../machine-files.js'

const FINAL_MARK = /^ended-in-epoch-(\d{1,15})$/

/** It names no bitmap and is no digest, so neither a catch-up nor a move of any version builds on it. */
export const finalMark = (epoch: number): string => `ended-in-epoch-${epoch}`

/** The epoch of the run whose last state a copy holds. Undefined for any other copy, and if a disk is gone or was written to. */
export async function finalEpochOf(files: MachineFiles, { stamps, state = '' }: DiskMark): Promise<number | undefined> {
  const [, epoch] = FINAL_MARK.exec(state) ?? []
  if (epoch === undefined || stamps === undefined) return undefined
  const now = await Promise.all((await files.definedDisks()).map((path) => stampOf(path).catch(() => undefined)))
  return stamps.every(({ written }, index) => written === now[index]?.written) ? Number(epoch) : undefined
}
