// QEMU reads zeros beyond the end of a file, so an image whose download was cut would boot, and fail much later.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { stat } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { badImage } from '../containers/archive.js'

/** The exit statuses of `qemu-img check` for a sound image, for one that only wastes space, and for a format without a check. */
const SOUND: readonly unknown[] = [0, 3, 63]

/** The check finds tables that are missing, and the map finds data that is. A raw image cannot tell. @throws `ERR_MACHINE_IMAGE` */
export async function requireWhole(path: string, format: string): Promise<void> {
  if (format === 'raw') return
  const { size } = await stat(path)
  let endBytes = 0
  const mapped = await eachLine(['map', '-f', format, '--output=json', path], (line) => {
    const [, length, offset] = /"length": (\d+),.*"data": true,.*"offset": (\d+)/.exec(line) ?? []
    if (offset !== undefined) endBytes = Math.max(endBytes, Number(offset) + Number(length))
  })
  if (mapped === 0 && endBytes <= size && SOUND.includes(await eachLine(['check', '-q', '-f', format, path], () => undefined))) return
  throw badImage('it is cut short or damaged: download it again, or see what "qemu-img check" says')
}

/** The map of a large image would not fit into a buffer. @returns the exit status */
async function eachLine(words: readonly string[], take: (line: string) => void): Promise<unknown> {
  const child = spawn('qemu-img', words, { stdio: ['ignore', 'pipe', 'ignore'] })
  createInterface(child.stdout).on('line', take)
  return (await once(child, 'close'))[0]
}
