import { isRecord, withoutUndefined } from '@dwcp/base'
import { hasUpgradedMethod, moduleTraits, type Runnable, shardedModule, type UpgradeReport } from '@dwcp/core/internal'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import * as v from 'valibot'
import { controlError } from '../errors.js'
import type { Declared } from '../plan/declared.js'
import type { Release } from '../plan/health-types.js'
import { releaseTakenBack } from '../plan/outcome.js'
import type { Action } from '../plan/plan-types.js'
import { sourceOf, storedAs } from '../store/stored-programs.js'
import { programsSince, returnsToFormer, whyHarmful, whyNoWayBack, whyUnfit } from './going-back.js'
import { startImage, upgradeImage } from './image-orders.js'
import { startInline } from './inline-orders.js'
import type { Parts } from './parts.js'
import { settingsNamed } from './released-settings.js'

interface Order extends Action {
  readonly workload: Declared
  /** The epoch that the decision was about. The owner refuses the order in any other, so that a late one does no harm. */
  readonly epoch: number | undefined
  /** Reads the program that the order is to run. */
  readonly module: () => Promise<Uint8Array>
}

/** What an upgrade has dropped or ended, and what going back needs to know of it. */
export interface Outcome {
  readonly losses?: string | undefined
  readonly mistyped?: Release['mistyped']
}

type Call = (operation: string, args: object) => Promise<unknown>

const LOSSES_LENGTH_MAX = 1000
const NAMES_MAX = 20
const Upgraded = v.object({ upgrade: v.custom<UpgradeReport>(isRecord) })

/** Gives the order that an action stands for. */
export async function carryOut(parts: Parts, order: Order, signal: AbortSignal): Promise<Outcome> {
  const { node, ownCallers } = parts
  const { action, epoch, workload } = order
  const { demand, isDurable, name, spec } = workload
  const caller = { signal }
  ownCallers.add(caller)
  const call = (operation: string, args?: object): Promise<unknown> =>
    node.operations.call(operation, { workload: name, epoch, ...args }, caller)
  const { domain = 'trusted', nodeLabels = {}, replicas, whenFewer } = spec
  const durable = isDurable && withoutUndefined({ replicas, whenFewer })
  const options = { id: name, on: order.node, demand, nodeLabels, domain, durable, signal }
  if (spec.image !== undefined && (action === 'start' || action === 'upgrade')) {
    const give = (operation: string, args?: object): Promise<unknown> =>
      node.operations.call(operation, { workload: name, ...args }, caller)
    await (action === 'start' ? startImage : upgradeImage)(parts, { ...order, options, call: give })
    await node.ownership.current(name)
    return {}
  }
  const back = releaseTakenBack(order)
  if (back !== undefined && settingsNamed(parts, workload, back.fromSettings) === undefined)
    throw controlError('ERR_CONTROL_FAILED', 'its former settings are not stored: apply a spec with those settings')
  if (order.keepsProgram) return {}
  if (back !== undefined) await requireWayBack(parts, { ...order, back, call }, signal)
  else if (action === 'upgrade') await requireHarmless(parts, order, call)
  let answer: unknown
  if (action === 'start' && spec.diskImage !== undefined)
    await startInline(parts, { diskImage: spec.diskImage, diskImages: spec.diskImages }, options)
  else if (action === 'start') await node.run(await runnableOf(order), options)
  else if (action === 'upgrade') answer = await upgrade(call, back?.from ?? spec.program, await order.module())
  // A longer pause is better than staying on a node that is too full or about to stop.
  else if (action === 'move') await call('fleet-migrate', { to: order.node, exceedDowntime: !order.isOptional })
  else if (action === 'end') await call('end', { reason: order.why })
  else await call(action)
  // The next plan must see the result, which another member may have written to the log.
  await node.ownership.current(name)
  if (!v.is(Upgraded, answer)) return {}
  const { mistyped, objects, tried = objects } = answer.upgrade
  const isSample = tried < objects && (await hasUpgradedMethod(await order.module()))
  return { losses: lossesOf(answer.upgrade, isSample), mistyped: mistyped?.slice(0, NAMES_MAX) }
}

/** Sends the module only to an owner that lacks it. That the module was read shows that the workload's tenant has it. */
async function upgrade(call: Call, digest: string | undefined, module: Uint8Array): Promise<unknown> {
  try {
    if (digest !== undefined) return await call('upgrade', { digest, isDeclared: true })
  } catch (error) {
    if (!isDwcpError(error, 'ERR_CORE_NO_IMAGE')) throw error
  }
  return call('upgrade', { module: Buffer.from(module).toString('base64'), isDeclared: true })
}

