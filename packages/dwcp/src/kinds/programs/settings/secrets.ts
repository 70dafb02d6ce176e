import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import type { Group, Kv } from '@dwcp/acp'
import { DwcpError, type NodeId } from '@dwcp/interface'
import { type EnvSecret, MAX_ENV_NAMES, whyEnvIsTooLarge } from '@dwcp/program/wire'
import * as v from 'valibot'
import type { FleetCalls } from '../../../fleet/fleet-calls.js'
import type { FleetView } from '../../../fleet/fleet-view.js'
import { asAdministrator, membersOf } from '../../../membership/group-members.js'
import { idOfKey, SecretKeys } from './secret-keys.js'
import { fileShelf, keyIdsIn, type SealedSecret, type Shelf, storedSecrets, storeShelf } from './secret-shelf.js'

export interface SecretParts {
  readonly self: NodeId
  readonly dataDirectory: string
  readonly group: { readonly group: Group; readonly kv: Promise<Kv> } | undefined
  readonly calls: FleetCalls
  readonly view: FleetView
}

export type PlainSecrets = Readonly<Record<string, EnvSecret>>

const NONCE_BYTES = 12
const TAG_BYTES = 16

/**
 * Encrypts secrets with AES-256-GCM, and opens them for the class that they belong to. The workload's name and the secret's are
 * authenticated, so an entry that was copied to another workload does not open. Members fetch the keys from each other.
 */
export class Secrets {
  readonly keys: SecretKeys
  readonly shelf: Shelf
  readonly #parts: SecretParts

  constructor(parts: SecretParts) {
    const directory = join(parts.dataDirectory, 'secrets')
    this.#parts = parts
    this.keys = new SecretKeys(join(directory, 'keys'))
    this.shelf = parts.group ? storeShelf(parts.group.kv) : fileShelf(directory)
  }

  /**
   * Stores secrets. Each gets the time that it names, or a later one if that is needed to replace the stored one.
   *
   * @returns them with those times, and whether this node alone has their key although its group has other members.
   */
  async store(workload: string, given: PlainSecrets, signal: AbortSignal): Promise<{ secrets: PlainSecrets; isKeyAlone: boolean }> {
    const key = await this.keys.current()
    // The key spreads first, so that an acknowledged secret outlasts this node.
    const isSpread = await this.#spread(key, signal)
    const secrets: Record<string, EnvSecret> = {}
    await this.shelf.change(
      workload,
      (former) => {
        const all = { ...former }
        for (const [name, { setMs, value }] of Object.entries(given)) {
          const secret = { setMs: Math.max(setMs, (former[name]?.setMs ?? 0) + 1), value }
          secrets[name] = secret
          all[name] = { setMs: secret.setMs, ...(value !== null && { sealed: seal(key, [workload, name], value) }) }
        }
        return withinLimits(all)
      },
      signal,
    )
    const { group } = this.#parts
    return { secrets, isKeyAlone: !!group && membersOf(group.group).length > 1 && !isSpread }
  }

