import { supports } from '../fleet/features.js'
import type { NodeMetadata } from '../fleet/fleet-messages.js'
import { whyUnable } from '../fleet/node-filter.js'
import { featureOfDurable, featureOfOptions, featureOfProgram, isInline, kindInWords } from '../kinds/kind-names.js'

/** What a durable workload needs of the software of a node. */
interface Runnable {
  readonly kind?: string | undefined
  /** The digest of its code. */
  readonly program?: string | undefined
  readonly stoppedBy?: string | undefined
  /** The fields of its spec, which only its owner knows. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined
}

export const LACKS_INLINE = 'it is too old for machines that are made from a disk image'
export const LACKS_OPTIONS = 'it is too old for the options of this image'

/** Says why the node that has announced `metadata` could not take a workload over. A copy there does not count. */
export function whyCannotRun(metadata: NodeMetadata | undefined, { fields = {}, kind, program, stoppedBy }: Runnable): string | undefined {
  if (metadata === undefined) return undefined
  const needs = [
    [featureOfDurable(kind), `its version has no durable ${kindInWords(kind ?? '')}s`],
    [isInline(fields) ? 'inline-machines' : undefined, LACKS_INLINE],
    [featureOfOptions(fields), LACKS_OPTIONS],
    [featureOfProgram(program), 'it is too old for a class that uses crypto.subtle'],
    [stoppedBy === undefined ? undefined : 'stopped-programs', 'it is too old for a stopped program'],
  ] as const
  return whyUnable(metadata.kinds, { kind }) ?? needs.find(([feature]) => feature !== undefined && !supports(metadata, feature))?.[1]
}
