import type { DwcpNode } from '@dwcp/core'
import type { LogLevel } from '../node/node-log.js'
import { evidenceText } from './evidence-command.js'
import { quorumText } from './quorum.js'

/** Watches the leader of the group and the contact to it until `signal` aborts. `tell` gets each change as text and as a record. */
export function watchGroup(node: DwcpNode, signal: AbortSignal, tell: (level: LogLevel, text: string, record: object) => void): void {
  let contact = 'in touch'
  const followLeader = async (): Promise<void> => {
    const { ignoredMembers, members: present } = node.group.status()
    if (ignoredMembers !== undefined) {
      const text = `its group exists and keeps its members, ${present.incoming.join(', ')}: --group ${ignoredMembers.join(',')} has no effect. "dwcp cluster add" and "remove" change them, --cluster begins anew`
      tell('warn', text, { event: 'members', members: present.incoming, ignored: ignoredMembers })
    }
    let wasLed = false
    const accused = new Set<string>()
    for await (const status of node.group.changes()) {
      const { evidence = [], leader, members, problem, protocol } = status
      for (const proof of evidence.filter(({ key }) => !accused.has(key))) {
        accused.add(proof.key)
        tell('error', evidenceText(proof), { event: 'evidence', ...proof })
      }
      if (problem !== undefined) {
        tell('warn', problem, { event: 'problem', problem })
        continue
      }
      const why = members.incoming.length === 0 ? `a member has to add this node: dwcp cluster add ${node.id}` : quorumText(status)
      wasLed ||= leader !== undefined
      const leads = protocol === 'pbft' ? 'is the primary of the group' : 'leads the group'
      tell(
        leader === undefined ? 'warn' : 'info',
        leader === undefined ? `nobody leads the group ${wasLed ? 'any more' : 'yet'}: ${why}` : `${leader} ${leads}`,
        {
          event: 'leader',
          leader: leader ?? null,
          protocol,
        },
      )
    }
    const { problem } = node.group.status()
    if (problem !== undefined && !signal.aborted) tell('error', problem, { event: 'problem', problem })
  }
  const followContact = async (): Promise<void> => {
    for await (const now of node.ownership.contact({ signal })) {
      if (now !== contact)
        tell(now === 'in touch' ? 'info' : 'warn', now === 'in touch' ? 'the group answers again' : 'cut off from the group', {
          event: 'contact',
          contact: now,
        })
      contact = now
    }
  }
  const unlessOver = (error: unknown): void => {
    if (!signal.aborted) throw error
  }
  // This loop ends when the node closes.
  void followLeader()
  void followContact().catch(unlessOver)
}