/** @throws `ERR_CONTROL_PROGRAM`, `ERR_CONTROL_FAILED`, and the errors of a dry run. */
async function requireWayBack(
  { contents, store }: Parts,
  { back, call, module, workload: { spec } }: Order & { readonly back: Release; readonly call: Call },
  signal: AbortSignal,
): Promise<void> {
  if (sourceOf(store, storedAs(store, { name: spec.name, program: back.from })) === undefined)
    throw controlError('ERR_CONTROL_PROGRAM', 'its former program is not stored: apply a spec with that program')
  const revisions = contents.revisions(spec)
  // A release that has replaced failing ones goes back over those too.
  const first = revisions.findLast((one) => one.spec['program'] === back.from)?.number
  const between = back.unfit === undefined ? [] : [back.unfit, ...programsSince(revisions, first)]
  const why = await whyNoWayBack(store, { name: spec.name, to: back.from, from: [back.to], between }, signal)
  if (why !== undefined) throw controlError('ERR_CONTROL_FAILED', why)
  const tried = await tryFormer(call, await module())
  const unfit = tried && whyUnfit(back, tried)
  if (unfit !== undefined) throw controlError('ERR_CONTROL_FAILED', `${unfit}. Apply a program that can take this state`)
}

/** Refuses a `rollback`, or an `apply` of an earlier program, that would lose or misread a field. That program has not foreseen this state. */
async function requireHarmless({ contents }: Parts, { memo, module, workload: { name, spec } }: Order, call: Call): Promise<void> {
  if (!returnsToFormer(programsSince(contents.revisions(spec)))) return
  const tried = await tryFormer(call, await module())
  const harm = tried && whyHarmful(tried, memo?.release?.mistypedBefore)
  const remedy = `Apply a program that can take this state, or accept that: run "dwcp upgrade ${name} FILE", and apply its spec with --retry`
  if (harm !== undefined) throw controlError('ERR_CONTROL_FAILED', `${harm}. ${remedy}`)
}

/** The report of a dry run. Undefined if migrations say what becomes of the fields. */
async function tryFormer(call: Call, former: Uint8Array): Promise<UpgradeReport | undefined> {
  // This finds a state that one shard refuses, before another has gone back. An owner of 3.4.0 may be too old for it.
  const tried = await call('upgrade', { module: Buffer.from(former).toString('base64'), dryRun: true }).catch((error: unknown) =>
    isDwcpError(error, 'ERR_CORE_OLDER_NODE') ? undefined : Promise.reject(error),
  )
  const isJudged = v.is(Upgraded, tried) && tried.upgrade.migrated === undefined && moduleTraits(former).migrations === undefined
  return isJudged ? tried.upgrade : undefined
}

async function runnableOf({ module, workload: { name, spec } }: Order): Promise<Runnable> {
  const { config, driver, machine, shards = 1 } = spec
  if (driver !== undefined) return { ...config, kind: driver }
  if (machine !== undefined) return { machine }
  return shards > 1 ? shardedModule(name, await module(), shards) : module()
}

/** @param isSample - Whether `upgraded` has yet to run for objects that the report does not cover. */
function lossesOf(report: UpgradeReport, isSample: boolean): string | undefined {
  const counted = (all: UpgradeReport['endedCalls']): string[] => all.map(({ count, method }) => `${count}${method && ` of ${method}`}`)
  const { from = 0, to = 0 } = report.migrated ?? {}
  const parts = {
    migrated: to < from ? [`from ${from} down to ${to}`] : [],
    dropped: report.dropped,
    transient: report.transient,
    'timers ended': counted(report.endedTimers),
    'waiting calls ended': counted(report.endedCalls),
    'effects whose results nobody takes': counted(report.unawaitedEffects),
    warning: report.warnings,
    'upgraded was tried on': isSample ? [`${report.tried} of ${report.objects} objects, and dwcp logs names what the others lose`] : [],
  }
  const named = Object.entries(parts).flatMap(([name, items]) => (items.length === 0 ? [] : [`${name}: ${items.join(', ')}`]))
  return named.join('; ').slice(0, LOSSES_LENGTH_MAX) || undefined
}

/** What a tenant reads in place of the errors that tell which workloads and machines a node has, and how full it is. */
const FOR_TENANTS: Readonly<Record<string, string>> = {
  ERR_CORE_UNKNOWN_WORKLOAD: 'it is no longer on that node',
  ERR_CORE_NO_ROOM: 'that node has no place for it',
  ERR_MACHINE_DEFINITION: 'that node has no such definition, or cannot use it',
  // These two repeat the words of the target, which may be any of the above.
  ERR_CONTROL_HAND_OVER: 'that cluster has not taken it',
  ERR_MIGRATION_REFUSED: 'that node has refused to take it',
}

/** Throws the error of an order in the form that its tenant may read. */
export function throwForTenant(error: unknown): never {
  if (!isDwcpError(error) || error.details['reason'] === 'bridge-of-tenant') throw error
  const message = FOR_TENANTS[String(error.details['peerCode'])] ?? FOR_TENANTS[error.code]
  throw message === undefined ? error : new DwcpError(error.code, message, { retryable: error.retryable })
}
