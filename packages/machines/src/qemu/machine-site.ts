import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { disposable } from '@dwcp/base'
import type { HostTraits, WorkloadId } from '@dwcp/interface'
import { differs, machineError } from '../errors.js'
import { BridgeOffer } from './bridge-offer.js'
import type { MachineDefinition } from './definition.js'
import { inspectHost, isBefore, type MachineHost } from './host.js'
import { definitionOf, isImageName } from './image-definition.js'
import { inlineDefinition, isInlineName } from './inline-definition.js'
import { MachineFiles, machineDirectory } from './machine-files.js'
import { MachineSwitch } from './machine-switch.js'
import { corruptsAligned, isAligned, needsPadding, PADDING_BYTES } from './memory-padding.js'
import { readWithOwnPorts } from './own-ports.js'
import { readOffer } from './processor-offers.js'
import { type Launch, livingPid } from './qemu-process.js'
import { asSent, asStored } from './recorded-settings.js'

const BUSY_MS = 5_000

/** What a node has for machines: its definitions, its QEMU, and a directory for each machine. */
export class MachineSite {
  readonly directory: string
  readonly network: MachineSwitch
  bridges: BridgeOffer = new BridgeOffer()
  /** Gives all stored secrets of a machine. A driver that is used without a node has none. */
  secretsOf: ((id: WorkloadId) => Promise<Readonly<Record<string, { readonly value: string | null }>>>) | undefined
  /** Gives the traits of the other hosts that may get a machine. A driver that is used without a node cannot know them. */
  hostsOf: ((id: WorkloadId) => Promise<readonly HostTraits[]>) | undefined
  readonly #definitions: string
  readonly #claimed = new Set<WorkloadId>()
  #host: Promise<MachineHost> = inspectHost()
  #offer: Promise<HostTraits> | undefined

  constructor(definitions: string, directory: string, allow: readonly string[] = []) {
    this.network = new MachineSwitch(async (name) => (await this.read(name)).ports ?? [], allow)
    this.#definitions = resolve(definitions)
    this.directory = resolve(directory)
    mkdirSync(this.directory, { recursive: true, mode: 0o700 })
  }

  filesOf(id: WorkloadId): MachineFiles {
    return new MachineFiles(machineDirectory(this.directory, id))
  }

  /** What this host can give a guest. QEMU is asked once. */
  offer(): Promise<HostTraits> {
    this.#offer ??= this.#host.then(readOffer)
    return this.#offer
  }

