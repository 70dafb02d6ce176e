import { generateKeyPairSync } from 'node:crypto'
import { createMemoryNetwork } from '@dwcp/compliance'
import type { LogPartition } from '@dwcp/interface'
import { type GroupOptions, operatorSigner } from '../../src/index.ts'
import { read, text } from './journal.ts'
import { TestGroup, type TestMember } from './test-group.ts'

export const FOUR: readonly string[] = ['a', 'b', 'c', 'd']
export const newKeys = (): { publicKey: string; privateKey: string } =>
  generateKeyPairSync('ed25519', {
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
export const operator: ReturnType<typeof newKeys> = newKeys()
export const sign: (order: Uint8Array) => Uint8Array = operatorSigner(operator.privateKey)
export const OPTIONS: Partial<GroupOptions> = { electionTimeoutMs: 300, operators: [operator.publicKey] }

export const put = ({ log }: TestMember, line: string): ReturnType<LogPartition['propose']> =>
  log.propose(text(line), { id: line, version: 1 })
export const linesOf = async ({ log }: TestMember): Promise<string> => read((await log.read(text(''))).result)

export async function groupOf(
  names: readonly string[] = FOUR,
  options: ConstructorParameters<typeof TestGroup>[1] = {},
  untrusted: readonly string[] = [],
): Promise<TestGroup> {
  const network = createMemoryNetwork({ domainOf: (node) => (untrusted.includes(node) ? 'untrusted' : 'trusted') })
  const group = new TestGroup(names, { ...OPTIONS, protocol: 'pbft', ...options }, network)
  for (const name of names) await group.join(name)
  return group
}
