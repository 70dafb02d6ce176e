// What a node knows of the built-in kinds by their names, also if it lacks their drivers.
import { isRecord } from '@dwcp/base'
import type { HostTraits } from '@dwcp/interface'

/** The kind that every node runs. */
export const PROGRAM_KIND = 'wasm'
export const MACHINE_KIND = 'qemu'

/** The bridge that these fields of a spec ask for. A node of 3.4.0 would ignore it, and start the machine without. */
export const bridgeAskedIn = ({ inline }: Readonly<Record<string, unknown>>): string | undefined =>
  isRecord(inline) && typeof inline['bridge'] === 'string' ? inline['bridge'] || undefined : undefined

/** The bridges that a node's driver of machines offers. */
export const bridgesIn = (traits: Readonly<Record<string, HostTraits>> | undefined): readonly string[] | undefined =>
  traits?.[MACHINE_KIND] && (traits[MACHINE_KIND]['bridges']?.split(' ') ?? [])

/** Whether these fields of a spec start a machine with several disk images. 3.4.0 would take them for one, and cannot boot it. */
export const hasFurtherImages = ({ inline, machine }: Readonly<Record<string, unknown>>): boolean =>
  (typeof inline === 'object' && inline !== null && 'images' in inline) ||
  (typeof machine === 'string' && /^machine:.*,from-/.test(machine))

/** Messages name no kind for a program, so that they are the same as those of nodes that know no other. */
export const kindOnWire = (kind: string): string | undefined => (kind === PROGRAM_KIND ? undefined : kind)

/** The kind that a message means, also if it names none. */
export const kindOrDefault = (kind: string | undefined): string => kind ?? PROGRAM_KIND

export const isBuiltIn = (kind: string): boolean => kind === PROGRAM_KIND || kind === MACHINE_KIND

/** Completes "a durable …". */
export const kindInWords = (kind: string): string =>
  kind === MACHINE_KIND ? 'machine' : kind === PROGRAM_KIND ? 'program' : `workload of the kind ${kind}`

/** What a node has to announce that runs the program with this digest, which names the version of its interface. */
export const featureOfProgram = (digest: string | undefined): 'crypto-import' | undefined =>
  digest?.split(';').includes('abi=5') ? 'crypto-import' : undefined
