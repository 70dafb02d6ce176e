import { ageMsOf } from '@dwcp/base'
import type { Health } from '@dwcp/core/internal'
import type { TrustList } from '@dwcp/core/security'
import type { Grant } from '@dwcp/interface'
import * as v from 'valibot'
import type { Parts } from '../loop/parts.js'
import type { AuditReport } from '../store/audit-log.js'
import { lastOutcome, type Outcome, outcomesOf, schedulesOf, whyNotBackedUpIn } from '../store/backup-outcomes.js'
import { LIVE, parseJson } from '../store/store.js'

interface Policy {
  readonly backupWithinMs: number
  readonly drillWithinMs: number
  readonly head?: string | undefined
}

/** What the operation `fleet-security` says of a node. */
interface Security {
  readonly links: number
  readonly withoutTls: readonly string[]
  readonly hasUserKey?: boolean
  readonly hasTrustStore: boolean
  readonly certificate?: { readonly fingerprint: string; readonly endsMs: number }
  readonly warnings: readonly string[]
}

interface Evidence extends Parts, Policy {
  readonly nowMs: number
  readonly nodes: readonly { readonly id: string; readonly security?: Security; readonly whyUnknown?: string }[]
  readonly admitted?: TrustList
  readonly health: Health
  readonly grants: readonly Grant[]
  readonly tokens: readonly (readonly [name: string, stored: unknown])[]
  readonly log: AuditReport
}

/** Adds a sentence to a check, which fails if one is not in order. */
type Note = (sentence: string, isInOrder?: boolean) => void
type Numbers = readonly string[]

interface Check {
  readonly name: string
  readonly claim: string
  readonly controls: readonly [soc2: Numbers, iso27001: Numbers, gdpr: Numbers, hipaa: Numbers]
  readonly check: (evidence: Evidence, note: Note) => void
}

const TOKENS = 'dwcp/tokens/'
const Maybe = v.optional(v.string())
const Token = v.object({ role: v.string(), tenant: Maybe, createdAt: v.string(), createdBy: Maybe, expiresAt: Maybe })

