import { credentialWarnings } from '@dwcp/base'
import type { Clock, Logger } from '@dwcp/interface'
import type { Network } from '../links/network.js'
import type { NodeOptions } from './node-options.js'

/** Something about a node that its operator should mend. */
interface NodeWarning {
  /** `certificate` and `authority` are about their dates, `address` about the one that the node announces, and `membership` about its group. */
  readonly kind: 'certificate' | 'authority' | 'address' | 'membership'
  /** A sentence for people, with the remedy. */
  readonly message: string
}

export interface NodeWarnings extends Disposable {
  list(): readonly NodeWarning[]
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
  const find = (): readonly NodeWarning[] => [
    ...credentialWarnings(options, clock.nowMs()),
    ...warningOf('address', network.doubt()),
    ...warningOf('membership', whyOutside?.()),
  ]
  let logged: readonly NodeWarning[] = []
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

function warningOf(kind: NodeWarning['kind'], message: string | undefined): readonly NodeWarning[] {
  return message === undefined ? [] : [{ kind, message }]
}
