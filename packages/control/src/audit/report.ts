import { type AddedOperation, defineOperation } from '@dwcp/core'
import * as v from 'valibot'
import type { Parts } from '../loop/parts.js'
import { NotedHead } from '../store/audit-log.js'
import { CHECKS, gatherEvidence } from './checks.js'

/** One check of a report. It has passed if it has no `problems`. */
export interface AuditCheck {
  readonly name: string
  /** The sentence that is true if it has passed. */
  readonly claim: string
  /** What it is evidence for: the numbers of the controls, by their standard. */
  readonly controls: Readonly<Record<string, readonly string[]>>
  readonly facts: readonly string[]
  readonly problems: readonly string[]
}

/** What the operation `audit.report` gives. */
export interface AuditEvidence {
  readonly cluster: string
  readonly node: string
  readonly time: string
  readonly hasPassed: boolean
  readonly checks: readonly AuditCheck[]
}

const DAY_MS = 86_400_000
const Sentences = v.array(v.string())
const Duration = v.pipe(v.number(), v.minValue(1))

export const reportOperation = (parts: Parts): AddedOperation =>
  defineOperation({
    summary: 'Checks the links, certificates, residence, copies, roles, the last backup and drill, and the audit log.',
    right: 'administer',
    role: 'admin',
    isChange: false,
    isRead: true,
    args: v.object({
      backupWithinMs: v.optional(Duration, 2 * DAY_MS),
      drillWithinMs: v.optional(Duration, 90 * DAY_MS),
      head: NotedHead,
    }),
    result: v.object({
      cluster: v.string(),
      node: v.string(),
      time: v.string(),
      hasPassed: v.boolean(),
      checks: v.array(
        v.object({ name: v.string(), claim: v.string(), controls: v.record(v.string(), Sentences), facts: Sentences, problems: Sentences }),
      ),
    }),
    async handle(policy, { signal }): Promise<AuditEvidence> {
      const evidence = await gatherEvidence(parts, policy, signal)
      const checks = CHECKS.map(({ check, claim, controls: [soc, iso, gdpr, hipaa], name }) => {
        const facts: string[] = []
        const problems: string[] = []
        check(evidence, (sentence, isInOrder = true) => (isInOrder ? facts : problems).push(sentence))
        return { name, claim, controls: { 'SOC 2': soc, 'ISO 27001': iso, GDPR: gdpr, HIPAA: hipaa }, facts, problems }
      })
      const { node } = parts
      const hasPassed = checks.every(({ problems }) => problems.length === 0)
      return { cluster: node.fleet.name, node: node.id, time: new Date(evidence.nowMs).toISOString(), hasPassed, checks }
    },
  })
