import { PassThrough } from 'node:stream'
import { type ControlArguments, readFileLimited, writeWholeFile } from '@dwcp/base'
import { usageError } from '../errors.js'
import { ask, type ReachedMember } from './members.js'

/** The API takes this much in one request. */
const MAX_UPLOAD_BYTES = 64 << 20

/** Does what `kv.backup` or `kv.restore` does, with a file of this machine and a node that cannot reach it. */
export async function carryBackup(
  member: ReachedMember,
  op: string,
  { file, force }: ControlArguments,
  options: { readonly signal: AbortSignal; readonly timeout: number },
): Promise<unknown> {
  if (op === 'kv.restore') {
    const refuse = (message: string): Error => usageError(`${message} of --api: restore it on a member's machine`)
    const bytes = await readFileLimited(String(file), { maxBytes: MAX_UPLOAD_BYTES, refuse })
    return ask(member, 'kv.import', { bytes: bytes.toString('base64') }, options)
  }
  async function* download(): AsyncIterable<Uint8Array> {
    const parts = new PassThrough()
    const onEvent = ({ bytes }: ControlArguments): Promise<unknown> => new Promise((done) => parts.write(String(bytes), 'base64', done))
    ask(member, 'kv.export', {}, { ...options, onEvent }).then(
      () => parts.end(),
      (error: Error) => parts.destroy(error),
    )
    yield* parts
  }
  return writeWholeFile(String(file), download(), { force: force === true, refuse: usageError })
}
