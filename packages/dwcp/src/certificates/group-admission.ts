// Tells a node that has just joined about the group, and adds it if its token was made for that. The right is a record in the directory
// of the holder that made the token, so nothing that the joiner sends can claim it. The format is in docs/internals/wire/trust.md.

import type { Group } from '@dwcp/acp'
import { type Enroll, type EnrollmentOptions, requestEnrollment } from '@dwcp/amst/sessions'
import { LinkedAbort, messageOf, SerialQueue, sleepUntilAborted } from '@dwcp/base'
import { type Address, type Clock, DwcpError, type Identity, isDwcpError, type Logger, type NodeId } from '@dwcp/interface'
import { endGroupInvitation, invitedToGroup, type Member, openTrustStore, verifyInviter } from '@dwcp/security'
import type { FleetVersions } from '@dwcp/security/internal'
import * as v from 'valibot'
import { admitNobody } from './direct-renewal.js'

/** What a listener says about its group to a member. */
interface GroupAnswer {
  /** The name of the group. It is absent if the listener is in none. */
  readonly cluster?: string | undefined
  /** Whether the listener adds the caller once that runs. */
  readonly isInvited: boolean
  /** Why it does not, although the token was made for that. */
  readonly refusal?: string | undefined
}

interface AdmissionParts {
  readonly directory: string
  readonly self: NodeId
  /** This node's group, if it is in one. */
  readonly group: Group | undefined
  /** The name of that group. */
  readonly cluster: string
  /** Whether a node is alive, and was started for a group. Any other would never catch up. */
  readonly isReady: (peer: NodeId) => boolean
  /** With so many voters, further members are learners. */
  readonly votersMax: number
  /** Does what `dwcp cluster add` does. */
  readonly reconfigure: (changes: Partial<Record<'add' | 'learn', readonly NodeId[]>>, signal: AbortSignal) => Promise<unknown>
  readonly versions: FleetVersions
  readonly clock: Clock
  readonly logger: Logger
}

/** The part of a node that adds those who were invited to its group. */
export interface GroupAdmission extends AsyncDisposable {
  /** Makes the option `enroll` of a listener, which answers the question about the group. Other callers go to `otherwise`. */
  enroll(otherwise: Enroll | undefined): Enroll
}

const PREFIX = 'dwcp-group-1 '
/** The proof is the same as for a renewal. It is worth nothing on another connection, and a connection carries one request. */
const DOMAIN = 'certificate-renewal'
/** How often the directory is read while somebody is invited, and otherwise. A joiner's question ends the pause. */
const POLL_MS = { invited: 500, idle: 5000 }
/** A node that does not catch up must not keep the others waiting. It is tried again, and keeps what it has got. */
const ATTEMPT_MS = 30_000

const Text = v.optional(v.pipe(v.string(), v.maxLength(1000)))
const Question = v.pipe(v.string(), v.parseJson(), v.object({ nodeId: v.string(), signature: v.string() }))
const Answer = v.pipe(v.string(), v.parseJson(), v.object({ cluster: Text, isInvited: v.boolean(), refusal: Text }))

/** Asks the listener that has just admitted `identity`. An older one, and a server of files, know of no group. */
export async function askForGroup(
  address: Address | string,
  { clock, identity, token }: { readonly identity: Identity; readonly token: string; readonly clock: Clock },
  options: Omit<EnrollmentOptions, 'request'>,
): Promise<GroupAnswer> {
  const request: EnrollmentOptions['request'] = async (chain, binding) => {
    verifyInviter(token, chain, clock.nowMs())
    const signature = Buffer.from(await identity.sign(DOMAIN, binding)).toString('base64url')
    return PREFIX + JSON.stringify({ nodeId: identity.nodeId, signature })
  }
  try {
    const answer = v.safeParse(Answer, await requestEnrollment(address, { ...options, request }))
    if (answer.success) return answer.output
  } catch (error) {
    if (!isDwcpError(error) || error.details['peerCode'] !== 'ERR_SECURITY_TOKEN') throw error
  }
  return { isInvited: false }
}