  /** This node's definition of a name, as it is now. */
  async read(name: unknown): Promise<MachineDefinition> {
    if (isInlineName(name)) return inlineDefinition(this.#definitions, name)
    return readWithOwnPorts(name, (plain) => definitionOf(this.#definitions, plain))
  }

  /** Whether a machine is starting, arriving or running in its directory. */
  isInUse(id: WorkloadId): boolean {
    return this.#claimed.has(id) || livingPid(this.filesOf(id)) !== undefined
  }

  /** Keeps others out of a machine's directory until its QEMU has been handed to the node, or has ended. */
  claim(id: WorkloadId): Disposable {
    const pid = livingPid(this.filesOf(id))
    if (this.#claimed.has(id) || pid !== undefined)
      throw machineError(
        'ERR_MACHINE_DISKS',
        `a machine named ${id} is starting, arriving or running here${pid ? ` (process ${pid})` : ''}`,
      )
    this.#claimed.add(id)
    let isHeld = true
    return disposable(() => {
      if (isHeld) this.#claimed.delete(id)
      isHeld = false
    })
  }

  /** As `claim`, but waits a little. A node that has just ceased to be a replica is still putting its copy into the directory. */
  async claimSoon(id: WorkloadId): Promise<Disposable> {
    for (const lateMs = performance.now() + BUSY_MS; this.isInUse(id) && performance.now() < lateMs;) await sleep(50)
    return this.claim(id)
  }

  /**
   * Decides how a definition runs here.
   *
   * @param source - What an arriving machine runs with. It can only choose among what this QEMU lists and the definition allows.
   */
  async plan(name: unknown, source?: Readonly<Record<string, string>>): Promise<Launch> {
    const read = await this.read(name)
    const sent = source === undefined ? read : asSent(read, source)
    const definition = source?.['padding'] === 'none' && hasNoFile(name) ? { ...sent, isUnpadded: true } : sent
    const { file } = definition
    const host = await this.#hostWith(source?.['type'] ?? definition.type)
    if (host.problem !== undefined) throw machineError('ERR_MACHINE_HOST', host.problem)
    const [defined] = Object.entries(host.types).flatMap(([alias, type]) => (alias === definition.type ? [type] : []))
    if (defined === undefined)
      throw machineError(
        'ERR_MACHINE_DEFINITION',
        `${file}: "type" is ${definition.type}, which QEMU ${host.version} does not have; try "pc" or "q35"`,
      )
    const type = source?.['type'] ?? defined
    if (!Object.values(host.types).includes(type)) {
      const advice = `upgrade QEMU there, or ${hasNoFile(name) ? 'move the machine while it is off' : 'start the machine with a "type" that both have'}`
      throw machineError('ERR_MACHINE_DIFFERS', `QEMU ${host.version} on the target does not have the machine type ${type}: ${advice}`)
    }
    // An alias such as "pc" allows each version of its family.
    if (defined === definition.type ? type !== defined : familyOf(type) !== familyOf(defined))
      throw differs(file, 'the machine type is', defined, type)
    const allowed = definition.accelerator === 'auto' ? [host.accelerator, 'tcg'] : [definition.accelerator]
    const accelerator = source?.['accelerator'] ?? allowed[0] ?? 'tcg'
    if (accelerator === 'kvm' && host.whyNoKvm !== undefined)
      throw machineError('ERR_MACHINE_HOST', `${definition.name} needs KVM, which this node lacks: ${host.whyNoKvm}`)
    if (!allowed.some((each) => each === accelerator)) throw differs(file, '"accelerator" is', allowed[0], accelerator)
    if (corruptsAligned(accelerator, host.version ?? '0') && isAligned(definition)) {
      const remedy = hasNoFile(name) ? 'move the machine while it is off' : `add 8 KiB ("memory": "${definition.memory / 1024 + 8}KiB")`
      const advice = `${remedy}, or install QEMU 9.0 or later`
      throw machineError(
        'ERR_MACHINE_HOST',
        `${file}: under emulation, QEMU ${host.version} corrupts memory of this size when it moves: ${advice}`,
      )
    }
    const hasFallenBack = accelerator === 'tcg' && definition.accelerator === 'auto'
    const whyEmulated = host.whyNoKvm ?? 'it has booted on a host without KVM: stop it and start it here'
    return { definition: hasFallenBack ? { ...definition, whyEmulated } : definition, type, accelerator, isIncoming: source !== undefined }
  }

  /** As `plan`, for a machine that another node sends, or of which it gives this one a copy. */
  async planSent(id: WorkloadId, name: unknown, source: Readonly<Record<string, string>>): Promise<Launch> {
    const launch = await this.plan(name, source)
    await this.bridges.require(id, launch.definition)
    return launch
  }

  /** Decides how the machine of a name runs here, with what its disks and its former run have settled. */
  async planFor(id: WorkloadId, name: unknown): Promise<Launch> {
    const launch = await this.plan(name)
    return { ...launch, definition: await asStored(launch.definition, this.filesOf(id)) }
  }

  /** As `planFor`, for a guest that boots now. One without a file loses the padding of its memory, unless a host needs that. */
  async planBoot(id: WorkloadId, name: unknown): Promise<Launch> {
    const launch = await this.planFor(id, name)
    const { accelerator, definition } = launch
    if (!hasNoFile(name) || corruptsAligned(accelerator, (await this.#host).version ?? '0')) return launch
    const isNeeded = (await this.hostsOf?.(id))?.some((traits) => needsPadding(traits, accelerator)) ?? true
    return isNeeded ? launch : { ...launch, definition: { ...definition, isUnpadded: true } }
  }

  /** Asks QEMU again only where the last answer would lead to a refusal, since it may have been installed or upgraded meanwhile. */
  async #hostWith(type: string): Promise<MachineHost> {
    const host = await this.#host
    if (host.problem !== undefined || !Object.hasOwn(host.types, type) || isBefore(host.version ?? '0', '9.0')) this.#host = inspectHost()
    return this.#host
  }
}

export const hasNoFile = (name: unknown): boolean => isImageName(name) || isInlineName(name)

/** The memory that a machine reserves on its node. The padding that the node adds is not its user's to count. */
export const reservedMemoryOf = ({ memory, name }: MachineDefinition): number => (hasNoFile(name) ? memory - PADDING_BYTES : memory)

function familyOf(type: string): string {
  return /^pc-[^-]+/.exec(type)?.[0] ?? type
}
