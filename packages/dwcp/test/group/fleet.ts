import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { GroupStatus, MemberChanges } from '@dwcp/acp'
import type { TlsCredentials } from '@dwcp/interface'
import type { KeyValueInput } from '@dwcp/sim'
import { reservePort } from '@dwcp/sim'
import { type AnsweringProcess, startProcess, unlessEnded } from '@dwcp/sim/process'
import { build } from 'tsup'
import { onTestFinished } from 'vitest'
import { openRelay, type Relay } from './relay.ts'
import { SmallDisks } from './small-disks.ts'

export interface Place {
  readonly id: string
  readonly directory: string
  readonly addresses: Readonly<Record<string, { readonly host: string; readonly port: number }>>
  /** The certificate of the member. Undefined on loopback, where connections are not encrypted. */
  readonly tls: TlsCredentials | undefined
  /** The first voters of the group. */
  readonly first: readonly string[]
  readonly electionTimeoutMs: number
  /** The operator's keys in PEM, if the group begins with PBFT. */
  readonly pbft: { readonly publicKey: string; readonly privateKey: string } | undefined
}

export type Question =
  | KeyValueInput
  | { readonly kind: 'status' }
  | { readonly kind: 'everything' }
  | { readonly kind: 'reconfigure'; readonly changes: MemberChanges }
  | { readonly kind: 'switch'; readonly protocol: 'raft' | 'pbft' }
  | { readonly kind: 'succeed'; readonly members: readonly string[] }

/** Stands for the answer of a member that ended before it answered. */
export const ENDED: unique symbol = Symbol('ended')

/** A member in a process of its own, from its start until it is killed. */
export class Member {
  readonly ready: Promise<unknown>
  readonly #process: AnsweringProcess

