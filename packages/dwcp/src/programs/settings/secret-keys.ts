import { createHash, randomBytes } from 'node:crypto'
import { dirname } from 'node:path'
import { isSystemError, makeDirectory, readFileLimited, replaceFile, SerialQueue } from '@dwcp/base'

const KEY_BYTES = 32
const LIMIT = { maxBytes: 1 << 20 }

export const newKey = (): string => randomBytes(KEY_BYTES).toString('base64')

/** A key is named by its hash, so one that a peer has sent can be checked. */
export const idOfKey = (key: string): string => createHash('sha256').update(`dwcp secret key\0${key}`).digest('hex').slice(0, 32)

/**
 * The keys that encrypt secrets, in base64 and one on each line of a file that only the node's user can read. Each secret names its key.
 * So two members that make a key at the same time need not agree on one.
 */
export class SecretKeys {
  readonly #file: string
  readonly #turns = new SerialQueue()

  constructor(file: string) {
    this.#file = file
  }

  async all(): Promise<readonly string[]> {
    return ((await readPrivate(this.#file)) ?? '').split(/\s+/).filter(isKey)
  }

  async find(id: string): Promise<string | undefined> {
    return (await this.all()).find((key) => idOfKey(key) === id)
  }

  /** The key for new secrets on a node without a group. The first call makes one. */
  async current(): Promise<string> {
    const made = newKey()
    const [first = made] = await this.#change((keys) => (keys.length > 0 ? keys : [made]))
    return first
  }

  /** Resolves when the keys are on the disk. */
  async add(keys: readonly string[]): Promise<void> {
    await this.#change((former) => [...former, ...keys.filter(isKey)])
  }

  async remove(key: string): Promise<void> {
    await this.#change((former) => former.filter((one) => one !== key))
  }

  #change(changed: (keys: readonly string[]) => readonly string[]): Promise<readonly string[]> {
    return this.#turns.run(async () => {
      const former = await this.all()
      const keys = [...new Set(changed(former))]
      if (keys.length !== former.length) await writePrivate(this.#file, `${keys.join('\n')}\n`)
      return keys
    })
  }
}

const isKey = (text: string): boolean => /^[\w+/]{43}=$/.test(text)

export async function readPrivate(file: string): Promise<string | undefined> {
  return readFileLimited(file, LIMIT).then(String, (error: unknown) => (isSystemError(error, 'ENOENT') ? undefined : Promise.reject(error)))
}

export async function writePrivate(file: string, text: string): Promise<void> {
  await makeDirectory(dirname(file), 0o700)
  await replaceFile(file, (handle) => handle.writeFile(text), { mode: 0o600 })
}
