import { isDeepStrictEqual } from 'node:util'
import { checkFunction, credentialWarnings, disposable, messageOf } from '@dwcp/base'
import type { Clock, Logger } from '@dwcp/interface'
import type { Activity } from '../activity.js'
import type { Warning } from '../fleet/fleet-messages.js'
import type { Network } from '../links/network.js'
import type { FindProblems } from '../workloads/health-types.js'
import type { NodeOptions } from './node-options.js'

export interface NodeWarnings extends Disposable {
  list(): readonly Warning[]
  /** Takes the function that says why this node is not in its group, and polls it at once. */
  askOfMembership(whyOutside: () => string | undefined): void
  /** Adds a source of warnings until the result is disposed, and polls it at once. */
  add(find: FindProblems): Disposable
}

const POLL_MS = 1000
/** Certificates are read from the disk, so they are polled only this often while they are valid. */
const CREDENTIALS_MS = 10_000
/** How many problems of one kind a source may list. The node sends them all to each other node. */
const PER_KIND_MAX = 16

/** Logs each warning when it begins to hold, and when it is over. */
export function watchWarnings(
  options: NodeOptions,
  network: Network,
  { activity, clock, logger }: { readonly activity: Activity; readonly clock: Clock; readonly logger: Logger },
): NodeWarnings {
  let whyOutside: (() => string | undefined) | undefined
  const sources = new Set<{ readonly find: FindProblems }>()
  let credentials = { warnings: credentialWarnings(options, clock.nowMs()), atMs: clock.monotonicMs() }
  const find = (): readonly Warning[] => {
    if (credentials.warnings.length > 0 || clock.monotonicMs() - credentials.atMs >= CREDENTIALS_MS)
      credentials = { warnings: credentialWarnings(options, clock.nowMs()), atMs: clock.monotonicMs() }
    return [
      ...credentials.warnings,
      ...warningsOf({ address: network.doubt(), clock: network.clockProblem(), membership: whyOutside?.() }),
      ...[...sources].flatMap((source) => ask(source.find)),
    ]
  }
  let logged: readonly Warning[] = []
  let timer: Disposable | undefined
  let isDisposed = false
  const poll = (): void => {
    if (isDisposed) return
    const warnings = find()
    for (const warning of warnings) if (!logged.some((one) => isSame(one, warning))) logger.warn({ kind: warning.kind }, warning.message)
    for (const kind of new Set(logged.map((one) => one.kind)))
      if (!warnings.some((one) => one.kind === kind)) logger.info({ kind }, `the ${kind} is healthy again`)
    if (!isDeepStrictEqual(warnings, logged)) activity.stir()
    logged = warnings
    timer?.[Symbol.dispose]()
    timer = clock.after(POLL_MS, poll)
  }
  poll()
  return {
    list: () => logged,
    askOfMembership(given) {
      whyOutside = given
      poll()
    },
    add(given) {
      checkFunction('find', given)
      const source = { find: given }
      sources.add(source)
      poll()
      return disposable(() => void (sources.delete(source) && poll()))
    },
    [Symbol.dispose]() {
      isDisposed = true
      timer?.[Symbol.dispose]()
    },
  }
}

/** Makes a warning of each kind that has a message. */
export const warningsOf = (messages: Readonly<Record<string, string | undefined>>): readonly Warning[] =>
  Object.entries(messages).flatMap(([kind, message]) => (message === undefined ? [] : [{ kind, message }]))

/** A source that throws is a problem itself, since it may hide others. */
function ask(find: FindProblems): readonly Warning[] {
  try {
    const found = find()
    // An async function is a mistake, which is reported below. Its rejection must not end the process.
    Promise.resolve(found).catch(() => undefined)
    return [...new Set(found.map(({ kind }) => kind))].flatMap((kind) => {
      const all = found.filter((one) => one.kind === kind)
      const more = all.length - PER_KIND_MAX
      const summary = { kind, message: `there are ${more} more problems of the kind ${kind}`, ...(all[0]?.isShared && { isShared: true }) }
      return more > 0 ? [...all.slice(0, PER_KIND_MAX), summary] : all
    })
  } catch (error) {
    return [{ kind: 'check', message: `a check of its health has failed: ${messageOf(error)}` }]
  }
}

/** The message about a workload may have figures that change, and is logged only once. */
const isSame = (one: Warning, other: Warning): boolean =>
  one.kind === other.kind && (one.workload === undefined ? one.message === other.message : one.workload === other.workload)