/** Adds each invited node to the group as soon as it runs, also after a restart of this node. */
export async function admitToGroup(parts: AdmissionParts): Promise<GroupAdmission> {
  const { clock, cluster, directory, group, isReady, logger, reconfigure, self, votersMax } = parts
  const trust = await openTrustStore(directory, { clock })
  const closing = new AbortController()
  const { signal } = closing
  /** The last failure that was logged for each node, so that a repeated one is logged once. */
  const failures = new Map<NodeId, string>()
  /** Hundreds that poll for the directory's lock at once would time out. */
  const endings = new SerialQueue()
  const invited = (): readonly Member[] => {
    const keys = invitedToGroup(directory, clock.nowMs())
    const members = new Map(keys.length === 0 ? [] : trust.list().members.map((member) => [member.keyId, member]))
    return keys.flatMap((key) => members.get(key) ?? [])
  }
  const whyNot = (): string | undefined => {
    if (group === undefined) return `${self} is in no group`
    return group.status().protocol === 'pbft' ? 'under PBFT an operator must sign for a new member: use "dwcp cluster add"' : undefined
  }
  const add = async ({ keyId, nodeId }: Member, to: Group, isVoter: boolean): Promise<void> => {
    const { incoming, learners, outgoing } = to.status().members
    if (isVoter ? !incoming.includes(nodeId) || outgoing.length > 0 : !learners.includes(nodeId)) {
      if (!isReady(nodeId)) return
      const late = (): Error => new DwcpError('ERR_CORE_UNREACHABLE', `${nodeId} has not caught up with the group yet`)
      using limit = new LinkedAbort(signal).abortAfter(clock, ATTEMPT_MS, late)
      await reconfigure(isVoter ? { add: [nodeId] } : { learn: [nodeId] }, limit.signal)
      logger.info({ peer: nodeId }, `${nodeId} was added to the group${isVoter ? '' : ' without a vote'}, as its token said`)
    }
    await endings.run(() => endGroupInvitation(directory, keyId, clock.nowMs()))
    failures.delete(nodeId)
  }
  const report = (peer: NodeId, error: unknown): void => {
    if (signal.aborted || failures.get(peer) === messageOf(error)) return
    failures.set(peer, messageOf(error))
    logger.warn({ peer, error }, 'an invited node is not in the group yet; trying again')
  }
  /** @returns whether anybody was invited. */
  const addAll = async (to: Group): Promise<boolean> => {
    const members = invited()
    const learning: Promise<void>[] = []
    for (const member of members) {
      if (whyNot() !== undefined) break
      const { incoming } = to.status().members
      const isVoter = incoming.length < votersMax || incoming.includes(member.nodeId)
      const adding = add(member, to, isVoter).catch((error: unknown) => report(member.nodeId, error))
      // Voters come one by one. The leader makes one change of all learners that wait.
      if (isVoter) await adding
      else learning.push(adding)
    }
    await Promise.all(learning)
    return members.length > 0
  }
  let pause: LinkedAbort | undefined
  const working = (async (): Promise<void> => {
    while (group !== undefined && !signal.aborted) {
      using ending = new LinkedAbort(signal)
      pause = ending
      const isAnyInvited = await addAll(group).catch((error: unknown) => report(self, error))
      await sleepUntilAborted(clock, isAnyInvited === false ? POLL_MS.idle : POLL_MS.invited, ending.signal)
    }
  })()
  const answer = async (text: string, binding: Uint8Array): Promise<GroupAnswer> => {
    const parsed = v.safeParse(Question, text)
    if (!parsed.success) throw new DwcpError('ERR_SECURITY_SIGNATURE', 'the question about the group cannot be read')
    const { nodeId, signature } = parsed.output
    const proof = { signer: nodeId, domain: DOMAIN, message: binding, signature: Buffer.from(signature, 'base64url') } as const
    if (!(await trust.verify([proof]))[0]) throw new DwcpError('ERR_SECURITY_NOT_ADMITTED', 'the caller has not proved the key of a member')
    const member = invited().find((one) => one.nodeId === nodeId)
    const refusal = member && whyNot()
    if (member) pause?.abort()
    if (member && refusal !== undefined) await endGroupInvitation(directory, member.keyId, clock.nowMs())
    return { cluster: group && cluster, isInvited: member !== undefined && refusal === undefined, refusal }
  }
  return {
    enroll: (otherwise) => async (text, binding) => {
      if (text.startsWith(PREFIX)) return JSON.stringify(await answer(text.slice(PREFIX.length), binding))
      // An idle node does not load this entry.
      const { noteOlderNodes } = await import('@dwcp/security/internal')
      await noteOlderNodes(directory, trust.list().members, parts.versions)
      return (otherwise ?? admitNobody)(text, binding)
    },
    async [Symbol.asyncDispose]() {
      closing.abort(new DwcpError('ERR_CORE_CLOSED', 'this node is closing'))
      await working
      trust[Symbol.dispose]()
    },
  }
}
