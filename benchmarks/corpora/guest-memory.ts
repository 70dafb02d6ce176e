import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { runProgram } from '../harness/program.js'
import type { BuiltPair } from './corpora-folder.js'
import { CORPORA_FOLDER, CorpusAbsent, corpusFile, isPresent } from './corpora-folder.js'

/** The folder with packed RAM dumps of two 256 MiB guests (kvA: redis, dbB: sqlite). They are not part of this repository. */
const DUMPS_FOLDER: string = process.env['DWCP_VM_DUMPS'] ?? join(CORPORA_FOLDER, 'recorded/vm')

/** Each dump but the first is packed as a difference to another one. */
const BASES = {
  'kvA-t00': undefined,
  'kvA-t05': 'kvA-t00',
  'kvA-t30': 'kvA-t05',
  'dbB-t00': 'kvA-t00',
  'dbB-t05': 'dbB-t00',
  'dbB-t30': 'dbB-t05',
} as const

export type DumpName = keyof typeof BASES

/** Unpacks a dump, checks its digest and returns its path. */
export function guestMemory(name: DumpName): Promise<string> {
  return corpusFile(`vm/${name}.mem`, async (path) => {
    const base = BASES[name]
    const packed = join(DUMPS_FOLDER, base === undefined ? `${name}.mem.zst` : `${name}.mem.zp`)
    if (!(await isPresent(packed))) throw new CorpusAbsent(`no RAM dump ${packed} (DWCP_VM_DUMPS says where they are)`)
    const from = base === undefined ? [] : [`--patch-from=${await guestMemory(base)}`]
    await runProgram('zstd', ['-qdf', '--long=31', '--memory=2048MB', ...from, packed, '-o', path]).catch((cause: unknown) => {
      throw new CorpusAbsent(`the zstd command did not unpack ${packed}`, { cause })
    })
    await verify(path, name)
  })
}

/** Pairs a guest's RAM with that of an earlier instant, or of another guest. */
export async function guestPair(before: DumpName, after: DumpName): Promise<BuiltPair> {
  return { before: await guestMemory(before), after: await guestMemory(after), kind: `RAM of a guest, ${after} given ${before}` }
}

async function verify(path: string, name: DumpName): Promise<void> {
  const sums = await readFile(join(DUMPS_FOLDER, 'SHA256SUMS'), 'utf8')
  const hash = createHash('sha256')
  await pipeline(createReadStream(path), hash)
  if (!sums.includes(`${hash.digest('hex')}  ${name}.mem\n`)) throw new Error(`${name}.mem is not the dump that SHA256SUMS names`)
}
