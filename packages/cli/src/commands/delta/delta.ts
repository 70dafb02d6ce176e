import { open, stat } from 'node:fs/promises'
import type { Readable } from 'node:stream'
import { disposable, writeWholeFile } from '@dwcp/base'
import {
  createDeltaDecoder,
  createDeltaEncoder,
  type DeltaBase,
  type DeltaLevel,
  fileBase,
  inspectDelta,
  joinedBase,
} from '@dwcp/core/delta'
import { usageError } from '../../errors.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { type Output, outputFor } from '../../terminal/output.js'
import { createProgressDisplay } from '../../terminal/progress-display.js'
import { formatTable, right } from '../../terminal/table.js'
import { requireUtf8 } from '../../terminal/typed-bytes.js'
import { formatBytes, formatSpeed } from '../../terminal/units.js'

export interface EncodeFlags extends DecodeFlags {
  readonly level: DeltaLevel
}

export interface DecodeFlags {
  readonly base: readonly string[]
  readonly output: string
  readonly force?: boolean
  readonly json?: boolean
}

const TITLES = [
  ['literals', 'literals'],
  ['literalLengths', 'literal lengths'],
  ['copyLengths', 'copy lengths'],
  ['shifts', 'copy sources'],
  ['patchGaps', 'patch places'],
  ['patchValues', 'patch values'],
] as const

/** The path that stands for the standard input or output. */
const STANDARD_STREAM = '-'

const READ_BYTES = 1 << 20

export async function encodeFile(path: string, flags: EncodeFlags): Promise<void> {
  const { base: paths, output: outputPath, level, force, json } = flags
  const screen = reportScreen(outputPath)
  const output = outputFor(json, screen)
  using signal = listenForInterruption()
  using display = await createProgressDisplay(output, screen)
  await using file = path === STANDARD_STREAM ? undefined : await openBase(path)
  await using base = joinedBase(await openBases(paths))
  const encoder = createDeltaEncoder({ level, memories: true })
  const startedMs = performance.now()
  display.begin(path)
  const onProgress = ({ rawBytes }: { readonly rawBytes: number }): void => display.amount(rawBytes, file?.lengthBytes)
  const pieces = encoder.encode(file ?? process.stdin, { base, signal, lends: true, onProgress })
  await writeWhole(outputPath, pieces, [path, ...paths], force)
  display.end()
  const totalMs = performance.now() - startedMs
  const { rawBytes, wireBytes, literalBytes, patchBytes, memoryBytes } = encoder.stats()
  const ratio = wireBytes > 0 ? rawBytes / wireBytes : 1
  output.line(`${formatBytes(rawBytes)} became ${formatBytes(wireBytes)} (${ratio.toFixed(1)}:1) in ${formatSpeed(rawBytes, totalMs)}`)
  output.record({ rawBytes, wireBytes, ratio, literalBytes, patchBytes, memoryBytes, totalMs, level, output: outputPath })
}

export async function decodeFile(path: string, { base: paths, output: outputPath, force, json }: DecodeFlags): Promise<void> {
  const screen = reportScreen(outputPath)
  const output = outputFor(json, screen)
  using signal = listenForInterruption()
  using display = await createProgressDisplay(output, screen)
  await using base = joinedBase(await openBases(paths))
  const startedMs = performance.now()
  display.begin(outputPath)
  let rawBytes = 0
  const onProgress = (progress: { readonly rawBytes: number; readonly targetBytes: number | undefined }): void => {
    rawBytes = progress.rawBytes
    display.amount(progress.rawBytes, progress.targetBytes)
  }
  const frames = await openParts(path)
  // If the output is refused, nobody reads the file, and so nothing else closes it.
  using _frames = path === STANDARD_STREAM ? undefined : disposable(() => frames.destroy())
  await writeWhole(outputPath, createDeltaDecoder().decode(frames, { base, signal, onProgress }), [path, ...paths], force)
  display.end()
  const totalMs = performance.now() - startedMs
  output.line(`${formatBytes(rawBytes)} written and verified in ${formatSpeed(rawBytes, totalMs)}`)
  output.record({ rawBytes, totalMs, verified: true, output: outputPath })
}

export async function statFile(path: string, output: Output): Promise<void> {
  const summary = await inspectDelta(await openParts(path))
  const { baseBytes, baseHash, targetBytes, wireBytes, blocks, pages, streams } = summary
  output.line(`${formatBytes(targetBytes)} in ${formatBytes(wireBytes)}, ${blocks} ${blocks === 1 ? 'block' : 'blocks'}`)
  output.line(baseBytes === 0 ? 'needs no base' : `needs a base of ${baseBytes} bytes, XXH3-128 ${baseHash}`)
  const rows = TITLES.map(([name, title]) => [title, formatBytes(streams[name].rawBytes), formatBytes(streams[name].packedBytes)])
  if (pages.rawBytes > 0) rows.unshift(['pages of a memory', formatBytes(pages.rawBytes), formatBytes(pages.packedBytes)])
  output.lines(formatTable(['what', right('plain'), right('packed')], rows), '  ')
  output.record(summary)
}

/** @throws `ERR_CLI_USAGE` for a pipe, a terminal or a directory; errors of opening the file. */
async function openBase(path: string): Promise<DeltaBase> {
  try {
    return await fileBase(requireUtf8(path))
  } catch (error) {
    throw error instanceof TypeError ? usageError(error.message, error) : error
  }
}

/** Opens all base files. If one fails, the others are closed again. */
async function openBases(paths: readonly string[]): Promise<readonly DeltaBase[]> {
  const bases: DeltaBase[] = []
  try {
    for (const path of paths) bases.push(await openBase(path))
    return bases
  } catch (error) {
    for (const base of bases) await base[Symbol.asyncDispose]()
    throw error
  }
}

/** Writes a file that appears only when it is complete, or the standard output. It is private unless everybody may read all `inputs`. */
async function writeWhole(path: string, parts: AsyncIterable<Uint8Array>, inputs: readonly string[], force = false): Promise<void> {
  if (path === STANDARD_STREAM) return writeToStandardOutput(parts)
  const isOpen = async (input: string): Promise<boolean> => input !== STANDARD_STREAM && ((await stat(input)).mode & 0o004) !== 0
  const isPublic = (await Promise.all(inputs.map(isOpen))).every(Boolean)
  await writeWholeFile(requireUtf8(path), parts, { force, isPublic, refuse: usageError })
}

async function openParts(path: string): Promise<Readable> {
  return path === STANDARD_STREAM ? process.stdin : (await open(requireUtf8(path))).createReadStream({ highWaterMark: READ_BYTES })
}

/** Where a command prints its report. It is the standard error if the output itself goes to the standard output. */
function reportScreen(outputPath: string): NodeJS.WriteStream {
  return outputPath === STANDARD_STREAM ? process.stderr : process.stdout
}

/** Writes the parts to the standard output, and waits for a slow reader. */
async function writeToStandardOutput(parts: AsyncIterable<Uint8Array>): Promise<void> {
  const { stdout } = process
  if (stdout.isTTY) throw usageError('-o -: the output is binary, and this is a terminal; redirect it')
  for await (const part of parts) {
    await new Promise<void>((resolve, reject) => stdout.write(part, (error) => (error ? reject(error) : resolve())))
  }
}
