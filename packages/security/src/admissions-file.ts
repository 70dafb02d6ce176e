// The file `admissions`, to which new members are appended so that `trust` need not be rewritten for each. It can only add members whom
// `trust` does not mention, so a program that does not read it trusts fewer nodes, and never more. The format is in
// docs/internals/wire/trust.md.

import { join } from 'node:path'
import * as v from 'valibot'
import { keyIdOfText } from './keys.js'
import { corrupt, headOf, parseBody, type RecordKind, type RecordSource } from './record-file.js'
import { peekStatement, Text } from './statements.js'
import { type MemberEntry, TimeMs } from './trust-state.js'

/** A member that an authority has signed for. */
export type SignedMember = MemberEntry & { readonly statement: string }

/** The members of one append. They are in one line, so a crash leaves all of them or none. */
type Line = readonly Pick<SignedMember, 'admittedAtMs' | 'statement'>[]

export const ADMISSIONS: RecordKind<Line> = {
  name: 'admissions',
  schema: v.array(v.strictObject({ admittedAtMs: TimeMs, statement: Text })),
}

const NEWLINE = 0x0a

/** Makes the line that admits `members`. Undefined if the file cannot hold them. */
export function admissionLine(members: readonly SignedMember[]): Buffer | undefined {
  const line = members.map(({ admittedAtMs, statement }) => ({ admittedAtMs, statement }))
  if (!v.is(ADMISSIONS.schema, line)) return undefined
  const body = JSON.stringify(line)
  return Buffer.from(`${headOf(ADMISSIONS.name, Buffer.from(body))} ${body}\n`)
}

/**
 * Reads the lines of the file's `bytes` that begin at `start`.
 *
 * @returns their members with the id of the key that has signed for each, and where the last whole line ends. What follows is an append
 * that has not finished.
 * @throws `ERR_SECURITY_CORRUPT` if a whole line follows a damaged one, which no crash causes, or has something other than admissions.
 */
export function readAdmissions(
  { directory }: RecordSource,
  bytes: Buffer,
  start: number,
): { readonly admissions: readonly { readonly signer: string; readonly member: SignedMember }[]; readonly end: number } {
  const path = join(directory, ADMISSIONS.name)
  const lines: Line[] = []
  let end = start
  for (let at = start, next = bytes.indexOf(NEWLINE, at); next >= 0; at = next + 1, next = bytes.indexOf(NEWLINE, at)) {
    const line = bytes.subarray(at, next)
    const body = line.subarray(line.indexOf('['))
    if (line.toString('latin1', 0, line.length - body.length) !== `${headOf(ADMISSIONS.name, body)} `) continue
    if (at !== end) throw corrupt(path, `the line at byte ${end} was altered`, 'delete it, and the peers send those admissions again')
    lines.push(parseBody(path, ADMISSIONS, body))
    end = next + 1
  }
  const admissions = lines.flat().map(({ admittedAtMs, statement }) => {
    const { kid, payload } = peekStatement(statement)
    if (payload.kind !== 'admit') throw corrupt(path, 'it has a statement that is no admission')
    const { nodeId, publicKey, roles, domain } = payload
    return { signer: kid, member: { nodeId, keyId: keyIdOfText(publicKey), publicKey, roles, domain, admittedAtMs, statement } }
  })
  return { admissions, end }
}
