// A group begins when all its first members agree, so those cannot tell a first start from the loss of all their data. The identity outlives
// the data directory, and remembers that the group has begun, and that there are other members.

import type { Group } from '@dwcp/acp'
import { untilRoom } from '@dwcp/base'
import type { Logger, NodeId } from '@dwcp/interface'
import { readGroupSettings, updateGroupSettings } from '@dwcp/security'
import { membersOf } from './group-members.js'

interface GrowthParts {
  /** The directory of the identity. */
  readonly directory: string
  readonly cluster: string
  readonly firstMembers: readonly NodeId[]
  readonly logger: Logger
  readonly signal: AbortSignal
}

/** Whether the identity knows of a member that would not be asked if these began the group again. */
export function knowsOfGrowth(directory: string, cluster: string, firstMembers: readonly NodeId[]): boolean {
  const { added = [] } = readGroupSettings(directory)
  return added.some((one) => one.cluster === cluster && !firstMembers.includes(one.member))
}

/** Whether the identity knows that this group has begun. */
export const knowsOfBeginning = (directory: string, cluster: string): boolean =>
  readGroupSettings(directory).begun?.includes(cluster) === true

/** Notes in the identity that the group has begun, once it has `decided` something. It never rejects. */
export async function noteBeginning(decided: Promise<void>, { cluster, directory, logger, signal }: GrowthParts): Promise<void> {
  const warn = (error: unknown): void => logger.warn({ directory, error }, 'the identity cannot note that its group has begun')
  const note = (): Promise<void> => updateGroupSettings(directory, { begun: [...(readGroupSettings(directory).begun ?? []), cluster] })
  try {
    await decided
    await untilRoom(note, { signal, onFull: warn })
  } catch (error) {
    if (!signal.aborted) warn(error)
  }
}

/** Notes in the identity when the group has a member that was added. Resolves then, or when the group closes. It never rejects. */
export async function noteGrowth(group: Group, { cluster, directory, firstMembers, logger, signal }: GrowthParts): Promise<void> {
  const warn = (error: unknown): void =>
    logger.warn({ directory, error }, 'the identity cannot note its group: if this node loses its data, start it with --group -')
  try {
    for await (const _ of group.changes()) {
      const member = membersOf(group).find((one) => one !== group.id && !firstMembers.includes(one))
      if (member === undefined) continue
      const { added = [] } = readGroupSettings(directory)
      const note = (): Promise<void> => updateGroupSettings(directory, { added: [...added, { cluster, member }] })
      return await untilRoom(note, { signal, onFull: warn })
    }
  } catch (error) {
    if (!signal.aborted) warn(error)
  }
}
