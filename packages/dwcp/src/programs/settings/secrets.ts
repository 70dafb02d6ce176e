import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto'
import { join } from 'node:path'
import type { Group, Kv } from '@dwcp/acp'
import { LinkedAbort, settleEach } from '@dwcp/base'
import { DwcpError, type NodeId } from '@dwcp/interface'
import { type EnvSecret, MAX_ENV_NAMES, whyEnvIsTooLarge } from '@dwcp/program/internal/wire'
import { asAdministrator, membersOf } from '../../certificates/group-members.js'
import { ASKED_AT_ONCE, askEach } from '../../fleet/ask-each.js'
import type { FleetCalls } from '../../fleet/fleet-calls.js'
import type { FleetView } from '../../fleet/fleet-view.js'
import type { Rulebook } from '../../rulebook.js'
import { idOfKey, newKey, SecretKeys } from './secret-keys.js'
import { fileShelf, keyIdsIn, SECRETS_PREFIX, type SealedSecret, type Shelf, storedSecrets, storeShelf } from './secret-shelf.js'

export interface SecretParts {
  readonly self: NodeId
  readonly dataDirectory: string
  readonly group: { readonly group: Group; readonly kv: Promise<Kv> } | undefined
  readonly calls: FleetCalls
  readonly view: FleetView
  readonly rules: Rulebook
}

export type PlainSecrets = Readonly<Record<string, EnvSecret>>

const NONCE_BYTES = 12
const TAG_BYTES = 16

/**
 * Encrypts secrets with AES-256-GCM, and opens them for the class that they belong to. The workload's name and the secret's are
 * authenticated, so an entry that was copied to another workload does not open. Members fetch the keys from each other. Each tenant
 * has keys of its own, and a node that is reserved for a tenant stores no others.
 */
export class Secrets {
  readonly keys: SecretKeys
  readonly shelf: Shelf
  readonly #parts: SecretParts
  /** The last key of each tenant, which no stored secret may name yet. */
  readonly #newKeys = new Map<string | undefined, string>()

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
    const key = await this.#keyFor(workload, signal)
    // The key spreads first, so that an acknowledged secret outlasts this node.
    const isSpread = await this.#spread(key, signal, [workload])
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
    const key = await this.#findKey(sealed.key, signal)
    const value = key && unseal(key, [workload, name], sealed.text)
    if (value !== undefined) return { setMs, value }
    const why = key
      ? 'it was altered, or belongs to another workload'
      : 'no member that answers gives its key, as after a restore without the passphrase'
    throw new DwcpError('ERR_CORE_DENIED', `${this.#parts.self} cannot open the secret ${name} of ${workload}: ${why}. Set it again`)
  }

  /** Stores a key here. @returns whether any of those members has given it. */
  async fetchKey(id: string, signal: AbortSignal, from?: readonly NodeId[]): Promise<boolean> {
    const key = await this.#findKey(id, signal, from)
    if (key !== undefined) await this.keys.add([key])
    return key !== undefined
  }

  /** Only a reservation keeps a workload without a tenant or a spec from a node. */
  isReserved(node: NodeId = this.#parts.self): boolean {
    return this.#parts.rules.whyNotOn('', node) !== undefined
  }

  /** Fetches the keys that this member should store, and gives up each other one once a member that should has it. @throws if any is left */
  async reviewKeys(signal: AbortSignal): Promise<void> {
    await this.#parts.rules.refresh('', signal)
    const left: string[] = []
    for (const [id, workloads] of await this.#usersOfKeys({ signal, stale: true })) {
      const isOwn = this.#storesKeyOf(workloads, this.#parts.self)
      const foreign = isOwn ? undefined : await this.keys.find(id)
      if (foreign !== undefined && (await this.#spread(foreign, signal, workloads))) await this.keys.remove(foreign)
      else if (foreign !== undefined || (isOwn && !(await this.fetchKey(id, signal)))) left.push(id)
    }
    if (left.length > 0) throw new Error(`the keys ${left.join(', ')} are not where they belong`)
  }

  #storesKeyOf(workloads: readonly string[], node: NodeId): boolean {
    return !this.isReserved(node) || workloads.some((workload) => this.#parts.rules.whyNotOn(workload, node) === undefined)
  }

  /** A key that no other tenant's secrets have. It is on this node's disk when this resolves. */
  async #keyFor(workload: string, signal: AbortSignal): Promise<string> {
    const { group, rules } = this.#parts
    if (group === undefined) return this.keys.current()
    await rules.refresh(workload, signal)
    const isSameTenant = (other: string): boolean => rules.tenantOf(other)?.name === rules.tenantOf(workload)?.name
    let key: string | undefined
    for (const [id, workloads] of await this.#usersOfKeys({ signal }))
      if (workloads.every(isSameTenant)) key ??= await this.#findKey(id, signal)
    const tenant = rules.tenantOf(workload)?.name
    key ??= this.#newKeys.get(tenant) ?? newKey()
    this.#newKeys.set(tenant, key)
    await this.keys.add([key])
    return key
  }

  /** The workloads whose stored secrets name each key. */
  async #usersOfKeys(options: { readonly signal: AbortSignal; readonly stale?: boolean }): Promise<ReadonlyMap<string, readonly string[]>> {
    const { group } = this.#parts
    const users = new Map<string, string[]>()
    for (const entry of group ? (await storedSecrets(await asAdministrator(group.kv, options.signal), options)).entries : [])
      for (const id of keyIdsIn(entry)) {
        if (!users.has(id)) users.set(id, [])
        users.get(id)?.push(entry.key.slice(SECRETS_PREFIX.length))
      }
    return users
  }

  /** Gives a key, which it asks the other members for if this node lacks it. */
  async #findKey(id: string, signal: AbortSignal, from: readonly NodeId[] = this.#others()): Promise<string | undefined> {
    const known = await this.keys.find(id)
    if (known !== undefined) return known
    using search = new LinkedAbort(signal)
    const answers = await askEach(from, async (node) => {
      const key = await this.#askFor(node, id, { shallFetch: false, signal: search.signal }).catch(() => undefined)
      if (typeof key !== 'string' || idOfKey(key) !== id) return undefined
      search.abort()
      return key
    })
    signal.throwIfAborted()
    return answers.find((key) => key !== undefined)
  }

  /** The keys that the secrets in the group's store name, and how many more of them no member gives. */
  async keysInUse(signal: AbortSignal): Promise<{ readonly keys: readonly string[]; readonly missingCount: number }> {
    const found = await Promise.all([...(await this.#usersOfKeys({ signal })).keys()].map((id) => this.#findKey(id, signal)))
    const keys = found.filter((key) => key !== undefined)
    return { keys, missingCount: found.length - keys.length }
  }

  async addKeys(keys: readonly string[], signal: AbortSignal): Promise<void> {
    await this.keys.add(keys)
    for (const key of keys) await this.#spread(key, signal, [])
  }

  /** Has the other members that store it fetch the key of these workloads, if they have the right. @returns whether any of them has it now. */
  async #spread(key: string, signal: AbortSignal, workloads: readonly string[]): Promise<boolean> {
    const nodes = this.#others().filter((node) => this.#storesKeyOf(workloads, node))
    const answers = await settleEach(nodes, (node) => this.#askFor(node, idOfKey(key), { shallFetch: true, signal }), ASKED_AT_ONCE)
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
    return (group ? membersOf(group.group) : []).filter((node) => node !== self && view.isAlive(node))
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
