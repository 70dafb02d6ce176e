import { stat } from 'node:fs/promises'
import { isIP } from 'node:net'
import { credentialWarnings, disposable, errorRecord, withoutUndefined, writeAddress } from '@dwcp/base'
import type { ServedTree, Session } from '@dwcp/core/transfer'
import type { Security } from '../../connection/security-flags.js'
import { usageError } from '../../errors.js'
import { unusableCredentials } from '../../files/credential-files.js'
import { invitationRecord, invitationText, openInvitation } from '../../files/open-invitation.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { createServeLog, type LogLevel, type ServeLog } from '../../terminal/node-log.js'
import { type Output, outputFor } from '../../terminal/output.js'
import { requireUtf8 } from '../../terminal/typed-bytes.js'
import { RENEWAL_STEPS } from '../security/identity-command.js'
import { failureText, openMembership, reportText } from './copy.js'
import { readIdentity, type StoreFlags, type TransferFlags } from './transfer-flags.js'
import { type ServeV1Flags, serveV1 } from './v1.js'

/**
 * A client that has lost its connection opens a new session and compares what is there already. So the server ends a session as soon as
 * its connection is lost.
 */
const LIMITS = { reconnectMs: 0 } as const
const LOOK_AT_DATES_MS = 60_000

export interface ServeFlags extends TransferFlags, StoreFlags, ServeV1Flags {
  readonly invite?: boolean
  readonly logLevel?: LogLevel
  readonly port: number
  readonly address?: readonly string[]
  readonly maxEntries?: number
}

export async function serveDirectory(flags: ServeFlags): Promise<void> {
  const { address: addresses, dir, host, port, links, maxEntries, maxSize, rate, readOnly: isReadOnly = false } = flags
  const wrong = addresses?.find((address) => isIP(address) === 0)
  if (wrong !== undefined) throw usageError(`--address ${wrong}: write an IP address`)
  using signal = listenForInterruption()
  const identity = await readIdentity(flags)
  const output = outputFor(flags.json)
  const log = createServeLog(output, flags.logLevel ?? 'info')
  const { listen, openTreeDirectory } = await import('@dwcp/core/transfer')
  const limits = withoutUndefined({ entries: maxEntries, bytes: maxSize })
  const status = await stat(requireUtf8(dir)).catch(() => undefined)
  if (status?.isDirectory() !== true) throw usageError(`--dir ${dir}: there is no such directory: make it, or name another`)
  await using trees = await openTreeDirectory(dir, { isReadOnly, allowsLinksOut: links === 'all', limits })
  await using membership = await openMembership(flags.identity, {
    onOverdue: (notAfterMs) => {
      const until = new Date(notAfterMs).toISOString()
      log.warn.line(`${output.palette.yellow(`the certificate ends at ${until}`)}, and no caller could renew it: ${RENEWAL_STEPS}`)
      log.warn.record({ event: 'certificate-overdue', notAfterMs })
    },
  })
  const invitation = flags.invite === true ? await openInvitation(flags.identity, log.info) : undefined
  await using server = await listen({
    ...identity,
    host,
    port,
    limits: LIMITS,
    ...withoutUndefined({ rateBytesPerSecond: rate, addresses, enroll: membership?.enroll(invitation?.enroll) }),
  })
  signal.addEventListener('abort', () => void server.close(), { once: true })
  if (signal.aborted) return
  output.line(
    `${output.palette.bold(dir)} is served on ${output.palette.cyan(writeAddress(server.address))}${isReadOnly ? ', read only' : ''}`,
  )
  if (invitation) output.line(invitationText(invitation))
  const facts = { id: identity.nodeId, address: server.address, directory: dir, readOnly: isReadOnly, pid: process.pid }
  output.record({ event: 'listening', ...facts, ...invitationRecord(invitation) })
  using _dates = warnOfDates(identity, flags.identity, log.warn)
  await using v1 = flags.v1 === undefined ? undefined : await serveV1(flags, output, log)
  signal.addEventListener('abort', () => void v1?.close(), { once: true })
  for await (const session of server) {
    membership?.join(session)
    void trees.serve(session, (tree) => void tell(log, session, tree))
  }
  output.record({ event: 'closing' })
}

/** Prints each warning once. The certificate of an identity is left to its renewal, which reports it when it is overdue. */
function warnOfDates(security: Security, membership: string | undefined, output: Output): Disposable {
  const said = new Set<string>()
  const look = (): void => {
    for (const { kind, message } of [...credentialWarnings({ ...security, membership }, Date.now()), ...unusableCredentials()]) {
      if (said.has(message) || (kind === 'certificate' && membership !== undefined)) continue
      said.add(message)
      output.tell(output.palette.yellow(message), { event: 'warning', kind, message })
    }
  }
  look()
  const timer = setInterval(look, LOOK_AT_DATES_MS)
  return disposable(() => clearInterval(timer))
}

async function tell({ error: broken, info, warn }: ServeLog, session: Session, { direction, path, report }: ServedTree): Promise<void> {
  const peer = session.peer.nodeId
  const title = `${direction === 'in' ? 'from' : 'to'} ${peer}: ${path === '' ? '/' : path}`
  const startedMs = performance.now()
  info.record({ event: 'begins', peer, direction, path })
  try {
    const done = await report
    const totalMs = performance.now() - startedMs
    for (const failure of done.failures) warn.line(`${title}: ${warn.palette.red('failed')}  ${failureText(failure)}`)
    const output = done.failures.length > 0 ? warn : info
    output.tell(`${title}: ${reportText(done, totalMs)}`, { event: 'done', peer, direction, path, totalMs, ...done })
  } catch (error) {
    const record = errorRecord(error)
    broken.line(`${title}: ${broken.palette.red('broke off')}, ${record.code}: ${record.message}`)
    broken.record({ event: 'broke-off', peer, direction, path, error: record })
  }
}
