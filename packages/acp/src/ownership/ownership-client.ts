import { sleepUntilAborted, unlessAborted } from '@dwcp/base'
import { type Clock, DwcpError, isDwcpError, type LogPartition, type NodeId, type WorkloadId } from '@dwcp/interface'
import { proposeUntilKnown } from '../group/propose-until-known.js'
import type { LocalRecords } from './local-records.js'
import { encodeQuery } from './machine.js'
import {
  type Answer,
  DURABLE_VERSION,
  decodeAnswer,
  encodeCommand,
  FIRST_VERSION,
  type OwnershipCommand,
  versionOf,
  WANTS_DURABLE,
} from './ownership-command.js'
import { deadlineIn, type OwnershipStore } from './ownership-store.js'
import type { OwnershipRecord } from './record.js'

const AGREEMENT_POLL_MS = 100

/** Sends this node's commands to its group, in sessions. See {@link OwnershipStore} for what it guarantees. */
export function ownershipClient(self: NodeId, log: LogPartition, local: LocalRecords, clock: Clock, timeoutMs: number): OwnershipStore {
  /** Undefined if a command of the last session may still be applied. Then the next call begins a new session. */
  let current: Promise<number> | undefined

  const propose = async (command: Omit<OwnershipCommand, 'from'>, signal: AbortSignal): Promise<Answer> => {
    const options = { id: crypto.randomUUID(), version: versionOf(command), clock, signal, repeatsRefused: true }
    const bytes = encodeCommand({ ...command, from: self })
    try {
      return decodeAnswer(await proposeUntilKnown(log, bytes, options))
    } catch (error) {
      if (isDwcpError(error, 'ERR_LOG_REFUSED')) throw refused(error)
      throw unknown('the group did not say whether it applied the change: ask who owns the workload', error)
    }
  }
  const endSession = (session: Promise<number>): void => {
    if (current === session) current = undefined
  }
  const beginSession = async (): Promise<number> => {
    using deadline = deadlineIn(clock, timeoutMs)
    return (await propose({ what: 'begin', session: 0, subject: '', epoch: 0, object: '' }, deadline.signal)).number
  }
  const currentSession = (): Promise<number> => {
    if (current !== undefined) return current
    const session = beginSession()
    session.catch(() => endSession(session))
    current = session
    return session
  }
  const read = async (workload: WorkloadId): Promise<OwnershipRecord | undefined> => {
    using deadline = deadlineIn(clock, timeoutMs)
    try {
      await unlessAborted(deadline.signal, currentSession())
      const { result } = await log.read(encodeQuery(workload), { signal: deadline.signal })
      return decodeAnswer(result).record
    } catch (cause) {
      throw unknown(`the group cannot be asked who owns ${workload || 'what'}: nothing that may have been given away may run`, cause)
    }
  }
  const agreeOnDurable = async (signal: AbortSignal): Promise<void> => {
    let isReached = false
    while (log.version < DURABLE_VERSION) {
      if (signal.aborted) throw isReached ? notUpgraded() : refused(signal.reason)
      // The wish is repeated, because a member that starts from a snapshot has not heard it.
      const wish = log.propose(Uint8Array.of(WANTS_DURABLE), { id: crypto.randomUUID(), version: FIRST_VERSION, signal })
      if (await wish.catch(() => undefined)) isReached = true
      await sleepUntilAborted(clock, AGREEMENT_POLL_MS, signal)
    }
  }
  return {
    read,
    prepareDurable: agreeOnDurable,
    async submit(what, subject, { epoch = 0, keepers, object = '', signal } = {}) {
      using deadline = deadlineIn(clock, timeoutMs, signal)
      if (versionOf({ what, keepers }) > log.version) await agreeOnDurable(deadline.signal)
      // This runs until the command arrives within its session. A new session begins only after an unknown outcome.
      for (;;) {
        const session = currentSession()
        const number = await unlessAborted(deadline.signal, session).catch((cause: unknown) => {
          signal?.throwIfAborted()
          throw refused(cause)
        })
        const answer = await propose({ what, session: number, subject, epoch, object, keepers }, deadline.signal).catch(
          (error: unknown) => {
            if (isDwcpError(error, 'ERR_OWNERSHIP_OUTCOME_UNKNOWN')) endSession(session)
            else signal?.throwIfAborted()
            throw error
          },
        )
        // A node that reports its own restart ends its session. Finding that out later would cost a waiting workload two more commands.
        if (answer.outcome === 'old session' || (what === 'bury' && subject === self)) endSession(session)
        if (answer.outcome !== 'old session') return answer
      }
    },
    async list() {
      // Any read makes sure that this member has applied all earlier decisions.
      await read('')
      return local.records()
    },
    isPaced: () => log.isPaced === true,
    ping: (signal) => log.read(encodeQuery(''), { signal }),
  }
}

const notUpgraded = (): DwcpError =>
  new DwcpError(
    'ERR_OWNERSHIP_REFUSED',
    'the first durable workload of a group needs all voters up, and must know that each member can run durable workloads: start, upgrade or remove the others',
  )

export const refused = (cause: unknown): DwcpError =>
  new DwcpError('ERR_OWNERSHIP_REFUSED', 'the group could not be asked; nothing has changed', { cause, retryable: true })

export const unknown = (message: string, cause: unknown): DwcpError =>
  new DwcpError('ERR_OWNERSHIP_OUTCOME_UNKNOWN', message, { cause, retryable: true })
