import { LinkedAbort, messageOf, settleEach, sleep, valuesOf, withoutUndefined } from '@dwcp/base'
import { DwcpError, isDwcpError, type WorkloadId } from '@dwcp/interface'
import type { EnvChange } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import { RETRY_MS } from '../../limits.js'
import { Name } from '../../links/message-parser.js'
import { forEachWorkload } from '../../operations/entry/each-workload.js'
import { forwardOrHandle } from '../../operations/entry/forwarding.js'
import { DEPLOY, type Operation, type OperationContext, type Operations, operation } from '../../operations/entry/operation.js'
import { Count, EnvValues, Flag, Text } from '../../operations/entry/schemas.js'
import { callAsTenant } from '../../rulebook.js'
import { programOfShard, shardCountOf } from '../../workloads/shard-count.js'
import { isLaterShard, laterShards } from '../calls/shards.js'
import { type RunningEnv, RunningEnvSchema } from '../settings/class-env.js'
import type { EnvEntry, EnvReport } from '../settings/env-types.js'
import { checkEnv } from '../settings/module-settings.js'
import type { SealedSecrets } from '../settings/secret-shelf.js'

/** An order is repeated this often while its workload moves or recovers. */
const MAX_ATTEMPTS = 40
/** How long an order about secrets waits for the store, and as long again for the class. */
const TIMEOUT_MS = 10_000
/** In a group the store has the secrets, so a class whose owner is silent is not waited for long. */
const GROUP_CLASS_TIMEOUT_MS = 4000
/** How many notes about the workloads of a spec a report has. */
const NOTES_MAX = 5
const ACCESS = { ...DEPLOY, tenants: 'confined', needsOneWorkload: false } as const
const Changes = v.record(v.string(), v.nullable(v.string('it must be a string or null')), 'it must be an object of names and values')
const Entry = v.object({ name: Text, source: v.picklist(['setting', 'spec', 'secret']), setMs: v.optional(Count) })
const Report = v.object({ names: v.array(Entry), notes: v.array(v.string()) })
const Deletion = v.object({ ...Report.entries, unknown: v.optional(v.array(v.string())) })

/** What a class says of its env, or else why it says nothing. */
type Answer = { readonly workload: WorkloadId } & (RunningEnv | { readonly error: unknown })

const GIVE_ENV: Operation = operation({
  summary: 'Changes the env of a class of this node, and of its other shards.',
  right: 'deploy',
  args: v.object({
    workload: Name,
    settings: v.optional(Changes),
    replace: Flag,
    secrets: v.optional(v.record(v.string(), v.object({ setMs: Count, value: v.nullable(v.string()) }))),
  }),
  result: RunningEnvSchema,
  forwarding: {
    async request(args, { context }, owner) {
      if (Object.values(args.secrets ?? {}).some(({ value }) => value !== null) && !context.rights.mayGetSecrets(owner)) {
        const why = `${owner} runs it, and is not in the trusted domain: admit that with --role secrets`
        throw new DwcpError('ERR_CORE_DENIED', `the secrets are stored, but ${args.workload} has not got them. ${why}`, {
          details: { right: 'secrets' },
        })
      }
      return { kind: 'env', ...withoutUndefined(args), workload: args.workload }
    },
  },
  async handle({ workload, ...change }, context) {
    const { context: node, principal, programs, runtime, signal } = context
    checkEnv('settings', change.settings ?? {}, true)
    // Without a group there is no common store, and the class may import `env` only after an upgrade.
    if (change.secrets && principal && !node.group) await programs.secrets.store(programOfShard(workload), change.secrets, signal)
    const state = await programs.env.change(workload, change, signal)
    const count =
      isLaterShard(workload) || Object.keys(withoutUndefined(change)).length === 0 ? 1 : shardCountOf(runtime.table.find(workload))
    const tell = (shard: WorkloadId): Promise<unknown> =>
      tellClass(shard, change, context).catch((cause: unknown) => {
        throw new DwcpError('ERR_CORE_NO_ANSWER', `${shard} does not have the change, so give it again: ${messageOf(cause)}`, { cause })
      })
    valuesOf(await settleEach(laterShards(workload, count ?? 1), tell))
    return state
  },
})

