import { createHash } from 'node:crypto'

export const ACCOUNTS = 400_000
const PLANS = ['free', 'free', 'free', 'personal', 'team', 'business']

/** The object that the application host keeps for an account. Its client makes the same one, to check each answer. */
export function accountOf(id: number, visits: number): { visits: number; readonly [field: string]: unknown } {
  const digest = createHash('sha1').update(`account ${id}`).digest()
  const name = `user-${digest.readUInt32LE(0).toString(36)}`
  return {
    id,
    name,
    email: `${name}@shop${digest.readUInt8(4)}.example`,
    session: digest.toString('hex', 4),
    createdMs: 1.6e12 + digest.readUInt32LE(5) * 16,
    plan: PLANS[digest.readUInt8(9) % PLANS.length],
    cart: [digest.readUInt16LE(10), digest.readUInt16LE(12), digest.readUInt16LE(14)],
    visits,
  }
}
