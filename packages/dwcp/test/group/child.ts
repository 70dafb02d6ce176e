import { joinGroup, openKv, openWal, operatorSigner } from '@dwcp/acp'
import { type AmstTransport, createTransport } from '@dwcp/amst'
import type { KeyValueInput, KeyValueOutput } from '@dwcp/sim'
import { answerParent } from '@dwcp/sim/process'
import type { Place, Question } from './fleet.ts'

/** One member of a group. It does with its store what the parent process asks. */
const place: Place = JSON.parse(process.argv[2] ?? '')
process.once('disconnect', () => process.exit())
const { id, addresses, directory, first, electionTimeoutMs, pbft, tls } = place

const transport: AmstTransport = await createTransport({
  self: id,
  ...(tls ? { tls } : { plaintext: true }),
  domainOf: () => 'trusted',
  listen: { ...addresses[id] },
  directory: { lookup: (node) => [addresses[node] ?? []].flat(), async *changes() {} },
})
const storage = await openWal(directory, { segmentBytes: 65_536 })
const heartbeatMs = electionTimeoutMs / 10
// Snapshots are frequent here, so that members that were away get one.
const protocol = pbft ? ({ protocol: 'pbft', operators: [pbft.publicKey] } as const) : {}
const group = await joinGroup({ members: first, transport, storage, electionTimeoutMs, heartbeatMs, snapshotEntries: 200, ...protocol })
const kv = await openKv(group)

const encoder = new TextEncoder()
const decoder = new TextDecoder()

async function apply(input: KeyValueInput): Promise<KeyValueOutput> {
  const { kind, key } = input
  if (kind === 'get') {
    const entry = await kv.get(key)
    return entry && decoder.decode(entry.value)
  }
  if (kind === 'put') {
    await kv.put(key, String(input.value))
    return undefined
  }
  const { expected } = input
  const condition =
    expected === undefined
      ? ({ key, field: 'version', is: '=', to: 0 } as const)
      : ({ key, field: 'value', is: '=', to: encoder.encode(String(expected)) } as const)
  const { succeeded } = await kv.txn([{ put: key, value: String(input.value) }], { if: [condition] })
  return succeeded
}

async function answer(question: Question): Promise<unknown> {
  if (question.kind === 'status') return group.status()
  if (question.kind === 'reconfigure') return group.reconfigure(question.changes)
  if (question.kind === 'switch')
    return group.reconfigure(
      { protocol: question.protocol },
      { sign: pbft && operatorSigner(pbft.privateKey), signal: AbortSignal.timeout(5000) },
    )
  if (question.kind === 'succeed')
    return group.startNextEpoch(question.members, { reason: 'the test wants it', signal: AbortSignal.timeout(3000) })
  if (question.kind === 'everything') {
    const { entries, revision } = await kv.range({ prefix: '' })
    return { revision, entries: entries.map(({ key, value, version }) => [key, decoder.decode(value), version]) }
  }
  return apply(question)
}

answerParent({ answer })
