// Members that lie, against the real driver with real signatures.
import { ByteWriter } from '@dwcp/base'
import { eventually } from '@dwcp/compliance'
import { silentLogger } from '@dwcp/interface'
import { shareOf } from '@dwcp/sim'
import { describe, expect, test } from 'vitest'
import { settingsOf } from '../../src/group/epochs/group-options.ts'
import { MessageBatcher } from '../../src/group/messages/message-batcher.ts'
import { cryptography, operatorKeyOf } from '../../src/group/pbft/cryptography.ts'
import { MemberRecord } from '../../src/group/pbft/member-record.ts'
import { configurationIn } from '../../src/group/pbft/pbft-log.ts'
import { encodeProposal, type Proposal } from '../../src/group/state/proposal.ts'
import { checkEvidence, createMemoryWal, type GroupOptions, operatorSigner, type Wal } from '../../src/internal.ts'
import type { Item } from '../../src/pbft/data/message.ts'
import { orderBytes, Signatures } from '../../src/pbft/signatures.ts'
import { encodeItems, encodePbftMessage } from '../../src/wire/pbft-codec.ts'
import { Journal, read, text } from './journal.ts'
import { FOUR, groupOf, linesOf, newKeys, OPTIONS, operator, put, sign } from './pbft-group.ts'
import { TestGroup } from './test-group.ts'

const HONEST = ['a', 'b', 'c']
const { clusterBytes } = settingsOf({} as GroupOptions)

const command = (line: string, fields: Partial<Proposal> = {}): Item => ({
  kind: 'command',
  proposal: encodeProposal({ partition: 'journal', id: line, version: 1, sinceIndex: 0, command: text(line), ...fields }),
})

/** Stops the driver of "d", and lets the test sign requests with its key. `submit` resolves once "a" has executed the items. */
async function takeOverD(group: TestGroup) {
  const { disk, group: member, transport } = group.member('d')
  await put(group.member('d'), 'first')
  await member.close()
  const wal = createMemoryWal(disk)
  const name = { cluster: 'dwcp', group: 'main', epoch: 1 }
  const configuration = configurationIn(await wal.log(name).recover())
  if (!configuration) throw new Error('"d" has no epoch of PBFT')
  const signatures = new Signatures(name, configuration, cryptography)
  const key = await (await MemberRecord.open(wal, 'dwcp', 'main')).key()
  const submit = async (...items: readonly Item[]): Promise<void> => {
    const body = encodeItems([...items, command('done')])
    const statement = signatures.sign('d', key, { kind: 'request', view: 100, sequence: 1, digest: cryptography.hash(body) })
    const bytes = encodePbftMessage(signatures, { kind: 'request', request: { statement, body } })
    for (const to of HONEST) MessageBatcher.of(transport).send(to, 'main#1 pbft', bytes)
    await eventually(() => expect(group.member('a').journal.lines).toContain('done'))
  }
  return { key, signatures, submit, transport }
}

function throwAtPoison(journal: Journal): void {
  const apply = journal.apply.bind(journal)
  journal.apply = (entry) => {
    if (read(entry.command) === 'poison') throw new Error('the machine cannot read it')
    return apply(entry)
  }
}

describe('the commands of a liar', () => {
  test("do not take another member's id, and stop no member", async () => {
    const group = await groupOf()
    for (const name of FOUR) throwAtPoison(group.member(name).journal)
    const { submit } = await takeOverD(group)
    await submit(
      command('stolen', { id: 'mine' }),
      { kind: 'offer', machine: 'unknown', version: 1 },
      command('nowhere', { partition: 'unknown' }),
      command('agreement', { partition: '', id: 'journal', version: 9 }),
      command('too new', { version: 2 }),
      command('poison'),
      { kind: 'command', proposal: Uint8Array.of(255) },
      command('long', { id: 'x'.repeat(65_535) }),
    )
    expect(read((await put(group.member('b'), 'mine')).result)).toBe('5')
    // The next epoch begins with a snapshot, which must hold the longest id.
    await group.member('a').group.reconfigure({ protocol: 'raft', remove: ['d'] }, { sign })
    for (const name of HONEST) expect(await linesOf(group.member(name))).toBe('first stolen long done mine')
  })

  test('stay untrusted in a cluster that is recovered from one member, and reach no other member', async () => {
    const group = await groupOf()
    for (const name of FOUR) throwAtPoison(group.member(name).journal)
    await (await takeOverD(group)).submit(command('stolen', { id: 'first' }), command('poison'))
    for (const name of FOUR) await group.leave(name)
    const options = { cluster: 'next', recoverFromCluster: 'dwcp', members: ['a'] }
    // The first start only copies the log. The second one reads it from the disk.
    await group.join('a', undefined, options)
    await group.leave('a')
    const alone = await group.join('a', undefined, options)
    throwAtPoison(alone.journal)
    await put(alone, 'more')
    const added = await group.join('b', new Map(), { cluster: 'next', members: [], protocol: 'raft' })
    throwAtPoison(added.journal)
    await alone.group.reconfigure({ add: ['b'] })
    expect([await linesOf(added), added.group.status().epoch]).toEqual(['first stolen done more', 2])
  })
})

