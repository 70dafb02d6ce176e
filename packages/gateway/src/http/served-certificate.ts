import { chainFault, disposable, every, untilAborted } from '@dwcp/base'
import type { DwcpNode, ReportedProblem } from '@dwcp/core'
import type { Clock, Logger } from '@dwcp/interface'

/** The certificate of a gateway with its chain, and its key, both as PEM. */
export interface GatewayCertificate {
  readonly cert: string
  readonly key: string
  /** Gives each renewed pair. New connections get it, and open ones go on. */
  rotations?(): AsyncIterable<{ readonly cert: string; readonly key: string }>
}

interface CertificateParts {
  readonly url: string
  readonly clock: Clock
  readonly logger: Logger
  readonly closing: AbortSignal
  readonly node: Partial<Pick<DwcpNode, 'reportProblems'>> | undefined
  /** Gives a pair to the server, and throws if it cannot be used. */
  readonly serve: (pair: GatewayCertificate) => void
}

const LOOK_MS = 10_000

/** Serves each renewal, and says when the certificate that is served nears its end: among a node's problems, or else in the log. */
export function tendCertificate(tls: GatewayCertificate, { clock, closing, logger, node, serve, url }: CertificateParts): Disposable {
  let served = tls
  let problems: readonly ReportedProblem[] = []
  const look = (): void => {
    const fault = chainFault(served.cert, clock.nowMs(), served !== tls)
    const message = `the certificate of ${url} ${fault} renew it`
    if (fault !== undefined && node?.reportProblems === undefined && problems[0]?.message !== message) logger.warn({}, message)
    problems = fault === undefined ? [] : [{ kind: 'certificate', message }]
  }
  const follow = async (pairs: AsyncIterable<GatewayCertificate>): Promise<void> => {
    for await (const pair of untilAborted(pairs, closing)) {
      try {
        serve(pair)
        served = pair
        look()
        logger.info({}, `${url} serves a new certificate`)
      } catch (error) {
        logger.warn({ error }, `${url} cannot use its new certificate, and keeps the former one`)
      }
    }
  }
  look()
  if (tls.rotations)
    follow(tls.rotations()).catch((error: unknown) => closing.aborted || logger.warn({ error }, `${url} gets no new certificates`))
  const parts = [every(clock, LOOK_MS, look), node?.reportProblems?.(() => problems)]
  return disposable(() => {
    for (const part of parts) part?.[Symbol.dispose]()
  })
}
