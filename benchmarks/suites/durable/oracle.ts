import type { WorkloadAnswer, WorkloadClient } from '@dwcp/core'
import { HashChainVerifier, hashChain, kv } from '@dwcp/core/samples'

/** Sends one request, and throws if its answer contradicts an earlier one. */
export type Probe = () => Promise<WorkloadAnswer>

type Client = Pick<WorkloadClient, 'request'>

const OPTIONS = { timeoutMs: 60_000 }
const bytesOf = (number: number): Uint8Array => Buffer.from(String(number))
const numberOf = (bytes: Uint8Array): number => Number(Buffer.from(bytes).toString())
const raise = (key: string, from: number): Uint8Array => kv.cas(key, from === 0 ? undefined : bytesOf(from), bytesOf(from + 1))

/** Raises a number of its own by compare-and-swap. That fails if an answered request was lost, or if a request is carried out twice. */
export function ownCounter(client: Client, workload: string, key: string): Probe {
  let told = 0
  return async () => {
    const answer = await client.request(workload, raise(key, told), OPTIONS)
    const { status, value } = kv.decode(answer.payload)
    if (status !== 'done')
      throw new Error(
        `a request was ${numberOf(value) > told ? 'repeated' : 'lost'}: ${key} was ${told}, and ${answer.node} has ${numberOf(value)}`,
      )
    told++
    return answer
  }
}

/** Lets clients race to raise one number. If two nodes answer, a number is won twice, or a client is told one that is out of date. */
export function sharedCounter(clients: readonly Client[], workload: string): Probe[] {
  const winners = new Map<number, string>()
  let highest = 0
  return clients.map((client) => async () => {
    const from = highest
    const answer = await client.request(workload, raise('shared', from), OPTIONS)
    const { status, value } = kv.decode(answer.payload)
    const now = status === 'done' ? from + 1 : numberOf(value)
    if (now <= from) throw new Error(`the shared number was ${from}, and ${answer.node} has ${now}`)
    if (status === 'done' && winners.has(now)) throw new Error(`${now} was given twice, by ${winners.get(now)} and by ${answer.node}`)
    if (status === 'done') winners.set(now, answer.node)
    highest = Math.max(highest, now)
    return answer
  })
}

/** Follows a `hash-chain`, which must never go back or differ from the chain that is computed here. */
export function chainFollower(client: Client, workload: string): Probe {
  const verifier = new HashChainVerifier()
  return async () => {
    const answer = await client.request(workload, hashChain.status(), OPTIONS)
    if (!verifier.verify(hashChain.decode(answer.payload))) throw new Error(`the chain on ${answer.node} is wrong`)
    return answer
  }
}

/** Reads lines of `workload@epoch node`, and throws if two nodes ran a workload under one epoch. */
export function checkEpochs(lines: string): void {
  const owners = new Map<string, string>()
  for (const [epoch = '', node = ''] of lines.split('\n').map((line) => line.split(' '))) {
    if ((owners.get(epoch) ?? node) !== node) throw new Error(`${epoch} ran on ${owners.get(epoch)} and on ${node}`)
    owners.set(epoch, node)
  }
}