describe('one member cannot lead the others to Raft', () => {
  const call = (epoch: number): Uint8Array => new ByteWriter().raw(clusterBytes).u32(epoch).finish()
  const watched = (wal: Wal, opened: number[]): Wal => ({
    ...wal,
    log(id) {
      opened.push(id.epoch)
      return wal.log(id)
    },
  })

  test('by an invitation, a call or an order', async () => {
    const opened: number[] = []
    const group = new TestGroup(FOUR, { ...OPTIONS, protocol: 'pbft' })
    for (const name of FOUR) await group.join(name, undefined, name === 'a' ? { storage: watched(createMemoryWal(), opened) } : {})
    const { key, signatures, submit, transport } = await takeOverD(group)
    const invitation = new ByteWriter().raw(clusterBytes).u8(2).u32(2).flag(false).finish()
    for (const to of [...HONEST, ...HONEST]) {
      transport.send(to, 'acp.main.members', invitation)
      transport.send(to, 'acp.main.epoch', call(2))
    }
    const next = { members: FOUR, pbft: undefined }
    const order = (signature: Uint8Array): Item => ({ kind: 'order', next, reason: 'a lie', signature })
    const ofOtherEpoch = sign(orderBytes('0'.repeat(64), next))
    await submit(order(new Uint8Array(0)), order(key.sign(orderBytes(signatures.epochId, next))), order(ofOtherEpoch))
    expect(await put(group.member('a'), 'second')).toMatchObject({ epoch: 1 })
    expect(opened).not.toContain(2)
    // The same invitation counts once a second member sends it.
    group.member('c').transport.send('a', 'acp.main.members', invitation)
    await eventually(() => expect(opened).toContain(2))
  })

  test('by a call that waits behind the switch', async () => {
    const opened: number[] = []
    const group = new TestGroup(FOUR, OPTIONS)
    for (const name of FOUR) await group.join(name, undefined, name === 'b' ? { storage: watched(createMemoryWal(), opened) } : {})
    const a = group.member('a')
    const b = group.member('b')
    const d = group.member('d')
    await put(b, 'first')
    const { appliedIndex } = b.group.status()
    // "b" waits one timeout for a leader of this epoch, and for so long its own seal waits too.
    d.transport.send('b', 'acp.main.epoch', call(50))
    const switched = a.group.reconfigure({ protocol: 'pbft' })
    await eventually(() => expect(b.group.status().appliedIndex).toBeGreaterThan(appliedIndex))
    d.transport.send('b', 'acp.main.epoch', call(60))
    await switched
    expect(await put(b, 'second')).toMatchObject({ epoch: 2 })
    expect([opened.includes(50), opened.includes(60)]).toEqual([true, false])
  })

  test('by naming itself as an operator in the seal', async () => {
    const group = await groupOf(FOUR, { protocol: 'raft' })
    const { group: liar, transport } = await group.leader()
    const own = newKeys()
    const send = transport.send.bind(transport)
    transport.send = (to, channel, bytes, options) => {
      const changed = Buffer.from(bytes).toString('latin1').replace(operatorKeyOf(operator.publicKey), operatorKeyOf(own.publicKey))
      return send(to, channel, Buffer.from(changed, 'latin1'), options)
    }
    void liar.reconfigure({ protocol: 'pbft' }).catch(() => undefined)
    const honest = group.member(FOUR.find((name) => name !== liar.id) ?? '')
    await eventually(() => expect(honest.group.status().primary).toBeDefined())
    const ordered = honest.group.reconfigure({ protocol: 'raft' }, { sign: operatorSigner(own.privateKey) })
    await expect(ordered).rejects.toMatchObject({ code: 'ERR_ACP_ORDER_NEEDED' })
    // The leader has begun with another configuration than the quorum, and joins theirs.
    expect(await put(group.member(liar.id), 'first')).toMatchObject({ epoch: 2 })
  })
})

const LIES = [
  { lie: 'a wrong list', frame: 1, warning: 'the list of pieces' },
  { lie: 'a wrong piece', frame: 5, warning: 'piece 1 is not' },
  { lie: 'silence', frame: undefined, warning: 'does not answer' },
]

