import { isRecord, parseJsonText, similarWord } from '@dwcp/base'
import { DwcpError, type NodeId } from '@dwcp/interface'
import * as v from 'valibot'

/** The content of a flags file. By default every component uses v3. */
export interface Flags {
  readonly enableV3Transport: boolean
  readonly enableV3Compression: boolean
  readonly enableV3Prediction: boolean
  readonly enableV3StateSync: boolean
  readonly enableV3Consensus: boolean
  readonly enableV3Placement: boolean
  /** The percentage of nodes (0 to 100) that use v3 if a flag allows it. A node's bucket decides whether it is among them. */
  readonly v3RolloutPercentage: number
  /** The kill switch: every component behaves as in v1, whatever the other flags say. */
  readonly forceV1Mode: boolean
}

/** The components a flag chooses for. */
export type FlaggedComponent = 'transport' | 'compression' | 'prediction' | 'stateSync' | 'consensus' | 'placement'

/** The default values of the flags. */
export const FLAG_DEFAULTS: Flags = {
  enableV3Transport: true,
  enableV3Compression: true,
  enableV3Prediction: true,
  enableV3StateSync: true,
  enableV3Consensus: true,
  enableV3Placement: true,
  v3RolloutPercentage: 100,
  forceV1Mode: false,
}

/** A component's place in this list is its bit on the wire. */
const COMPONENTS: readonly FlaggedComponent[] = ['transport', 'compression', 'prediction', 'stateSync', 'consensus', 'placement']

const NAMES: Readonly<Record<FlaggedComponent, keyof Flags>> = {
  transport: 'enableV3Transport',
  compression: 'enableV3Compression',
  prediction: 'enableV3Prediction',
  stateSync: 'enableV3StateSync',
  consensus: 'enableV3Consensus',
  placement: 'enableV3Placement',
}

export const SWITCHES: readonly (keyof Flags)[] = Object.values(NAMES)

export const Percentage: v.GenericSchema<number> = v.pipe(v.number(), v.minValue(0), v.maxValue(100))
const OnOrOff = v.exactOptional(v.boolean())
const FlagsSchema = v.strictObject({
  ...v.entriesFromList(SWITCHES, OnOrOff),
  v3RolloutPercentage: v.exactOptional(Percentage),
  forceV1Mode: OnOrOff,
})

/**
 * Reads and checks the text of a flags file.
 *
 * @param text - JSON.
 * @throws `ERR_CORE_FLAGS`, which names the key, what stood there and, for an unknown one, the nearest known.
 */
export function parseFlags(text: string, source: string): Flags {
  const value = parseJsonText(text, (reason, cause) => new DwcpError('ERR_CORE_FLAGS', `${source} is not JSON: ${reason}`, { cause }))
  if (Array.isArray(value)) throw new DwcpError('ERR_CORE_FLAGS', `${source} holds a list; flags are one object`)
  const unknown = Object.keys(isRecord(value) ? value : {}).find((key) => !Object.hasOwn(FLAG_DEFAULTS, key))
  if (unknown !== undefined) {
    const nearest = similarWord(unknown, Object.keys(FLAG_DEFAULTS))
    const hint = nearest === undefined ? `the flags are ${Object.keys(FLAG_DEFAULTS).join(', ')}` : `did you mean "${nearest}"?`
    throw new DwcpError('ERR_CORE_FLAGS', `${source}: there is no flag "${unknown}"; ${hint}`)
  }
  const result = v.safeParse(FlagsSchema, value)
  if (result.success) return { ...FLAG_DEFAULTS, ...result.output }
  const [issue] = result.issues
  throw new DwcpError('ERR_CORE_FLAGS', `${source}: ${v.getDotPath(issue) ?? 'the file'}: ${issue.message}`)
}

/** Whether `node` uses v3 of `component`. The same on every node that asks about `node`. */
export function usesV3(flags: Flags, component: FlaggedComponent, node: NodeId): boolean {
  return !flags.forceV1Mode && flags[NAMES[component]] === true && rolloutBucket(node) < flags.v3RolloutPercentage
}

/** The components that behave as in v1 on a node, as the bits of a number. */
export const v1Mask = (flags: Flags, node: NodeId): number =>
  COMPONENTS.reduce((mask, component, bit) => (usesV3(flags, component, node) ? mask : mask | (1 << bit)), 0)

export const componentsIn = (mask: number): readonly FlaggedComponent[] => COMPONENTS.filter((_, bit) => mask & (1 << bit))

/**
 * The bucket of a node, from 0 to 99: the 32-bit FNV-1a hash of its name in UTF-8, modulo 100. v1 nodes compute the same one, so that a
 * mixed fleet agrees.
 */
export function rolloutBucket(node: NodeId): number {
  let hash = 0x811c9dc5
  for (const byte of new TextEncoder().encode(node)) hash = Math.imul(hash ^ byte, 0x01000193)
  return (hash >>> 0) % 100
}