  constructor(command: readonly string[], place: Place) {
    this.#process = startProcess([...command, JSON.stringify(place)])
    this.ready = unlessEnded(this.#process.ready())
  }

  get isAlive(): boolean {
    return this.#process.isAlive
  }

  /** Sends a question to the member. @returns {@link ENDED} if the member ended before it answered. Rejects with the member's error. */
  ask(question: Question): Promise<unknown> {
    return unlessEnded(this.#process.ask({ method: 'answer', argument: question }), ENDED)
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#process.kill(signal)
  }

  async kill(): Promise<void> {
    await this.#process[Symbol.asyncDispose]()
  }
}

/** Two hosts, and a link between them. */
export interface TwoHosts {
  address(side: 'a' | 'b'): string
  /** Returns the command line that runs `command` on one of the hosts. */
  command(side: 'a' | 'b', command: readonly string[]): readonly [string, ...string[]]
  /** The certificates of the members. Only members on loopback need none. */
  readonly certificates: ReadonlyMap<string, TlsCredentials>
}

interface FleetOptions {
  /** The names of members that are added later. They have addresses, and are not among the first voters. */
  readonly later?: readonly string[]
  /** Two hosts for the members, which are placed on `a` and `b` in turn. @defaultValue all are on loopback */
  readonly hosts?: TwoHosts | undefined
  readonly pbft?: Place['pbft']
}

/** Starts the members of a group in processes of their own. They keep their addresses and directories when they are killed. */
export class GroupFleet {
  readonly ids: readonly string[]
  /** The members' disks. Undefined if this process may not mount any. */
  readonly disks: SmallDisks | undefined
  readonly #members = new Map<string, Member>()
  /** The relay over which one member dials another, by both names. */
  readonly #relays = new Map<string, Relay>()
  readonly #program: string
  readonly #place: Omit<Place, 'id' | 'tls'>
  readonly #hosts: TwoHosts | undefined

  private constructor(ids: readonly string[], program: string, place: Omit<Place, 'id' | 'tls'>, hosts: TwoHosts | undefined) {
    this.ids = ids
    this.disks = SmallDisks.open(place.directory, ids)
    this.#program = program
    this.#place = place
    this.#hosts = hosts
  }

  static async open(program: string, ids: readonly string[], { hosts, later = [], pbft }: FleetOptions = {}): Promise<GroupFleet> {
    const directory = await mkdtemp(join(tmpdir(), 'dwcp-group-'))
    const addresses: Record<string, { host: string; port: number }> = {}
    for (const [at, id] of [...ids, ...later].entries())
      addresses[id] = { host: hosts?.address(sideOf(at)) ?? '127.0.0.1', port: await reservePort() }
    const place = { directory, addresses, first: ids, pbft, electionTimeoutMs: hosts ? 1000 : 300 }
    const fleet = new GroupFleet(ids, program, place, hosts)
    // The disks can only be unmounted when their members are gone.
    const end = (): void => {
      for (const member of fleet.#members.values()) void member.kill()
      fleet.disks?.[Symbol.dispose]()
    }
    process.once('exit', end)
    onTestFinished(async () => {
      process.removeListener('exit', end)
      await Promise.all([...fleet.#members.values()].map((member) => member.kill()))
      fleet.disks?.[Symbol.dispose]()
      await rm(directory, { recursive: true })
    })
    return fleet
  }

  /** Puts a relay into each link, so that {@link setLink} can cut it. Call this before the members start. */
  async relayLinks(): Promise<void> {
    for (const from of this.ids) {
      for (const [to, { port }] of Object.entries(this.#place.addresses).filter(([id]) => id !== from)) {
        const relay = await openRelay(port, () => undefined)
        onTestFinished(() => relay[Symbol.asyncDispose]())
        this.#relays.set(`${from} ${to}`, relay)
      }
    }
  }

  setLink(one: string, other: string, state: 'up' | 'down'): void {
    for (const relay of [`${one} ${other}`, `${other} ${one}`].flatMap((names) => this.#relays.get(names) ?? [])) {
      relay.isDown = state === 'down'
      if (relay.isDown) relay.cut()
    }
  }

  /** Ends it, and all that it had stored. */
  async lose(id: string): Promise<void> {
    await this.member(id).kill()
    const directory = join(this.#place.directory, id)
    // It may be a file system of its own.
    for (const name of await readdir(directory)) await rm(join(directory, name), { recursive: true })
  }

  member(id: string): Member {
    const member = this.#members.get(id)
    if (!member) throw new RangeError(`"${id}" was never started`)
    return member
  }

  /** `first`: who votes at the beginning; nobody, for a member that is added. */
  start(id: string, first: readonly string[] = this.#place.first): Member {
    const command = [process.execPath, this.#program] as const
    const directory = join(this.#place.directory, id)
    const addresses = Object.fromEntries(
      Object.entries(this.#place.addresses).map(([to, { host, port }]) => [
        to,
        { host, port: this.#relays.get(`${id} ${to}`)?.port ?? port },
      ]),
    )
    const place = { ...this.#place, addresses, id, first, directory, tls: this.#hosts?.certificates.get(id) }
    const member = new Member(this.#hosts?.command(sideOf(this.ids.indexOf(id)), command) ?? command, place)
    this.#members.set(id, member)
    return member
  }

  /** As one of them sees it who has a leader. */
  async leader(among: readonly string[] = this.ids): Promise<string> {
    // Until the test's own time is up.
    for (;;) {
      for (const id of among) {
        const status = await this.status(id)
        if (status?.role === 'leader') return id
      }
      await new Promise((resolve) => setTimeout(resolve, 5))
    }
  }

  async status(id: string): Promise<GroupStatus | undefined> {
    const status = await this.member(id).ask({ kind: 'status' })
    return isStatus(status) ? status : undefined
  }
}

const sideOf = (at: number): 'a' | 'b' => (at % 2 === 0 ? 'a' : 'b')

const isStatus = (value: unknown): value is GroupStatus => typeof value === 'object' && value !== null && 'role' in value

/** Bundles `child.ts` with the sources of all packages, to be run by Node as it is. */
export async function bundleMember(): Promise<{ readonly program: string } & AsyncDisposable> {
  const here = fileURLToPath(new URL('.', import.meta.url))
  const folder = await mkdtemp(join(here, '../../node_modules/.group-test-'))
  await build({
    entry: { child: join(here, 'child.ts') },
    config: false,
    format: 'esm',
    outDir: folder,
    outExtension: () => ({ js: '.mjs' }),
    noExternal: [/./],
    shims: true,
    banner: { js: "import { createRequire as requireFrom } from 'node:module'; const require = requireFrom(import.meta.url);" },
    target: 'node26',
    silent: true,
    esbuildOptions: (options) => {
      options.conditions = ['@dwcp/source', 'import', 'default']
    },
  })
  return { program: join(folder, 'child.mjs'), [Symbol.asyncDispose]: () => rm(folder, { recursive: true, force: true }) }
}
