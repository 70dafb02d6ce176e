// Verifies the parts of a backup, and gives their content as files.
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { isSystemError, messageOf } from '@dwcp/base'
import { createDeltaDecoder } from '@dwcp/core/delta'
import { isDwcpError } from '@dwcp/interface'
import { damaged, fileOf, type Hashing } from './directory.js'
import { type BackupKey, openContent } from './encryption.js'
import { type Part, storedName } from './manifest.js'
import { type Bytes, digestText, drain, lendPieces, readPieces, STEP_BYTES, Tally, written } from './pieces.js'

interface UnpackOptions extends Hashing {
  readonly key: BackupKey | undefined
  /** Where a content is written that is no file of the backup. Without it, the part is only verified. */
  readonly scratch: string | undefined
}

/**
 * Verifies a part, and gives a file with its content: its own, or a new one in `scratch` if it is a delta or encrypted. For the changes of
 * a machine it gives two: the whole archive, and the changes.
 *
 * @throws `ERR_CONTROL_BACKUP_DAMAGED`
 */
export async function unpack(root: string, id: string, part: Part, options: UnpackOptions): Promise<readonly string[]> {
  const { key, scratch, signal } = options
  const file = fileOf(storedName(part.name, key))
  const whole = join(part.base ?? id, file)
  const changes = join(id, `${file}.delta`)
  let reading = whole
  const keep = async (pieces: Bytes, name: string, digest: string): Promise<string> => {
    const path = join(scratch ?? '', name)
    await verify(digestOf(scratch === undefined ? pieces : written(path, pieces), signal), digest)
    return path
  }
  const take = async (stored: string, name: string, digest: string): Promise<string> => {
    reading = stored
    if (key !== undefined) return keep(decrypted(join(root, stored), key, Buffer.allocUnsafeSlow(STEP_BYTES)), name, digest)
    await verify(digestOfFile(join(root, stored), options), digest)
    return join(root, stored)
  }
  try {
    if (part.base === undefined) return [await take(whole, file, part.digest)]
    if (part.baseDigest !== undefined) return [await take(whole, file, part.baseDigest), await take(changes, `${file}.delta`, part.digest)]
    await using base = await openContent(join(root, whole), key)
    reading = changes
    const delta = key === undefined ? readPieces(join(root, changes)) : decrypted(join(root, changes), key)
    return [await keep(createDeltaDecoder().decode(delta, { base, signal }), file, part.digest)]
  } catch (error) {
    if (signal.aborted || isSystemError(error, 'ENOSPC', 'EDQUOT', 'EACCES')) throw error
    // The decoder's own words speak of streams and baselines.
    if (isDwcpError(error, 'ERR_HDE_BASELINE_MISSING')) throw damaged(id, `${part.name}: ${changes} does not fit ${whole}: one has changed`)
    // The decoder decrypts both files as it goes.
    const where = key !== undefined && reading === changes && part.baseDigest === undefined ? `${changes} or ${whole}` : reading
    throw damaged(id, `${part.name}: ${where}: ${isDwcpError(error, 'ERR_HDE_CORRUPT') ? 'it is no sound delta' : messageOf(error)}`)
  }
}

/** @param spare - Is used for all pieces, so each is valid until the next. */
async function* decrypted(path: string, key: BackupKey, spare?: Uint8Array): Bytes {
  await using content = await openContent(path, key)
  for (let at = 0; at < content.lengthBytes; at += STEP_BYTES)
    yield await content.read(at, Math.min(STEP_BYTES, content.lengthBytes - at), spare)
}

async function verify(found: Promise<string>, digest: string): Promise<void> {
  if ((await found) !== digest) throw new Error('it does not have the digest that the manifest names')
}

async function digestOfFile(path: string, { sha256OfFile, signal }: Hashing): Promise<string> {
  await using file = await open(path, 'r')
  const { size } = await file.stat()
  const sha256 = size > STEP_BYTES ? await sha256OfFile?.(file.fd, signal) : undefined
  if (sha256 === undefined) return await digestOf(lendPieces(path), signal)
  await sha256.readTo(size)
  return digestText(sha256.digest())
}

async function digestOf(pieces: Bytes, signal: AbortSignal): Promise<string> {
  const tally = new Tally(signal)
  await drain(tally.count(pieces))
  return tally.digest()
}