  /** @throws `ERR_CORE_DENIED` if no key opens it. */
  async open(workload: string, name: string, { sealed, setMs }: SealedSecret, signal: AbortSignal): Promise<EnvSecret> {
    if (sealed === undefined) return { setMs, value: null }
    const key = await this.fetchKey(sealed.key, signal)
    const value = key && unseal(key, [workload, name], sealed.text)
    if (value !== undefined) return { setMs, value }
    const why = key
      ? 'it was altered, or belongs to another workload'
      : 'no member that answers gives its key, as after a restore without the passphrase'
    throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.self} cannot open the secret ${name} of ${workload}: ${why}. Set it again`)
  }

  /** Gives a key, which it asks the other members for if this node lacks it. */
  async fetchKey(id: string, signal: AbortSignal, from: readonly NodeId[] = this.#others()): Promise<string | undefined> {
    const known = await this.keys.find(id)
    if (known !== undefined) return known
    const ask = async (node: NodeId): Promise<string> =>
      v.parse(
        v.pipe(
          v.string(),
          v.check((key) => idOfKey(key) === id),
        ),
        await this.#askFor(node, id, { shallFetch: false, signal }),
      )
    const key = await Promise.any(from.map(ask)).catch(() => undefined)
    signal.throwIfAborted()
    if (key !== undefined) await this.keys.add([key])
    return key
  }

  /** The keys that the secrets in the group's store name, and how many more of them no member gives. */
  async keysInUse(signal: AbortSignal): Promise<{ readonly keys: readonly string[]; readonly missingCount: number }> {
    const { group } = this.#parts
    const ids = group ? (await storedSecrets(await asAdministrator(group.kv, signal), { signal })).entries.flatMap(keyIdsIn) : []
    const found = await Promise.all([...new Set(ids)].map((id) => this.fetchKey(id, signal)))
    const keys = found.filter((key) => key !== undefined)
    return { keys, missingCount: found.length - keys.length }
  }

  async addKeys(keys: readonly string[], signal: AbortSignal): Promise<void> {
    await this.keys.add(keys)
    for (const key of keys) await this.#spread(key, signal)
  }

  /** Has the other members fetch a key, which they may only if they have the right. @returns whether any of them has it now. */
  async #spread(key: string, signal: AbortSignal): Promise<boolean> {
    const answers = await Promise.allSettled(this.#others().map((node) => this.#askFor(node, idOfKey(key), { shallFetch: true, signal })))
    return answers.some(({ status }) => status === 'fulfilled')
  }

  #askFor(
    node: NodeId,
    id: string,
    { shallFetch, signal }: { readonly shallFetch: boolean; readonly signal: AbortSignal },
  ): Promise<unknown> {
    return this.#parts.calls.call(node, { kind: 'secret-key', id, shallFetch }, signal)
  }

  #others(): readonly NodeId[] {
    const { group, self, view } = this.#parts
    return (group ? membersOf(group.group) : []).filter((node) => node !== self && view.isAlive(node) && view.supports(node, 'env'))
  }
}

/** Keeps the latest deletions. @throws RangeError */
function withinLimits(all: Readonly<Record<string, SealedSecret>>): Record<string, SealedSecret> {
  const entries = Object.entries(all).toSorted(([, one], [, other]) => other.setMs - one.setMs)
  const live = entries.filter(([, { sealed }]) => sealed !== undefined)
  const lengthOf = ({ sealed }: SealedSecret): number =>
    Math.max(0, Buffer.byteLength(sealed?.text ?? '', 'base64') - NONCE_BYTES - TAG_BYTES)
  const why = whyEnvIsTooLarge(
    'secrets',
    live.map(([name, secret]) => [name, ' '.repeat(lengthOf(secret))]),
  )
  if (why !== undefined) throw new RangeError(why)
  return Object.fromEntries([...live, ...entries.filter(([, { sealed }]) => sealed === undefined).slice(0, MAX_ENV_NAMES)])
}

function seal(key: string, names: readonly string[], value: string): NonNullable<SealedSecret['sealed']> {
  const nonce = randomBytes(NONCE_BYTES)
  const cipher = createCipheriv('aes-256-gcm', Buffer.from(key, 'base64'), nonce).setAAD(Buffer.from(JSON.stringify(names)))
  return { key: idOfKey(key), text: Buffer.concat([nonce, cipher.update(value), cipher.final(), cipher.getAuthTag()]).toString('base64') }
}

function unseal(key: string, names: readonly string[], text: string): string | undefined {
  const bytes = Buffer.from(text, 'base64')
  try {
    const decipher = createDecipheriv('aes-256-gcm', Buffer.from(key, 'base64'), bytes.subarray(0, NONCE_BYTES), {
      authTagLength: TAG_BYTES,
    })
    decipher.setAAD(Buffer.from(JSON.stringify(names))).setAuthTag(bytes.subarray(-TAG_BYTES))
    return Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]).toString()
  } catch {
    return undefined
  }
}
