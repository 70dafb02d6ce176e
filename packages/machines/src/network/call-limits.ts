// The operator of a node writes its files of definitions, so their "allow" holds as it is. A definition that travels with its machine comes
// from whoever deploys, so it gets only what the operator has allowed too.
import * as v from 'valibot'
import { type AllowedHost, allowsNothing, isIn, parseAllowed } from './addresses.js'

/** The entries must fit into the name of a definition. */
const MAX_ENTRIES = 32
const FORMS = 'a host and a TCP port, such as "example.com:443", "*.example.com:443" or "10.1.2.3:*"'

const Entry = v.pipe(
  v.string(`must each be ${FORMS}`),
  v.check(
    (text) => parseAllowed(text) !== undefined,
    ({ input }) => `must each be ${FORMS}, and ${JSON.stringify(input.slice(0, 60))} is none`,
  ),
  v.check(
    (text) => !allowsNothing(parseAllowed(text) ?? {}),
    ({ input }) => `has ${input}, a loopback, link-local or multicast address, which no guest may reach`,
  ),
)

/** The "allow" of a definition that travels. */
export const Allow: v.GenericSchema<string[] | undefined, string[]> = v.optional(
  v.pipe(v.array(Entry, 'must be a list'), v.maxLength(MAX_ENTRIES, `may have ${MAX_ENTRIES} entries at most`)),
  [],
)

interface Caller {
  readonly name: string
  readonly allow?: readonly string[]
}

/** The entries of a definition's "allow" that are not wholly within one entry of a node's limit. */
export function refusedCalls({ allow = [], name }: Caller, limit: readonly string[]): readonly string[] {
  // The name of a file has no colon.
  if (!name.includes(':')) return []
  const rules = limit.flatMap((text) => parseAllowed(text) ?? [])
  return allow.filter((text) => {
    const wanted = parseAllowed(text)
    return wanted === undefined || !rules.some((rule) => covers(rule, wanted))
  })
}

function covers({ name, port, range }: AllowedHost, wanted: AllowedHost): boolean {
  if ((port ?? wanted.port) !== wanted.port) return false
  if (name === '*') return true
  if (name !== undefined) return wanted.name === name || (name.startsWith('*') && wanted.name?.endsWith(name.slice(1)) === true)
  return range !== undefined && wanted.range !== undefined && isIn(range, wanted.range.first) && wanted.range.count <= range.count
}
