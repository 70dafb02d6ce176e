// What must hold for learners that get the log through other learners.
import type { Fleet } from './fleet.js'
import type { NodeHost } from './node-host.js'

/** Each member passes on two beats in this time. */
const BEATS_MS = 1000
/** From when a fleet is healthy until each learner has one source again. */
const TREE_MS = 10_000

const feederOf = (node: NodeHost): string | undefined => (node.isMember ? node.peek(({ group }) => group.status().feeder) : undefined)

/** The member that feeds this learner, which may be the leader. */
export const sourceOf = ({ nodes }: Fleet, learner: NodeHost): NodeHost | undefined => {
  const feeder = feederOf(learner)
  return nodes.find(({ name }) => name === feeder)
}

/** The learners that get the log through this member, also by way of others. */
export function behind(fleet: Fleet, member: NodeHost): readonly NodeHost[] {
  const feeders = Map.groupBy(fleet.options.fanOut === undefined ? [] : fleet.members, feederOf)
  const found = new Set([member])
  for (const { name } of found) for (const learner of feeders.get(name) ?? []) found.add(learner)
  return [...found].slice(1)
}

/** Names one of these members that has not applied the entry. It asks none, since a request would hurry the entry. */
export function whyBehind(members: readonly NodeHost[], index: number): string | undefined {
  const late = members.find((member) => (member.peek(({ group }) => group.status().appliedIndex) ?? 0) < index)
  return late && `${late.name}, whose feeder is ${feederOf(late)}, lacks entry ${index}`
}

/** Demands of a healthy fleet that all learners have the log, each from one source, and that no source has more than the fan-out. */
export async function expectTree(fleet: Fleet): Promise<void> {
  const { first, members, promises, simulation } = fleet
  const { feeds } = promises
  if (feeds === undefined) return
  const { appliedIndex = 0, members: { learners = [] } = {} } = first.peek(({ group }) => group.status()) ?? {}
  const whyNot = (): string | undefined => whyBehind(members, appliedIndex) ?? feeds.whyNoTree(learners, simulation.nowMs - BEATS_MS)
  await fleet.until('the learners are fed within the fan-out', TREE_MS, whyNot)
}