export const CHECKS: readonly Check[] = [
  {
    name: 'tls',
    claim: 'Each link of each node has TLS 1.3.',
    controls: [['CC6.6', 'CC6.7'], ['A.5.14', 'A.8.20', 'A.8.24'], ['Art. 32(1)(a)'], ['164.312(e)(1)']],
    check(evidence, note) {
      for (const { certificate, hasUserKey, id, links, withoutTls } of answering(evidence, note)) {
        if (withoutTls.length > 0) note(`${id} has no TLS to ${withoutTls.join(', ')}`, false)
        else if (certificate === undefined && !hasUserKey) note(`${id} takes links without TLS`, false)
        else note(`${id} takes only TLS 1.3, and has ${counted(links, 'link', 'links')}`)
      }
    },
  },
  {
    name: 'certificates',
    claim: 'The certificates of each node and of its authority are valid, and none is about to end.',
    controls: [['CC6.1'], ['A.8.5', 'A.8.24'], ['Art. 32(1)(b)'], ['164.312(d)']],
    check(evidence, note) {
      for (const { certificate, id, warnings } of answering(evidence, note)) {
        if (certificate === undefined) note(`${id} has no certificate`, false)
        else note(`${id}: ends ${new Date(certificate.endsMs).toISOString()}, SHA-256 ${certificate.fingerprint.replaceAll(':', '')}`)
        for (const warning of warnings) note(`${id}: ${warning}`, false)
      }
    },
  },
  {
    name: 'residence',
    claim: 'Each workload, its copies and the last backups are where the specs allow.',
    controls: [['CC6.7'], ['A.5.31', 'A.5.34'], ['Art. 44'], []],
    check({ contents, grants, store }, note) {
      const { rules } = contents
      if (rules.bound.length === 0) note('no spec has jurisdictions')
      for (const { keepers = [], owner, workload } of grants)
        for (const id of new Set([owner, ...keepers])) {
          const why = rules.whyNotOn(workload, id)
          if (why !== undefined) note(`${workload} is on ${id}: ${why}`, false)
          else if (rules.jurisdictionsOf(workload)) note(`${workload} is on ${id}, in ${rules.node(id)?.jurisdiction}`)
        }
      for (const [tenant, { written }] of outcomesOf(store, 'backup')) {
        const why = written && whyNotBackedUpIn(rules, tenant, written.place, written.jurisdiction)
        if (why !== undefined) note(`${last('backup', tenant)} breaks a rule: ${why}`, false)
        else if (written?.jurisdiction) note(`${last('backup', tenant)} is in ${written.jurisdiction}`)
      }
      for (const { last: { written } = {}, spec } of schedulesOf(store, contents.specs())) {
        const why = written && whyNotBackedUpIn(rules, spec.tenant, written.place, written.jurisdiction)
        if (why !== undefined) note(`the last backup of the schedule ${spec.name} breaks a rule: ${why}`, false)
      }
    },
  },
  {
    name: 'copies',
    claim: 'Each member of the group answers, and each durable workload has the copies that it asks for.',
    controls: [['A1.2'], ['A.8.14'], ['Art. 32(1)(b)'], ['164.308(a)(7)(i)']],
    check({ grants, health, node }, note) {
      note(`the store is on ${health.group?.answering.join(', ')}`)
      for (const { kind, message } of health.problems) if (kind === 'member' || kind === 'majority') note(message, false)
      const running = new Map(node.fleet.workloads().map(({ durable, id }) => [id, durable]))
      for (const { keepers, owner, workload } of grants) {
        const wanted = running.get(workload)?.wanted
        const there = keepers?.filter((id) => health.group?.answering.includes(id))
        if (there === undefined) note(`${workload} is not durable, and has no copy`)
        else if (wanted === undefined) note(`${workload} is not known to run on ${owner}`, false)
        else note(`${workload} has ${there.length} of ${counted(wanted, 'copy', 'copies')}: ${there.join(', ')}`, there.length >= wanted)
      }
    },
  },
  {
    name: 'roles',
    claim: "Only those who are listed have access, and each administrator's token expires.",
    controls: [['CC6.1', 'CC6.2', 'CC6.3'], ['A.5.15', 'A.5.18', 'A.8.2'], ['Art. 32(4)'], ['164.308(a)(4)', '164.312(a)(1)']],
    check(evidence, note) {
      for (const { hasTrustStore, id } of answering(evidence, note))
        if (!hasTrustStore) note(`${id} has no trust store, so nothing lists who may connect to it`, false)
      for (const { domain, nodeId, roles } of evidence.admitted?.members ?? [])
        note(`${nodeId} is admitted as ${domain}${roles.length > 0 ? `, with the roles ${roles.join(', ')}` : ''}`)
      for (const [name, token] of evidence.tokens) {
        if (!v.is(Token, token)) note(`the token ${name} cannot be read`, false)
        else if (!(Date.parse(token.expiresAt ?? '') <= evidence.nowMs)) {
          const { createdAt, createdBy = 'a local user', expiresAt, role, tenant = 'all tenants' } = token
          const end = expiresAt === undefined ? 'never expires' : `expires ${expiresAt}`
          note(
            `the token ${name} is ${role} for ${tenant}, was made ${createdAt} by ${createdBy}, and ${end}`,
            !!expiresAt || role !== 'admin',
          )
        }
      }
    },
  },
  {
    name: 'backup',
    claim: 'The last backup is complete and recent, and so is that of each schedule.',
    controls: [['A1.2'], ['A.8.13'], ['Art. 32(1)(c)'], ['164.308(a)(7)(ii)(A)']],
    check: (evidence, note) => checkOutcomes(evidence, 'backup', evidence.backupWithinMs, note),
  },
  {
    name: 'drill',
    claim: 'A backup was restored recently, with the same digests.',
    controls: [['A1.3'], ['A.5.30', 'A.8.13'], ['Art. 32(1)(d)'], ['164.308(a)(7)(ii)(D)']],
    check: (evidence, note) => checkOutcomes(evidence, 'drill', evidence.drillWithinMs, note),
  },
  {
    name: 'log',
    claim: 'No record of the audit log was changed or removed.',
    controls: [['CC7.2', 'CC8.1'], ['A.5.33', 'A.8.15'], ['Art. 5(2)'], ['164.312(b)']],
    check({ head, log }, note) {
      note(`it has ${counted(log.records, 'record', 'records')} from number ${log.first} on, and its head is ${log.head}`)
      if (head !== undefined) note(`it was compared with the noted head ${head}`)
      for (const problem of log.problems) note(problem, false)
    },
  },
]

