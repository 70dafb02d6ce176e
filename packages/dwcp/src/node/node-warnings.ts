import { credentialWarnings } from '@dwcp/base'
import type { Clock, Logger } from '@dwcp/interface'
import type { Warning } from '../fleet/fleet-messages.js'
import type { Network } from '../links/network.js'
import type { NodeOptions } from './node-options.js'

export interface NodeWarnings extends Disposable {
  list(): readonly Warning[]
  /** Takes the function that says why this node is not in its group, and looks at once. */
  askOfMembership(whyOutside: () => string | undefined): void
}

const LOOK_MS = 10_000
/** The end of a warning is noticed sooner. */
const LOOK_AGAIN_MS = 1000

/** Logs each warning when it begins to hold, and when it is over. */
export function watchWarnings(
  options: NodeOptions,
  network: Network,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
): NodeWarnings {
  let whyOutside: (() => string | undefined) | undefined
  const find = (): readonly Warning[] => [
    ...credentialWarnings(options, clock.nowMs()),
    ...warningsOf({ address: network.doubt(), membership: whyOutside?.() }),
  ]
  let logged: readonly Warning[] = []
  let timer: Disposable | undefined
  const look = (): void => {
    const warnings = find()
    for (const { kind, message } of warnings) if (!logged.some((one) => one.message === message)) logger.warn({ kind }, message)
    for (const { kind } of logged) if (!warnings.some((one) => one.kind === kind)) logger.info({ kind }, `the ${kind} is in order again`)
    logged = warnings
    timer?.[Symbol.dispose]()
    timer = clock.after(warnings.length > 0 ? LOOK_AGAIN_MS : LOOK_MS, look)
  }
  look()
  return {
    list: () => logged,
    askOfMembership(ask) {
      whyOutside = ask
      look()
    },
    [Symbol.dispose]: () => timer?.[Symbol.dispose](),
  }
}

/** Makes a warning of each kind that has a message. */
export const warningsOf = (messages: Readonly<Record<string, string | undefined>>): readonly Warning[] =>
  Object.entries(messages).flatMap(([kind, message]) => (message === undefined ? [] : [{ kind, message }]))
