import { supports } from '../fleet/features.js'
import type { NodeMetadata } from '../fleet/fleet-messages.js'
import { whyUnable } from '../fleet/node-filter.js'
import { featureOfProgram, hasFurtherImages } from '../kinds/kind-names.js'

/** What a durable workload needs of the software of a node. */
interface Runnable {
  readonly kind?: string | undefined
  /** The digest of its code. */
  readonly program?: string | undefined
  /** The fields of its spec, which only its owner knows. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined
}

export const LACKS_OPTIONS = 'it is too old for the options of this image'

/** Says why the node that has announced `metadata` could not take a workload over. A copy there does not count. */
export function whyCannotRun(metadata: NodeMetadata | undefined, { fields = {}, kind, program }: Runnable): string | undefined {
  if (metadata === undefined) return undefined
  const needs = [
    [hasFurtherImages(fields) ? 'disk-images' : undefined, LACKS_OPTIONS],
    [featureOfProgram(program), 'it is too old for a class that uses crypto.subtle'],
  ] as const
  return whyUnable(metadata.kinds, { kind }) ?? needs.find(([feature]) => feature !== undefined && !supports(metadata, feature))?.[1]
}
