import { type ControlArguments, isRecord } from '@dwcp/base'
import type { SpecStatus } from '@dwcp/control'
import { DwcpError } from '@dwcp/interface'
import { answerWith } from '../connection/call.js'
import type { FleetFeed } from './fleet-feed.js'

/** An operation that the page may call. */
export type PageOperation = (args: ControlArguments, signal: AbortSignal | undefined) => Promise<unknown>

const FOR_VIEWERS = [
  'audit.list',
  'control.overview',
  'explain',
  'figures',
  'flags',
  'flags.rollout-status',
  'fleet',
  'jobs.list',
  'peer.list',
  'snapshot.list',
  'spec.history',
  'spec.list',
  'whoami',
]
const FOR_DEPLOYERS = ['console.read', 'end', 'jobs.cancel', 'logs.read', 'revive', 'start', 'stop', 'undrain']
const JOBS = ['fleet-migrate', 'snapshot.restore', 'snapshot.take']

/**
 * Lists what a login allows: the operations that the page needs, and no more. Over the API, the node also checks the role of the token.
 * A login cannot apply specs or touch any but those of workloads, since with the node's own socket that would make it an administrator.
 */
export function pageOperations(feed: FleetFeed, isReadOnly: boolean): ReadonlyMap<string, PageOperation> {
  const passed = (name: string, fixed: ControlArguments = {}): [string, PageOperation] => [
    name,
    (args, signal) => feed.call(name, { ...args, ...fixed }, signal),
  ]
  const retry: PageOperation = async ({ name = '' }, signal) => {
    const listed = await feed.call('spec.list', { kind: 'workload', name }, signal)
    const { specs } = answerWith<{ readonly specs: readonly SpecStatus[] }>(listed, 'specs')
    return feed.call('spec.apply', { specs: specs.map(({ spec }) => spec), retry: true }, signal)
  }
  const forViewers = FOR_VIEWERS.map((name) => passed(name))
  const forDeployers: readonly [string, PageOperation][] = [
    ...FOR_DEPLOYERS.map((name) => passed(name)),
    ...JOBS.map((name): [string, PageOperation] => [name, (args, signal) => feed.order(name, args, signal)]),
    ['drain', ({ key, node }, signal) => feed.order('drain', { key, node }, signal)],
    passed('spec.delete', { kind: 'workload' }),
    passed('spec.rollback', { kind: 'workload' }),
    ['spec.retry', retry],
  ]
  if (!isReadOnly) return new Map([...forViewers, ...forDeployers])
  const whoami: PageOperation = async (args, signal) => {
    const caller = await feed.call('whoami', args, signal).catch(() => undefined)
    return { ...(isRecord(caller) && caller), role: 'viewer', tenantRoles: undefined }
  }
  return new Map([...forViewers, ...forDeployers.map(([name]) => [name, refusal(name)] as const), ['whoami', whoami]])
}

function refusal(name: string): PageOperation {
  const message = `"${name}" needs the role deployer, and this dashboard was started with --read-only`
  return () => Promise.reject(new DwcpError('ERR_CORE_DENIED', message))
}
