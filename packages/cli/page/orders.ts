import type { WorkloadRow } from '../src/dashboard/workload-rows.js'
import { api } from './connection.js'
import { changeText, type Revision, withShortDigests } from './history-text.js'
import type { Order } from './order-dialog.js'
import type { ListedSpec } from './view.js'

/** Names a workload as the page shows it, so that its node refuses an order once the name has passed to another, or it has moved. */
export const expectationsOf = ({
  name,
  node,
  uid,
}: WorkloadRow): { workload: string; uid?: string; expectedNode?: string | undefined } => ({
  workload: name,
  ...(uid !== undefined && { uid, expectedNode: node }),
})

/** As {@link expectationsOf}. A program on a node of 3.4.0 has no uid, so its epoch stands in. */
export const targetOf = (row: WorkloadRow): ReturnType<typeof expectationsOf> & { epoch?: number } => ({
  ...expectationsOf(row),
  ...(row.uid === undefined && row.hosted && { epoch: row.hosted.epoch }),
})

/** Lists the orders that make sense for a spec in its present state. They hold for all its workloads. */
export function specOrders(listed: ListedSpec, rows: readonly WorkloadRow[], revisions: readonly Revision[] = []): readonly Order[] {
  const { name, state } = listed
  const hasFormer = revisions.some(({ isCurrent, halt }) => !isCurrent && halt === undefined)
  const retry: Order = {
    verb: 'Retry',
    subject: name,
    ...(state === 'halted' && { preview: async () => ['The loop forgets why it has halted, and tries the same spec again.'] }),
    give: () => api.call('spec.retry', { name }).then(() => `The loop tries ${name} again.`),
  }
  let shown: { readonly basis?: string } = {}
  const remove: Order = {
    verb: 'Delete',
    subject: name,
    destroysState: true,
    async preview() {
      const { basis, effects } = await api.call('spec.delete', { name, dryRun: true })
      shown = basis === undefined ? {} : { basis }
      return effects
    },
    give: async () => `${name} is deleted, and the loop ends it. ${(await api.call('spec.delete', { name, ...shown })).stays ?? ''}`,
  }

  return [
    ...(state === 'halted' || state === 'failed' ? [whileUnchanged(retry)] : []),
    ...(hasFormer ? [rollbackOrder(name)] : []),
    ...stopOrStart(
      name,
      rows.filter(({ spec }) => spec === name),
      listed,
    ).map(whileUnchanged),
    remove,
  ]
}

/** A yes covers only the spec that was stored when its question was asked. */
function whileUnchanged(order: Order): Order {
  const { give, preview, subject: name } = order
  if (preview === undefined) return order
  const read = async (): Promise<string> => JSON.stringify((await api.call('spec.list', { kind: 'workload', name })).specs[0]?.spec)
  let shown = ''
  return {
    ...order,
    async preview() {
      shown = await read()
      return preview()
    },
    async give(given) {
      if ((await read()) !== shown) throw new Error(`The spec ${name} has changed since you were asked, so nothing was done.`)
      return give(given)
    },
  }
}

/** Lists the orders for a workload that no spec names. */
export function undeclaredOrders(row: WorkloadRow): readonly Order[] {
  const { name, hosted } = row
  if (hosted === undefined) return stopOrStart(name, [row])
  const target = targetOf(row)
  const revive: Order = { verb: 'Revive', subject: name, give: () => api.call('revive', target).then(() => `${name} runs again.`) }
  const end: Order = {
    verb: 'End',
    subject: name,
    destroysState: true,
    preview: async () => (await api.call('end', { ...target, dryRun: true })).effects,
    give: () => api.call('end', target).then(() => `${name} has ended.`),
  }

  return [...(hosted.durable?.condition === 'failed' ? [revive] : stopOrStart(name, [row])), end]
}

/** Gives the order that gives up a lost workload, with or without a spec. */
export function lostOrders({ hosted, name, status, uid }: WorkloadRow): readonly Order[] {
  if (status !== 'lost' || hosted !== undefined) return []
  const target = { workload: name, uid }
  // A restore keeps the uid, and a yes must not end what somebody has restored meanwhile.
  const whyLost = async (): Promise<string> => {
    const now = await api.call('explain', { name })
    if (now.status !== 'lost') throw new Error(`${name} is no longer lost, so nothing was done.`)
    return `${name}: ${now.why}`
  }
  const end: Order = {
    verb: 'End',
    subject: name,
    destroysState: true,
    preview: async () => [...(await api.call('end', { ...target, dryRun: true })).effects, await whyLost()],
    async give() {
      await whyLost()
      await api.call('end', target)
      return `The lost state of ${name} is given up.`
    },
  }
  return [end]
}

/** Returns a spec to one of its revisions, by default to the newest that differs and has not halted. */
export function rollbackOrder(name: string, revision?: Revision): Order {
  // The order names the revision that the user was shown.
  let to = 0
  return whileUnchanged({
    verb: 'Roll back',
    subject: name,
    async preview() {
      const planned = await api.call('spec.rollback', { name, dryRun: true, ...(revision && { to: revision.number }) })
      to = planned.to
      const warning = revision?.halt === undefined ? [] : [`That revision has halted before: ${withShortDigests(revision.halt)}`]
      const differences = planned.changes.flatMap((change) => change.differences ?? []).map(changeText)
      const notes = planned.changes.flatMap(({ note }) => note ?? [])
      return [`The spec returns to revision ${to}. Durable workloads keep their state.`, ...differences, ...notes, ...warning]
    },
    give: () => api.call('spec.rollback', { name, to }).then(() => `The spec is that of revision ${to} again, and the loop rolls it out.`),
  })
}

/** Gives the order that starts those of these workloads that are stopped or off, and the one that stops the others, if they can be. */
export function stopOrStart(name: string, rows: readonly WorkloadRow[], listed?: ListedSpec): readonly Order[] {
  // The name of a spec with `count` is that of no workload.
  const named = rows.find((row) => row.name === name)
  const target = named === undefined ? { workload: name } : expectationsOf(named)
  const running = rows.filter(({ hosted, isAtRest }) => !isAtRest && (hosted?.durable ?? hosted?.outlivesNode))
  const [first] = running
  const isMachine = running.some(({ kind }) => kind !== undefined)
  const who = running.length === 1 ? `${first?.name} on ${first?.node}` : `Each of the ${running.length} running workloads of ${name}`
  const effect = isMachine
    ? 'is asked to shut down, and its plug is pulled if it has not after 90 s. Its disks are kept.'
    : 'answers no calls until it is started. Its state and its copies are kept.'
  const start: Order = { verb: 'Start', subject: name, give: () => api.call('start', target).then(() => `${name} runs again.`) }
  const stop: Order = {
    verb: 'Stop',
    subject: name,
    preview: async () => [`${who} ${effect}`],
    awaits: isMachine ? 'Waiting for the guest to shut down. After 90 s its plug is pulled.' : 'Waiting for its copies to note the stop.',
    async give() {
      const { outcome } = await api.call('stop', target)
      return outcome === 'plug pulled' ? `${name} has not shut down in time, so its plug was pulled.` : `${name} is stopped.`
    },
  }
  const mayStart = rows.some(({ isAtRest }) => isAtRest) && listed?.spec['stopped'] !== true
  return [...(mayStart ? [start] : []), ...(first ? [stop] : [])]
}