/** The settings and secrets of classes, each with all its shards, and of all workloads of a spec with `count`. No result and no error has a value. */
export const ENV_OPERATIONS: Operations = {
  'env.set': operation({
    summary: 'Changes `settings` of a running class. Null deletes one, and `replace` deletes those that are not named.',
    ...ACCESS,
    args: v.object({ workload: Name, settings: Changes, replace: Flag }),
    expects: 'by itself',
    result: Report,
    preview: ({ workload, settings, replace }, context) =>
      confined(workload, context, async () => {
        checkEnv('settings', settings, true)
        const former = [...new Set((await tellAll(workload, {}, context)).flatMap((one) => one.settings))]
        const deleted = former.filter((name) => settings[name] === null || (replace && settings[name] === undefined))
        return [...effectsOf(settings, former), ...deleted.map((name) => `${name} would be deleted`)]
      }),
    handle: ({ workload, settings, replace }, context) =>
      confined(workload, context, async () => {
        checkEnv('settings', settings, true)
        const running = await tellAll(workload, { settings, replace }, context)
        const { names, notes } = reportOf(running, {})
        const hidden = names.filter(({ name, source }) => source !== 'setting' && Object.hasOwn(settings, name))
        return { names, notes: [...notes, ...hidden.map(({ name, source }) => `the class still reads ${name} from its ${source}`)] }
      }),
  }),

  'env.list': operation({
    summary: 'Lists the names of the settings and secrets of a workload. It gives no values.',
    ...ACCESS,
    isChange: false,
    isRead: true,
    args: v.object({ workload: Name }),
    result: Report,
    handle: ({ workload }, context) => confined(workload, context, async () => (await look(workload, context)).report),
  }),

  'secret.set': operation({
    summary: 'Encrypts and stores `secrets` for a workload, which need not run yet.',
    ...ACCESS,
    args: v.object({ workload: Name, secrets: EnvValues }),
    result: Report,
    preview: ({ workload, secrets }, context) =>
      confined(workload, context, async () => {
        checkEnv('secrets', secrets)
        return effectsOf(secrets, secretsIn((await look(workload, context)).report))
      }),
    handle: ({ workload, secrets }, context) => confined(workload, context, () => changeSecrets(workload, secrets, context)),
  }),

  'secret.delete': operation({
    summary:
      'Deletes the secrets with these `names`. The result has a note for each that there is not, and in `unknown` those that there never were.',
    ...ACCESS,
    audited: ['workload', 'names'],
    args: v.object({
      workload: Name,
      names: v.pipe(v.array(v.pipe(v.string(), v.regex(/^\w{1,128}$/, 'it must be a name'))), v.maxLength(128)),
    }),
    result: Deletion,
    refusedIn: ({ unknown }) => unknown,
    preview: ({ workload, names }, context) =>
      confined(workload, context, async () => {
        const known = secretsIn((await look(workload, context)).report)
        return names.map((name) => (known.includes(name) ? `${name} would be deleted` : `${workload} has no secret ${name}`))
      }),
    handle: ({ workload, names }, context) =>
      confined(workload, context, () => changeSecrets(workload, Object.fromEntries(names.map((name) => [name, null])), context)),
  }),
}

export const ENV_PEER_OPERATIONS: Operations = {
  env: GIVE_ENV,

  'secret-key': operation({
    summary: 'Gives a member of the group a key of its secrets, or with `shallFetch` fetches that key from the caller.',
    right: 'deploy',
    args: v.object({ id: Name, shallFetch: v.boolean() }),
    result: v.optional(v.string()),
    async handle({ id, shallFetch }, { context, principal, programs: { secrets }, signal }) {
      if (context.group === undefined) throw new DwcpError('ERR_CORE_DENIED', 'a node without a group keeps its key to itself')
      if (!shallFetch) return secrets.keys.find(id)
      if (await secrets.fetchKey(id, signal, principal ? [principal.nodeId] : [])) return undefined
      throw new DwcpError('ERR_CORE_DENIED', 'the caller has not given the key')
    },
  }),
}

