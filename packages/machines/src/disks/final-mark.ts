// The last change that the keepers of a durable machine get. Changes arrive in order, so a copy with this mark has every write.
import { stampOf } from '../qemu/file-content.js'
import type { DiskMark, MachineFiles } from '../qemu/machine-files.js'

const FINAL_MARK = /^ended-in-epoch-(\d{1,15})$/

/** It names no bitmap and is no digest, so neither a catch-up nor a move of any version builds on it. */
export const finalMark = (epoch: number): string => `ended-in-epoch-${epoch}`

/** The epoch of the run whose last state a copy was given, and why it no longer holds that. Undefined for any other copy. */
export async function finalStateOf(
  files: MachineFiles,
  { stamps, state = '' }: DiskMark,
): Promise<{ readonly epoch: number; readonly damage: string | undefined } | undefined> {
  const [, epoch] = FINAL_MARK.exec(state) ?? []
  if (epoch === undefined || stamps === undefined) return undefined
  const paths = await files.definedDisks()
  const now = await Promise.all(paths.map((path) => stampOf(path).catch(() => undefined)))
  const at = stamps.findIndex(({ written }, index) => written !== now[index]?.written)
  const what = now[at] === undefined ? 'is gone' : 'has changed while the machine was off'
  return { epoch: Number(epoch), damage: at < 0 ? undefined : `${paths[at] ?? `machine.json in ${files.directory}`} ${what}` }
}
