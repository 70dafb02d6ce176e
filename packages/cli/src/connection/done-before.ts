// A command that removes something refuses a name that it does not find. The audit log tells its own repetition from a mistyped name.
import { isRecord } from '@dwcp/base'
import { isDwcpError } from '@dwcp/interface'
import { hasFields } from './call.js'

/** How many records about the name are searched. */
const RECORDS_MAX = 1000

/** A removal, as the audit log records it. */
interface Removal {
  /** The code with which the node refuses a name that it does not find. */
  readonly unknownCode: string
  readonly what: string
  readonly subject: string
  /** Those that are undefined may have any value. */
  readonly details?: Readonly<Record<string, string | undefined>>
}

/** Throws the error again, unless it says that the name is unknown, and the log has that removal. */
export async function requireDoneBefore(
  error: unknown,
  { details = {}, subject, unknownCode, what }: Removal,
  call: (operation: string, args: { readonly subject: string; readonly limit: number }) => Promise<unknown>,
): Promise<void> {
  const isIt = (record: Readonly<Record<string, unknown>>): boolean => {
    const noted = isRecord(record['details']) ? record['details'] : {}
    const isSame = Object.entries(details).every(([name, value]) => value === undefined || noted[name] === value)
    return isSame && record['what'] === what && record['subject'] === subject && record['error'] === undefined
  }
  // A node without a control plane has no log.
  const log = isDwcpError(error, unknownCode) ? await call('audit.list', { subject, limit: RECORDS_MAX }).catch(() => undefined) : undefined
  if (!hasFields<{ readonly records: readonly unknown[] }>(log, 'records') || !log.records.filter(isRecord).some(isIt)) throw error
}