async function confined<Result>(workload: WorkloadId, { role, tenant }: OperationContext, call: () => Promise<Result>): Promise<Result> {
  return callAsTenant(role && tenant, workload, async () => {
    if (isLaterShard(workload)) throw new RangeError(`all shards have the same env: name ${programOfShard(workload)}`)
    return call()
  })
}

/** A change can be repeated without harm. */
async function tellClass(workload: WorkloadId, change: EnvChange, context: OperationContext): Promise<RunningEnv> {
  const origin = withoutUndefined({ onBehalfOf: context.principal, tenant: context.tenant, trace: context.trace })
  // Repeats until the workload has settled, at most MAX_ATTEMPTS times.
  for (let attempt = 1; ; attempt++) {
    try {
      return v.parse(
        RunningEnvSchema,
        await forwardOrHandle(
          GIVE_ENV,
          { ...(context.expected?.workload === workload && context.expected), workload, ...change },
          { ...context, origin, emit: () => undefined, send: async () => undefined },
        ),
      )
    } catch (error) {
      if (!isDwcpError(error, 'ERR_WORKLOAD_MOVED') || attempt === MAX_ATTEMPTS) throw error
    }
    await sleep(context.context.clock, RETRY_MS, context.signal)
  }
}

const meantBy = (name: string, { context, expected }: OperationContext): Parameters<typeof forEachWorkload>[0] => ({
  name,
  // The name of a spec has no uid, so an order that expects one finds nothing.
  workloads: (expected === undefined ? context.rules.workloadsOf(name) : undefined) ?? [name],
})

const tellAll = (name: string, change: EnvChange, context: OperationContext): Promise<readonly (Answer & RunningEnv)[]> =>
  forEachWorkload(meantBy(name, context), 'did not take the change, so run the command again', async (workload) => ({
    workload,
    ...(await tellClass(workload, change, context)),
  }))

/** Does something with a time limit. */
async function limited<Result>(
  context: OperationContext,
  { why, timeoutMs = TIMEOUT_MS }: { readonly why: string; readonly timeoutMs?: number },
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const late = (): DwcpError => new DwcpError('ERR_CORE_NO_ANSWER', why, { retryable: true })
  using ending = new LinkedAbort(context.signal).abortAfter(context.context.clock, timeoutMs, late)
  return await work(ending.signal)
}