test.each(shareOf('lies in state transfer', LIES, 1))(
  'a member that fetches the state and gets $lie goes on with another source',
  async ({ frame, warning }) => {
    const group = await groupOf(FOUR, { protocol: 'raft', electionTimeoutMs: 150 })
    const lines = ['x', 'y', 'z'].map((letter) => letter.repeat(300_000))
    for (const line of lines) await group.member('a').log.propose(text(line), { id: line[0] ?? '', version: 1 })
    // Whoever is asked first is the liar.
    let liar: string | undefined
    for (const name of FOUR) {
      const { transport } = group.member(name)
      const sendObject = transport.sendObject.bind(transport)
      transport.sendObject = async (to, channel, object, options) => {
        liar ??= name
        if (liar !== name) return sendObject(to, channel, object, options)
        if (frame === undefined) throw new Error('it stays silent')
        async function* stream(): AsyncGenerator<Uint8Array> {
          let at = 0
          for await (const part of (object as { stream: AsyncIterable<Uint8Array> }).stream)
            yield at++ === frame ? part.map((byte) => ~byte) : part
        }
        return sendObject(to, channel, { stream: stream() }, options)
      }
    }
    const warnings: string[] = []
    const logger = { ...silentLogger, warn: (fields: object) => void warnings.push(JSON.stringify(fields)) }
    const added = await group.join('e', undefined, { logger })
    await (await group.leader()).group.reconfigure({ add: ['e'], protocol: 'pbft' })
    expect((await linesOf(added)) === lines.join(' ')).toBe(true)
    expect(warnings.join()).toContain(warning)
  },
)

test('a key that is too long is not admitted', async () => {
  const group = await groupOf()
  const { signatures, transport } = await takeOverD(group)
  const position = { view: 0, isActive: true, suspects: false, isBegun: true, executed: 0, stable: 0, snapshot: undefined }
  const keyOfD = (): string | undefined => {
    const log = [...group.member('a').disk.values()].find(({ id }) => id.epoch === 2)
    return log && configurationIn({ ...log, isBallotKnown: true, unknownFrom: undefined })?.keys[3]
  }
  const claim = (key: string): void => {
    const status = { ...position, key, liars: [], timeMs: 0, sentMs: 0, echoMs: 0 }
    for (const to of HONEST) MessageBatcher.of(transport).send(to, 'main#1 pbft', encodePbftMessage(signatures, { kind: 'status', status }))
  }
  claim('x'.repeat(257))
  await new Promise((resolve) => setTimeout(resolve, 100))
  await eventually(() => expect(keyOfD() ?? claim('x'.repeat(256))).toHaveLength(256))
})

test('two copies of a directory leave evidence that anybody can check, across restarts and epochs', async () => {
  const group = await groupOf()
  await put(group.member('d'), 'first')
  await eventually(() => expect(group.member('a').journal.lines).toContain('first'))
  // Without a quorum, the requests of both copies wait side by side.
  for (const name of ['b', 'c', 'd']) await group.leave(name)
  const { disk } = group.member('d')
  const copy = new Map([...disk].map(([name, log]) => [name, { ...log, entries: [...log.entries] }]))
  const { transport } = await group.join('d', copy)
  const send = transport.send.bind(transport)
  let requests = 0
  transport.send = (to, channel, bytes, options) => {
    if (to === 'a' && Buffer.from(bytes).includes('journal')) requests++
    return send(to, channel, bytes, options)
  }
  // A message that is still on its way is lost when its sender leaves. When it is repeated, it has arrived.
  await eventually(() => expect(requests).toBeGreaterThan(1))
  await group.leave('d')
  ;(await group.join('d', disk)).group.mount('other', new Journal())
  await eventually(() => expect(group.member('a').group.status().evidence).toMatchObject([{ member: 'd', kind: 'request', epoch: 1 }]))
  const { evidence = [] } = group.member('a').group.status()
  for (const name of ['b', 'c']) await group.join(name)
  await eventually(() => expect(group.member('c').group.status().evidence).toEqual(evidence))
  await group.member('c').group.reconfigure({ protocol: 'raft' }, { sign })
  await eventually(() => expect([...group.member('c').disk.values()].some(({ id }) => id.group === 'main' && id.epoch === 1)).toBe(false))
  await group.leave('c')
  expect((await group.join('c')).group.status()).toMatchObject({ epoch: 2, evidence })

  const proof = Buffer.from(evidence[0]?.proof ?? '', 'base64')
  expect([checkEvidence(proof.toString('base64'))]).toEqual(evidence)
  for (let at = 0; at < proof.length; at += 1) {
    const changed = Buffer.from(proof.map((byte, place) => (place === at ? byte ^ 1 : byte))).toString('base64')
    expect(() => checkEvidence(changed), `byte ${at}`).toThrow(expect.objectContaining({ code: 'ERR_ACP_MALFORMED' }))
  }
})
