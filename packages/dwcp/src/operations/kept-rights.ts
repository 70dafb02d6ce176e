// What stays as it is when the store is replaced by a backup, so that no right comes back and no workload runs in two clusters.
import type { Kv, Selection } from '@dwcp/acp'
import { SECRETS_PREFIX } from '../programs/settings/secret-shelf.js'
import { HOLD_PREFIX } from '../workloads/handed-over.js'

const CONTROL = 'dwcp/control/'
const LIVE = `${CONTROL}live/`
const TENANTS = `${LIVE}specs/tenant/`
const DELETED_TENANTS = `${LIVE}deleted-tenants/`
const HAND_OVERS = `${LIVE}handovers/`
/** The prefixes under which a tenant has keys, each followed by its name and a slash. */
const OF_TENANT = ['', `${LIVE}specs/workload/`, `${LIVE}stored/`, `${LIVE}uploads/`, `${CONTROL}programs/`]

/** The tokens and the peers that stay are those which both the backup and the store have. */
export const ADMISSIONS: readonly Selection[] = [{ prefix: 'dwcp/tokens/' }, { prefix: `${LIVE}specs/peer/` }]

/** The keys of the hand-overs that the store knows of. */
export async function handOverKeys(kv: Kv, signal: AbortSignal): Promise<readonly Selection[]> {
  return (await namesUnder(kv, HAND_OVERS, signal)).flatMap((name) => [HAND_OVERS + name, HOLD_PREFIX + name])
}

/** The keys of the secrets, the revocations of peers, the bounds of each tenant, and all that a deleted tenant has had. */
export async function rightsKeys(kv: Kv, signal: AbortSignal): Promise<readonly Selection[]> {
  const tenants = await namesUnder(kv, TENANTS, signal)
  const marked = await namesUnder(kv, DELETED_TENANTS, signal)
  const deleted = marked.filter((name) => !tenants.includes(name))
  const prefixes = [SECRETS_PREFIX, `${LIVE}borders/`]
  return [
    ...[...prefixes, ...deleted.flatMap((name) => OF_TENANT.map((prefix) => `${prefix}${name}/`))].map((prefix) => ({ prefix })),
    ...[...tenants, ...deleted].map((name) => TENANTS + name),
    ...marked.map((name) => DELETED_TENANTS + name),
  ]
}

async function namesUnder(kv: Kv, prefix: string, signal: AbortSignal): Promise<readonly string[]> {
  const keys: string[] = []
  for (let isMore = true; isMore;) {
    // The prefix ends with a slash, which a zero follows.
    const page = await kv.range({ from: `${keys.at(-1) ?? prefix}\0`, to: `${prefix.slice(0, -1)}0` }, { signal, keysOnly: true })
    keys.push(...page.entries.map(({ key }) => key))
    isMore = page.isMore
  }
  return keys.map((key) => key.slice(prefix.length))
}
