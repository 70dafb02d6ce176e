// What a node knows of the built-in kinds by their names, also if it lacks their drivers.
import { isRecord } from '@dwcp/base'
import type { HostTraits } from '@dwcp/interface'

/** The kind that every node runs, and the only one of nodes that announce no kinds. */
export const PROGRAM_KIND = 'wasm'
export const MACHINE_KIND = 'qemu'

/** Whether these fields of a spec start the machine of a container image, for the first time or again. */
export const isOfImage = ({ isImage, machine }: Readonly<Record<string, unknown>>): boolean =>
  isImage === true || (typeof machine === 'string' && machine.startsWith('image:'))

/** Whether they start a machine that was made from a disk image, or is to be. */
export const isInline = ({ inline, machine }: Readonly<Record<string, unknown>>): boolean =>
  inline !== undefined || (typeof machine === 'string' && machine.startsWith('machine:'))

/** The bridge that these fields of a spec ask for. A node of 3.4.0 would ignore it, and start the machine without. */
export const bridgeAskedIn = ({ inline }: Readonly<Record<string, unknown>>): string | undefined =>
  isRecord(inline) && typeof inline['bridge'] === 'string' ? inline['bridge'] || undefined : undefined

/** The bridges that a node's driver of machines offers. */
export const bridgesIn = (traits: Readonly<Record<string, HostTraits>> | undefined): readonly string[] | undefined =>
  traits?.[MACHINE_KIND] && (traits[MACHINE_KIND]['bridges']?.split(' ') ?? [])

/** The options that came after 3.1.0. That version would ignore them in a start, and cannot boot a machine that has them in its name. */
const LATER_OPTIONS = ['restart', 'cpu', 'volumes']
const LATER_IN_NAME = /^image:.*,(?!(?:cpus|disk|port)=)/

const hasLaterOptions = (fields: Readonly<Record<string, unknown>>): boolean =>
  fields['isImage'] === true
    ? LATER_OPTIONS.some((name) => (fields[name] ?? 'no') !== 'no')
    : typeof fields['machine'] === 'string' && LATER_IN_NAME.test(fields['machine'])

/** What came after 3.2.0: calls to other hosts, and the deletion of a volume, which leaves a free disk. */
function hasCallsOrDeletions({ allow, isImage, machine, volumes }: Readonly<Record<string, unknown>>): boolean {
  if (isImage !== true) return typeof machine === 'string' && /^image:.*,(allow=|free(,|$))/.test(machine)
  return (Array.isArray(allow) && allow.length > 0) || (Array.isArray(volumes) && volumes.some((text) => /^[^:]*:delete$/.test(text)))
}

/** What came after 3.4.0. That version would take the joined images of a start for one, and cannot boot a machine with such a name. */
const hasFurtherImages = ({ inline, machine }: Readonly<Record<string, unknown>>): boolean =>
  (typeof inline === 'object' && inline !== null && 'images' in inline) ||
  (typeof machine === 'string' && /^machine:.*,from-/.test(machine))

/** What a node has to announce that gets the image which these fields of a spec start. */
export function featureOfOptions(
  fields: Readonly<Record<string, unknown>> = {},
): 'disk-images' | 'image-calls' | 'image-options' | undefined {
  if (hasFurtherImages(fields)) return 'disk-images'
  return hasCallsOrDeletions(fields) ? 'image-calls' : hasLaterOptions(fields) ? 'image-options' : undefined
}

/** Messages name no kind for a program, so that they are the same as those of nodes that know no other. */
export const kindOnWire = (kind: string): string | undefined => (kind === PROGRAM_KIND ? undefined : kind)

/** The kind that a message means, also if it names none. */
export const kindOrDefault = (kind: string | undefined): string => kind ?? PROGRAM_KIND

export const isBuiltIn = (kind: string): boolean => kind === PROGRAM_KIND || kind === MACHINE_KIND

/** Completes "a durable …". */
export const kindInWords = (kind: string): string =>
  kind === MACHINE_KIND ? 'machine' : kind === PROGRAM_KIND ? 'program' : `workload of the kind ${kind}`

/** What a node has to announce that owns or keeps a durable workload of this kind, since earlier versions run the kind but keep none. */
export const featureOfDurable = (kind: string | undefined): 'durable-machines' | undefined =>
  kind === MACHINE_KIND ? 'durable-machines' : undefined

/** What a node has to announce that runs the program with this digest, which names the version of its interface. */
export const featureOfProgram = (digest: string | undefined): 'crypto-import' | undefined =>
  digest?.split(';').includes('abi=5') ? 'crypto-import' : undefined