const inStore = <Result>(context: OperationContext, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> =>
  limited(context, { why: 'the store does not answer, as when the group has no majority' }, work)

function tryAll(name: string, change: EnvChange, context: OperationContext): Promise<readonly Answer[]> {
  return forEachWorkload(meantBy(name, context), 'were not asked', (workload) => {
    const why = `${workload} does not answer`
    const limit = context.context.group ? { why: `${why}, and gets its secrets when it does`, timeoutMs: GROUP_CLASS_TIMEOUT_MS } : { why }
    return limited(context, limit, (signal) => tellClass(workload, change, { ...context, signal })).then(
      (running): Answer => ({ workload, ...running }),
      (error: unknown) => (context.signal.aborted ? Promise.reject(error) : { workload, error }),
    )
  })
}

async function look(
  workload: WorkloadId,
  context: OperationContext,
): Promise<{ answers: readonly Answer[]; report: EnvReport; stored: SealedSecrets }> {
  const stored = await inStore(context, (signal) => context.programs.secrets.shelf.read(workload, signal))
  const answers = await tryAll(workload, {}, context)
  return { answers, report: reportOf(answers, stored), stored }
}

async function changeSecrets(
  workload: WorkloadId,
  values: Readonly<Record<string, string | null>>,
  context: OperationContext,
): Promise<EnvReport> {
  const { clock, group, rules } = context.context
  const { secrets } = context.programs
  checkEnv('secrets', values, true)
  const before = await look(workload, context)
  const known = secretsIn(before.report)
  const absent = Object.keys(values).filter((name) => values[name] === null && !known.includes(name))
  const notes = absent.map((name) => `${workload} has no secret ${name}`)
  const lastSetMs = (name: string): number =>
    Math.max(0, ...before.answers.map((one) => ('error' in one ? 0 : (one.secrets[name]?.setMs ?? 0))))
  // A deleted secret keeps its name. Without a group, only the node of the class has that.
  const isSilent = group === undefined && before.answers.some((one) => 'error' in one && isDwcpError(one.error, 'ERR_CORE_NO_ANSWER'))
  const never = isSilent ? [] : absent.filter((name) => !Object.hasOwn(before.stored, name) && lastSetMs(name) === 0)
  const unknown = never.length > 0 && { unknown: never }
  const given = Object.entries(values)
    .filter(([name]) => !absent.includes(name))
    .map(([name, value]) => [name, { value, setMs: Math.max(Math.floor(clock.nowMs()), lastSetMs(name) + 1) }] as const)
  if (given.length === 0) return { ...before.report, notes, ...unknown }
  const stored = await inStore(context, (signal) => secrets.store(workload, Object.fromEntries(given), signal))
  if (stored.isKeyAlone) notes.push(`no other member has the key yet, so the secrets would be lost with ${context.node.id}`)
  // Secrets are stored by name, so here the workload cannot be told from the spec.
  if (rules.countedBy(workload) && !rules.workloadsOf(workload))
    notes.push(`the workloads of the spec ${workload} share the secrets of this name`)
  const answers = await tryAll(workload, { secrets: stored.secrets }, context)
  for (const one of answers) if ('error' in one && isDwcpError(one.error) && one.error.details['right'] === 'secrets') throw one.error
  // In a group the owner also hears of the change from the store.
  for (const one of answers) if (group === undefined && 'error' in one && isDwcpError(one.error, 'ERR_CORE_NO_ANSWER')) throw one.error
  const report = reportOf(answers, await inStore(context, (signal) => secrets.shelf.read(workload, signal)))
  return { names: report.names, notes: [...notes, ...report.notes], ...unknown }
}

/** Has each name that any of the workloads has. */
function reportOf(answers: readonly Answer[], stored: SealedSecrets): EnvReport {
  const running = answers.flatMap((one) => ('error' in one ? [] : [one]))
  // The class comes last, since a restored one keeps a secret that the store has marked as deleted with the very same time.
  const times = [
    ...Object.entries(stored).map(([name, one]) => [name, { ...one, isDeleted: !one.sealed }] as const),
    ...running.flatMap(({ secrets }) => Object.entries(secrets)),
  ]
  const newest = new Map(times.toSorted(([, one], [, other]) => one.setMs - other.setMs))
  const entries: readonly EnvEntry[] = [
    ...running.flatMap(({ settings }) => settings).map((name) => ({ name, source: 'setting' as const })),
    ...running.flatMap(({ declared }) => declared).map((name) => ({ name, source: 'spec' as const })),
    ...[...newest].flatMap(([name, { isDeleted, setMs }]) => (isDeleted ? [] : [{ name, source: 'secret' as const, setMs }])),
  ]
  const names = [...new Map(entries.map((entry) => [entry.name, entry])).values()].sort((one, other) => (one.name < other.name ? -1 : 1))
  const notes = answers.flatMap((one) => noteOn(one) ?? [])
  const more = notes.length > NOTES_MAX ? [`there are such notes on ${notes.length - NOTES_MAX} more workloads`] : []
  return { names, notes: [...notes.slice(0, NOTES_MAX), ...more] }
}

function noteOn(answer: Answer): string | undefined {
  const { workload } = answer
  if ('error' in answer) {
    const isAbsent = isDwcpError(answer.error, 'ERR_CORE_UNKNOWN_WORKLOAD')
    return isAbsent ? `${workload} does not run now, and gets its secrets when it does` : messageOf(answer.error)
  }
  if (answer.needsReboot) return `its command sees the change after: dwcp reboot ${workload}`
  return answer.isImported ? undefined : `the class of ${workload} does not import env`
}

const secretsIn = ({ names }: EnvReport): readonly string[] => names.flatMap(({ name, source }) => (source === 'secret' ? [name] : []))

const effectsOf = (values: Readonly<Record<string, string | null>>, former: readonly string[]): readonly string[] =>
  Object.keys(values).flatMap((name) => (values[name] === null ? [] : `${name} would be ${former.includes(name) ? 'replaced' : 'added'}`))
