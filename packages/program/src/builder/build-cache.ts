// Keeps modules on disk, under a hash of all that they were made from. The bundler runs in every build, so that hash has the files that the
// imports lead to now. A cache that cannot be read or written only costs the time of a build.
import { createHash } from 'node:crypto'
import { constants } from 'node:fs'
import { lstat, mkdir, open, readdir, rm, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import { dirname, extname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { serialize } from 'node:v8'
import { ignoring, readInto, system } from '@dwcp/base'
import { readSource } from './refusals.js'

/** Beyond this, the modules that were used longest ago are deleted. */
const CACHE_BYTES = 256 << 20
/** A file begins with a hash of its key and its module, which shows that it is whole and was not renamed. */
const CHECK_BYTES = 32
const ENTRY = /^[\da-f]{64}\.build$/
const LIBRARIES = ['@jridgewell/trace-mapping', 'acorn', 'esbuild']

let builderDigest: Promise<Buffer> | undefined

/**
 * Gives the module that `make` has made of equal inputs before, or makes and keeps it.
 *
 * @param make - Its result must follow from its argument alone.
 */
export async function cached<Inputs>(folder: string, inputs: Inputs, make: (inputs: Inputs) => Promise<Uint8Array>): Promise<Uint8Array> {
  // Without modes nothing shows who has written a file.
  const builder = system().hasModes ? await (builderDigest ??= hashBuilder()).catch(() => undefined) : undefined
  if (builder === undefined) return make(inputs)
  const key = sha256(builder, serialize(inputs))
  const path = join(folder, `${key.toString('hex')}.build`)
  const kept = await read(path, key).catch(() => undefined)
  if (kept !== undefined) return kept
  const module = await make(inputs)
  await keep(path, [sha256(key, module), module]).catch(() => undefined)
  return module
}

/** Hashes the code of the builder, which lies beside this module, and that of its libraries. */
async function hashBuilder(): Promise<Buffer> {
  const self = fileURLToPath(import.meta.url)
  const own = (await readdir(dirname(self))).filter((name) => extname(name) === extname(self)).toSorted()
  const require = createRequire(self)
  const paths = [...own.map((name) => join(dirname(self), name)), ...LIBRARIES.map((name) => require.resolve(name))]
  return sha256(serialize(await Promise.all(paths.map(readSource))))
}

/** The open file is checked and not its path, so it does not matter who else can write to the folder. */
async function read(path: string, key: Buffer): Promise<Uint8Array | undefined> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  const { mode, size, uid } = await file.stat()
  if (uid !== process.geteuid?.() || (mode & 0o077) !== 0 || size > CACHE_BYTES) return undefined
  const check = new Uint8Array(CHECK_BYTES)
  const module = new Uint8Array(size - CHECK_BYTES)
  await Promise.all([readInto(file, 0, check), readInto(file, CHECK_BYTES, module)])
  if (!sha256(key, module).equals(check)) return undefined
  await file.utimes(new Date(), new Date()).catch(ignoring('EROFS'))
  return module
}

async function keep(path: string, parts: readonly Uint8Array[]): Promise<void> {
  const folder = dirname(path)
  await mkdir(folder, { recursive: true, mode: 0o700 })
  await rm(path, { force: true })
  await writeFile(path, parts, { flag: 'wx', mode: 0o600 })
  const paths = (await readdir(folder)).filter((name) => ENTRY.test(name)).map((name) => join(folder, name))
  const entries = await Promise.all(paths.map(async (one) => [one, await lstat(one)] as const))
  let bytes = 0
  for (const [one, { size }] of entries.toSorted(([, older], [, newer]) => newer.mtimeMs - older.mtimeMs))
    if ((bytes += size) > CACHE_BYTES) await rm(one, { force: true })
}

function sha256(...parts: readonly Uint8Array[]): Buffer {
  return parts.reduce((hash, part) => hash.update(part), createHash('sha256')).digest()
}
