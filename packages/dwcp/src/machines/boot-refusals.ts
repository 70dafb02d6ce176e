// What an operator is told when a machine's disks keep it from starting.
import { withoutUndefined } from '@dwcp/base'
import { DwcpError, type NodeId, type WorkloadId } from '@dwcp/interface'
import { nameTaken } from '../workloads/free-name.js'
import type { BootRefusal } from './boot-choice.js'
import { copiesInWords, differenceOf, type KnownDisks, usableOf } from './off-copies.js'

/** What the words are made of. */
export interface DiskCase {
  readonly workload: WorkloadId
  readonly known: KnownDisks
  /** Names its newest backup, or says that it has none. */
  readonly backup: string
  /** Whether only a burial frees the names that a node holds. */
  readonly isDeadMember: (node: NodeId) => boolean
}

export function errorOf(refusal: BootRefusal, about: DiskCase): DwcpError {
  const { backup, isDeadMember, known, workload } = about
  const refuse = (message: string, node?: NodeId): DwcpError => disksError(workload, message, node)
  const node = 'node' in refusal ? refusal.node : ''
  const there = known.newest.find((one) => one.node === node)
  switch (refusal.why) {
    case 'running':
      return isDeadMember(node)
        ? nameTaken(workload, `it may still run on ${node}; start that node, or if it is dead for good: dwcp cluster bury ${node}`)
        : nameTaken(workload, `it is on ${node}; end it there`)
    case 'elsewhere': {
      const advice = `start it there, or move it first (dwcp migrate ${workload} --to ${refusal.named})`
      return refuse(`the newest disks of ${workload} are on ${node}: ${advice}`, node)
    }
    case 'ambiguous': {
      const nodes = known.newest.map((one) => one.node).join(' and ')
      return refuse(`${nodes} each have disks of their own under the name ${workload}: name the node, or delete the wrong disks`)
    }
    case 'silent': {
      const what = there?.isOff ? 'does not answer' : 'does not answer, and it may still run there'
      return refuse(`the newest disks of ${workload} are on ${node}, which ${what}: start that node. ${remediesOf(about)}`, node)
    }
    case 'last-silent':
      return refuse(`${workload} was last on ${node}, which may have its newest disks and does not answer. ${remediesOf(about)}`)
    case 'bad': {
      const advice = `Put the file back, restore a backup, or start it there with --force-disks; ${copiesInWords(known, node)}`
      return refuse(`the disks of ${workload} on ${node} are bad: ${refusal.fault}. ${advice}`, node)
    }
    case 'lost':
      return refuse(
        `no node has the disks of ${workload} any more: put its folder back and restart its node, restore a backup, or start it with --blank-disks; ${backup}`,
      )
    case 'differing':
      return refuse(
        `${workload} is off, and ${differenceOf(known)}: start it with --force-disks on the node whose copy you trust, or restore a backup; ${backup}`,
      )
    case 'only-copies': {
      const nodes = known.all.flatMap((one) => (one.sizeBytes > 0 ? [one.node] : [])).join(', ')
      return refuse(`no node has the newest disks of ${workload}; those on ${nodes} are a copy, or may be. ${remediesOf(about)}`)
    }
    case 'has-own':
      return refuse(
        `${node} has disks of ${workload}: start it on a node without any, or delete them first (dwcp delete-disks ${workload} --on ${node})`,
      )
    case 'has-none':
      return refuse(`${node} has no disks of ${workload} that could be forced`)
    case 'better-copy':
      return refuse(
        `the disks of ${workload} on ${refusal.named} lack writes that the copy on ${node} has: start it without --force-disks, and it boots there`,
        node,
      )
  }
}

/** Says what can be done without the owner's disks, and advises nothing that loses writes while a copy has them all. */
export function remediesOf({ backup, known }: DiskCase): string {
  const [equal] = usableOf(known)
  if (equal !== undefined) return `The copy on ${equal.node} has all its writes, and a start boots that`
  const { ended, keepers = [], owner } = known.grant ?? {}
  const replica = ended === undefined ? keepers.find((node) => node !== owner && known.answers(node)) : undefined
  if (replica !== undefined)
    return `It fails over to its replica on ${replica} when the group has a majority. If that is lost for good, "dwcp cluster recover" resumes it`
  return `As it is, ${copiesInWords(known)}; ${backup}. If no node with all writes comes back, restore a backup, or start it with --force-disks on the node with the newest old copy, or with --blank-disks`
}

export function disksError(workload: WorkloadId, message: string, node?: NodeId): DwcpError {
  return new DwcpError('ERR_CORE_DISKS', message, { details: { workload, ...withoutUndefined({ node }) } })
}
