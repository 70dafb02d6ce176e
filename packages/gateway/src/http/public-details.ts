// Which details of an error a caller over HTTP gets. They name no file of the node, and nothing of another tenant.
import { detailsOf, isRecord } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'

/** These hold only names and codes. */
const NAMES = [
  ...'workload workloads uid machine node to from owner peer leader cluster kind status'.split(' '),
  ...'peerCode causeCode right operation argument scheme limit what migration'.split(' '),
]
/** These hold words, or sentences that may repeat another error. */
const TEXTS = ['reason', 'refused', 'thrown']
/** Whatever could be a path, or the name of a file with its ending. */
const LIKE_A_FILE = /[/\\]|\w\.[a-z]/i
const WITHHELD = 'see the message'
/** The errors about machines, which name their files for an operator. */
const OF_MACHINES = /^ERR_(MACHINE_|MIGRATION_|CORE_(SNAPSHOT|DISKS)$)/
/** A path may have spaces, so this reaches to the last word with a slash. */
const PATHS = /(?<![\w.:/-])\/(.*\/)?\S*/s

/** Numbers and flags always pass. Text passes only under a key that is known here, since any other may hold a path. */
export function publicDetails(error: unknown): Readonly<Record<string, unknown>> {
  const passed = Object.entries(detailsOf(error)).flatMap(([key, value]): [string, unknown][] => {
    if (typeof value === 'number' || typeof value === 'boolean' || NAMES.includes(key)) return [[key, value]]
    if (!TEXTS.includes(key)) return []
    const entries = isRecord(value) && Object.entries(value).map(([name, text]) => [name, withoutFile(text)])
    return [[key, entries ? Object.fromEntries(entries) : withoutFile(value)]]
  })
  return Object.fromEntries(passed)
}

const withoutFile = (value: unknown): unknown =>
  LIKE_A_FILE.test(typeof value === 'string' ? value : JSON.stringify(value)) ? WITHHELD : value

/** The error without the files of machines, without the workloads of others, and without `refused`, which tells how full each node is. */
export function errorForTenant(error: unknown, tenant: string): unknown {
  if (!isDwcpError(error)) return error
  const { code, message, name, retryable, stack } = error
  const isOwn = (one: unknown): boolean => typeof one === 'string' && one.startsWith(`${tenant}/`)
  // A foreign workload answers as a missing one, with the name that the caller has given.
  const isAsked = (one: unknown): boolean => message === `there is no workload ${String(one)}`
  const own = Object.entries(error.details).flatMap(([key, value]): [string, unknown][] => {
    if (key === 'workloads') return [[key, Array.isArray(value) ? value.filter(isOwn) : []]]
    return key === 'refused' || ((key === 'workload' || key === 'machine') && !isOwn(value) && !isAsked(value)) ? [] : [[key, value]]
  })
  const told = OF_MACHINES.test(code) ? message.replace(PATHS, '(a file of the node)') : message
  return Object.assign(new DwcpError(code, told, { retryable, details: Object.fromEntries(own) }), { name, stack })
}
