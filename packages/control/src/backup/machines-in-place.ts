// Restores a declared machine under its own name. It runs until the restored disks are whole, and is then stopped, so that the loop leaves
// it alone. This node gets them in one durable step, and only after that are the former ones deleted on other nodes.
import { messageOf } from '@dwcp/base'
import { decodeEnding, isDwcpError } from '@dwcp/interface/internal'
import type { Parts } from '../loop/parts.js'
import type { WorkloadSpec } from '../specs/spec.js'
import { archivesOf, bootMachine, whyNotHome } from './machines.js'
import type { Part } from './manifest.js'
import type { OpenBackup } from './place.js'

/** Below this, a key has the epoch of the run that a restore has stopped. A repeated command tells that stop from its user's by it. */
const STOPPED_RUNS = 'dwcp/stopped-for-restore/'

/**
 * Verifies the machine's archives, and prepares its restore.
 *
 * @param note - Gets what the user has to know.
 * @returns what `run` replaces. For a machine whose spec is to come back, `finish` must follow that.
 * @throws `ERR_CONTROL_BACKUP_DAMAGED`
 */
export async function machineStep(
  parts: Parts,
  { backup, part, spec }: { readonly backup: OpenBackup; readonly part: Part & { readonly workload: string }; readonly spec: WorkloadSpec },
  note: (text: string) => void,
  signal: AbortSignal,
): Promise<{ readonly what: string; run(): Promise<void>; finish(): Promise<void> }> {
  const { contents, node, store } = parts
  const { machines } = node.backups
  const workload = part.workload
  const key = STOPPED_RUNS + part.workload
  const isDeclared = contents.declared.has(workload)
  const call = (operation: string, args: Record<string, unknown>): Promise<unknown> => node.operations.call(operation, args, { signal })
  const holders = async () => (await machines.holders?.(workload)) ?? []
  const archives = await archivesOf(backup, part)
  let isToRun = false

  const findGrant = async () => (await store.use(signal, () => node.ownership.grants())).find((one) => one.workload === workload)
  const findHome = async () => (await holders()).find(({ isNewest }) => isNewest)

  async function replace(): Promise<void> {
    const grant = await findGrant()
    let home = await findHome()
    const isOn = grant !== undefined && grant.ended === undefined && home?.isOff !== true
    const stoppedRun = await store.use(signal, (kv, options) => kv.get(key, options))
    const wasStopped =
      home?.isStopped ?? (isDeclared ? decodeEnding(grant?.ended ?? '').cause === 'stopped' : part.isOff === true && !spec.stopped)
    isToRun = isOn || !wasStopped || (stoppedRun !== undefined && new TextDecoder().decode(stoppedRun.value) === `${grant?.epoch}`)
    const turnOff = async (): Promise<void> => {
      // It may have moved while the disks were written.
      const { epoch } = (await findGrant()) ?? {}
      home = await findHome()
      if (isToRun) await store.use(signal, (kv, options) => kv.put(key, `${epoch}`, options))
      // A clean shutdown would only serve disks that are about to be replaced.
      if (isOn || home !== undefined) await call('stop', { workload, timeoutMs: 0 })
    }
    if (!isOn) await turnOff()
    for (const text of await machines.restore(workload, archives, signal, { isStopped: !isToRun, ...(isOn && { turnOff }) })) note(text)
    for (const { node: on } of await holders()) if (on !== node.id) await call('delete-disks', { workload, on })
    if (home === undefined || home.node === node.id) return
    const to = home.node
    await node.fleet.migrate(workload, to, { signal }).catch((error: unknown) => {
      signal.throwIfAborted()
      note(`the machine ${workload} is restored on ${node.id}, and could not go back to ${to}: ${messageOf(error)}`)
    })
  }

  async function boot(): Promise<void> {
    // The name is taken if the loop is quicker, which starts the machine from the same disks.
    const run = (): Promise<unknown> =>
      call('run-machine', { machine: workload }).catch(
        (error: unknown) => isDwcpError(error, 'ERR_OWNERSHIP_EPOCH') || Promise.reject(error),
      )
    const failure = isToRun && !spec.stopped && (await bootMachine(parts, workload, run, signal))
    if (failure) note(failure)
    await store.use(signal, (kv, options) => kv.txn([{ delete: key }], options))
  }

  const nodes = (await holders()).map((one) => one.node).join(' and ')
  return {
    what: nodes
      ? `all disks of the machine ${workload} on ${nodes}, which is off meanwhile`
      : `the machine ${workload}, which has no disks now`,
    run: () => replace().then(isDeclared ? boot : undefined),
    finish: async () => (isDeclared ? undefined : boot()),
  }
}

/** Why this node cannot take the machine's disks, by the jurisdictions of then and of now. */
export function whyNoHome(parts: Parts, part: Part & { readonly workload: string }): string | undefined {
  const { rules } = parts.contents
  const here = rules.node(parts.node.id)?.jurisdiction
  const why = [part.jurisdictions, rules.jurisdictionsOf(part.workload)].map((allowed) => whyNotHome(parts, allowed, here)).find(Boolean)
  return why && `it ${why}`
}
