import { unwatchFile, watchFile } from 'node:fs'
import { messageOf, readFileLimited } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import { DwcpError, type Logger } from '@dwcp/interface'
import { FLAG_DEFAULTS, type Flags, parseFlags } from './flags.js'

/** How often the file is checked, which costs one `stat`. A roll-back must take effect within 5 s. */
const POLL_MS = 500
const MAX_FILE_BYTES = 16 << 20

/** The flags in force, and where they come from. */
export interface FlagsStatus {
  readonly flags: Flags
  /** The file that the flags come from; undefined if there is none. */
  readonly path: string | undefined
  /** Why the present file is not used. The last valid flags stay in force. */
  readonly error: string | undefined
  /** The flags that are set for the whole fleet, and override those of the file. Absent if the fleet has never set any. */
  readonly fleet?: Partial<Flags>
}

interface FlagsFile extends Disposable {
  readonly status: FlagsStatus
}

/**
 * Reads the file now and each time it changes. If it becomes invalid, only the status changes.
 * @throws `ERR_CORE_FLAGS`, or the system's error, if the file cannot be used at the start.
 */
export async function watchFlags(path: string | undefined, onChange: (status: FlagsStatus) => void, logger: Logger): Promise<FlagsFile> {
  if (path === undefined) return { status: { flags: FLAG_DEFAULTS, path, error: undefined }, [Symbol.dispose]: () => undefined }
  const status: FlagsStatus = { flags: await readFlags(path), path, error: undefined }
  const file = { status, [Symbol.dispose]: () => unwatchFile(path, listener) }
  const reload = async (): Promise<void> => {
    try {
      file.status = { flags: await readFlags(path), path, error: undefined }
      logger.info({ path, flags: file.status.flags }, 'flags changed')
    } catch (error) {
      file.status = { ...file.status, error: messageOf(error) }
      logger.error({ path, error }, 'the flags file cannot be used; the last valid flags stay in force')
    }
    onChange(file.status)
  }
  const listener = (): void => void reload()
  watchFile(path, { interval: POLL_MS, persistent: false }, listener)
  return file
}

async function readFlags(path: string): Promise<Flags> {
  const refuse = (message: string): Error => new DwcpError('ERR_CORE_FLAGS', message)
  return parseFlags(await decodeFile(await readFileLimited(path, { maxBytes: MAX_FILE_BYTES, refuse }), path, refuse), path)
}