/** It needs a majority, since a report on old facts would mislead. */
export async function gatherEvidence(parts: Parts, policy: Policy, signal: AbortSignal): Promise<Evidence> {
  const { audit, node, store } = parts
  const ask = async <Result>(name: string): Promise<Result> => JSON.parse(JSON.stringify(await node.operations.call(name, {}, { signal })))
  const { entries } = await store.readAll(`${LIVE}backups/`, signal)
  await Promise.all([store.sync(signal), store.reach(Math.max(0, ...entries.map(({ revision }) => revision)), signal)])
  const grants = await store.use(signal, () => node.ownership.grants())
  return {
    ...parts,
    ...policy,
    ...(await ask<Pick<Evidence, 'nodes' | 'admitted'>>('fleet-security')),
    health: await ask('fleet'),
    grants: grants.filter(({ ended }) => ended === undefined),
    tokens: (await store.readAll(TOKENS, signal)).entries.map(({ key, value }) => [key.slice(TOKENS.length), parseJson(value)]),
    log: await audit.verify(policy.head, signal, lastOutcome(store, 'backup')?.written?.auditHead),
    nowMs: store.clock.nowMs(),
  }
}

/** What is not known does not pass. */
function answering({ nodes }: Evidence, note: Note): readonly (Security & { readonly id: string })[] {
  for (const { id, whyUnknown } of nodes) if (whyUnknown !== undefined) note(`${id} cannot be checked: ${whyUnknown}`, false)
  return nodes.flatMap(({ id, security }) => (security ? [{ id, ...security }] : []))
}

function checkOutcomes({ contents, nowMs, store }: Evidence, kind: 'backup' | 'drill', withinMs: number, note: Note): void {
  if (lastOutcome(store, kind) === undefined) note(`the cluster has had no ${kind}`, false)
  for (const [tenant, { error, id, place, spec, succeeded, time, withoutAuthority }] of outcomesOf(store, kind)) {
    if (tenant !== undefined && contents.rules.tenant(tenant) === undefined) continue
    const isRecent = ageMsOf(Date.parse(succeeded ?? ''), nowMs) <= withinMs
    const age = `${isRecent ? 'within' : 'more than'} ${counted(Number((withinMs / 3_600_000).toPrecision(4)), 'hour', 'hours')}`
    // The failure of a schedule is named below, for as long as that schedule is declared.
    if (error === undefined) note(`${last(kind, tenant)} was at ${time}, ${age} before this report: ${id} in ${place}`, isRecent)
    else if (spec === undefined || succeeded === undefined) note(`${last(kind, tenant)} has failed at ${time}: ${error}`, false)
    else note(`${last(kind, tenant)} that succeeded was at ${succeeded}, ${age} before this report`, isRecent)
    if (spec === undefined) noteAuthority(last(kind, tenant), withoutAuthority, note)
  }
  for (const { isOverdue, last: outcome, spec } of kind === 'backup' ? schedulesOf(store, contents.specs()) : []) {
    const schedule = `the schedule ${spec.name}`
    if (outcome === undefined) note(`${schedule} has written no backup yet`, false)
    else if (outcome.error !== undefined) note(`${schedule} has failed at ${outcome.time}: ${outcome.error}`, false)
    else note(`${schedule} wrote its last backup at ${outcome.time}${isOverdue ? ', and the next is overdue' : ''}`, !isOverdue)
    noteAuthority(`the last backup of ${schedule}`, outcome?.withoutAuthority, note)
  }
}

/** Whoever gives no passphrase has chosen to keep the key elsewhere. With one, a backup without the key is not complete. */
function noteAuthority(backup: string, lack: Outcome['withoutAuthority'], note: Note): void {
  if (lack !== undefined) note(`${backup} lacks the authority's key, since ${lack.why}`, !lack.wasWanted)
}

const last = (kind: string, tenant: string | undefined): string => `the last ${kind}${tenant === undefined ? '' : ` of ${tenant}`}`
const counted = (count: number, one: string, many: string): string => `${count} ${count === 1 ? one : many}`
