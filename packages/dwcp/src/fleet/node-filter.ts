import { HANG_MS } from '@dwcp/base'
import { type MemberState, SPOT_LABEL } from '@dwcp/interface/internal'
import { kindOrDefault } from '../kinds/kind-names.js'
import { whyNotForTenant } from '../rulebook.js'
import type { DiskFault } from '../workloads/health-types.js'

/** What decides whether a node may get a workload, besides its room. */
export interface FilteredNode {
  /** @defaultValue 'alive' */
  readonly state?: MemberState | undefined
  readonly labels: Readonly<Record<string, string>>
  /** Absent for a node of a version that runs only programs. */
  readonly kinds?: readonly string[] | undefined
  /** The bridges that it offers. While they are not known, it is left to the node to refuse a machine. */
  readonly bridges?: readonly string[] | undefined
  readonly isDraining?: boolean | undefined
  readonly disk?: DiskFault | undefined
  readonly isUntrusted?: boolean | undefined
}

/** What a workload asks of a node, besides room. */
export interface NodeRequirements {
  /** The kind of its driver. @defaultValue 'wasm' */
  readonly kind?: string | undefined
  /** @defaultValue 'any' */
  readonly domain?: 'trusted' | 'any' | undefined
  readonly nodeLabels?: Readonly<Record<string, string>> | undefined
  /** The bridge that its machine is on. */
  readonly bridge?: string | undefined
  /** The spec of its tenant, which must name that bridge. */
  readonly tenant?: { readonly name: string; readonly bridges?: readonly string[] | undefined } | undefined
  /** Whether it must stay off machines that a cloud may take back at any moment. */
  readonly avoidsSpot?: boolean | undefined
}

/**
 * Says why a node can get neither a workload nor a copy of it, whatever room it has. Undefined if it can. `auto`, drains, the control
 * loop, pools and the node itself all ask this.
 */
export function whyIneligible(node: FilteredNode, needs: NodeRequirements): string | undefined {
  const { disk, isDraining, kinds, labels, state = 'alive' } = node
  if (state !== 'alive') return `it is ${state}`
  if (disk !== undefined) return diskInWords(disk)
  if (needs.avoidsSpot && SPOT_LABEL in labels) return 'it is a spot machine'
  return (
    whyUnable(kinds, needs) ??
    whyNotForTenant(needs.bridge, needs.tenant) ??
    whyForbidden(node, needs) ??
    (isDraining ? 'it is draining' : undefined)
  )
}

export const diskInWords = (fault: DiskFault): string => `its disk ${fault === 'full' ? 'is full' : 'has failed'}`
export const WAITS_FOR_DISK: string = `it answers nothing, since the disk of its node has completed no sync for ${HANG_MS / 1000} s`

/** Says why a workload may not even stay on a node. Undefined if it may. */
export function whyForbidden(node: FilteredNode, { bridge, domain, nodeLabels }: NodeRequirements): string | undefined {
  const { isUntrusted, labels } = node
  if (isUntrusted && domain === 'trusted') return 'it is not in the trusted domain'
  const missing = nodeLabels && Object.entries(nodeLabels).find(([name, value]) => labels[name] !== value)
  return missing ? `it lacks the label ${missing.join('=')}` : whyNoBridge(node, bridge)
}

/** Says why a node cannot have a machine on that bridge, if it is known not to offer it. */
export function whyNoBridge(node: Pick<FilteredNode, 'bridges'> | undefined, bridge: string | undefined): string | undefined {
  return bridge === undefined || (node?.bridges?.includes(bridge) ?? true) ? undefined : `it was started without --allow-bridge ${bridge}`
}

/** Says why a node that announces these kinds cannot run a workload. Undefined if it can. */
export function whyUnable(kinds: readonly string[] | undefined, { domain, kind: named }: NodeRequirements): string | undefined {
  const kind = kindOrDefault(named)
  if (!(kinds ?? [kindOrDefault(undefined)]).includes(kind)) return `it runs no workloads of the kind ${kind}`
  return domain === 'trusted' && kinds === undefined ? 'its version cannot keep a workload in the trusted domain' : undefined
}

/** Names the site of a node. Nodes with the same labels `region` and `zone` are taken to fail together. */
export const siteOf = ({ labels: { region = '', zone = '' } }: Pick<FilteredNode, 'labels'>): string => `${region}/${zone}`
