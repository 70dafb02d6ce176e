import { randomBytes } from 'node:crypto'
import { chmodSync, cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readAdmissions } from '../src/admissions-file.ts'
import { applyStatements } from '../src/apply-statements.ts'
import { readAuthority } from '../src/chain.ts'
import { type Disk, nodeDisk } from '../src/disk.ts'
import {
  acceptAuthority,
  createTrustStore,
  installBundle,
  type NodeTrust,
  openIdentity,
  openTrustStore,
  revokeMember,
  shareAuthority,
  wholeTrustFile,
} from '../src/internal.ts'
import { keyIdOfText } from '../src/keys.ts'
import { readRecord, writeRecord } from '../src/record-file.ts'
import { TRUST_RECORD } from '../src/trust-state.ts'
import { atEveryStep } from './dying-disk.ts'
import { chainOf, cluster, place } from './place.ts'

const FOLDED = 40

/** The directory of the member "m", whose file `trust` has 40 members. */
async function member() {
  const { authority, clock, directory: operator, trust: operators, join: joinCluster } = await cluster()
  const node = async (nodeId: string, publicKey = randomBytes(32).toString('base64url')) => ({
    admission: await authority.admission({ nodeId, publicKey, order: 0 }),
    demotion: await authority.admission({ nodeId, publicKey, domain: 'untrusted', order: 1 }),
    revocation: () => authority.revoke({ nodeId, keyId: keyIdOfText(publicKey) }),
  })
  const home = place()
  using identity = await openIdentity(home, { nodeId: 'm', clock })
  const issued = await authority.issue(await identity.request())
  const others = await Promise.all(Array.from({ length: FOLDED - 1 }, (_, at) => node(`old${at}`)))
  await operators.accept([await authority.admission(issued), ...others.map(({ admission }) => admission)])
  await installBundle(home, authority.bundle(issued.certificate, operators.statements()), { clock })
  const open = async (directory = home, disk: Disk = nodeDisk): Promise<NodeTrust> => {
    const store = await openTrustStore(directory, { clock, disk })
    onTestFinished(() => store[Symbol.dispose]())
    return store
  }
  return { authority, clock, home, joinCluster, node, open, operator, file: join(home, 'admissions') }
}

/** Nothing in memory knows the copy, so it is read as after a restart. */
function copyOf(directory: string): string {
  const copy = place()
  cpSync(directory, copy, { recursive: true })
  return copy
}

const newcomers = (trust: NodeTrust): readonly string[] =>
  trust
    .list()
    .members.slice(FOLDED)
    .map(({ nodeId, domain }) => (domain === 'trusted' ? nodeId : `${nodeId}, untrusted`))

/** Accepts statements as 3.4.0 does, which reads and writes only `trust`. */
async function acceptInTrustAlone(directory: string, statements: readonly string[]): Promise<void> {
  const state = readRecord({ directory }, TRUST_RECORD)
  if (state === undefined) throw new Error('no trust store')
  const authorities = state.authorities.map((pem) => readAuthority(pem, state.cluster))
  await writeRecord({ directory, disk: nodeDisk }, TRUST_RECORD, applyStatements(state, authorities, statements, Date.now()).next)
}

test('a new member is appended, and every store of the directory admits it without parsing the others again', async () => {
  const { authority, clock, file, home, joinCluster, open } = await member()
  const a = await joinCluster('a', { admitted: false })
  const admission = await authority.admission({ ...(await authority.issue(await a.request())), roles: ['worker'], order: 0 })
  const writer = await open()
  const reader = await open()
  const change = reader.changes()[Symbol.asyncIterator]().next()
  const statements = reader.statementChanges()[Symbol.asyncIterator]().next()
  const before = readFileSync(join(home, 'trust'))
  const parse = vi.spyOn(JSON, 'parse')
  onTestFinished(() => parse.mockRestore())
  await writer.accept([admission])
  const principal = { nodeId: 'a', keyId: a.keyId, roles: ['worker'], domain: 'trusted' }
  expect(reader.authenticate(chainOf(a.credentials()), clock.nowMs())).toEqual(principal)
  expect(parse.mock.calls.filter(([text]) => text.includes('"invitations"'))).toEqual([])
  expect((await change).value).toEqual({ kind: 'admitted', nodeId: 'a', keyId: a.keyId })
  expect((await statements).value.at(-1)).toBe(admission)
  expect(readFileSync(join(home, 'trust'))).toEqual(before)
  expect(readFileSync(file, 'utf8')).toMatch(/^dwcp-admissions 1 sha-256:[0-9a-f]{64} \[\{"admittedAtMs":\d+,"statement":"[\w.-]+"\}\]\n$/)
  expect(statSync(file).mode & 0o077).toBe(0)
  const message = Uint8Array.of(1)
  expect(await reader.verify([{ signer: 'a', domain: 'test', message, signature: await a.sign('test', message) }])).toEqual([true])
  expect((await open(copyOf(home))).list()).toEqual(writer.list())
})

test('the appended members are folded in before they pass a tenth of the size, and nobody is reported as gone', async () => {
  const { file, home, node, open } = await member()
  const trust = await open()
  const changes = trust.changes()[Symbol.asyncIterator]()
  const shares: number[] = []
  for (let at = 0; at < 16; at += 1) {
    await trust.accept([(await node(`new${at}`)).admission])
    expect((await changes.next()).value).toMatchObject({ kind: 'admitted', nodeId: `new${at}` })
    shares.push(existsSync(file) ? statSync(file).size / statSync(join(home, 'trust')).size : 0)
  }
  expect(Math.max(...shares)).toBeLessThanOrEqual(0.1)
  expect(shares.filter((share) => share === 0)).toHaveLength(2)
  expect(newcomers(await open(copyOf(home)))).toHaveLength(16)
})

test('the file `trust` alone has each revocation and each changed right', async () => {
  const { home, node, open } = await member()
  const a = await node('a')
  const b = await node('b')
  const c = await node('c')
  await (await open()).accept([a.admission, b.admission])
  const after = async (change: (trust: NodeTrust, directory: string) => Promise<unknown>): Promise<readonly string[]> => {
    const directory = copyOf(home)
    expect(existsSync(join(directory, 'admissions'))).toBe(true)
    await change(await open(directory), directory)
    expect(existsSync(join(directory, 'admissions'))).toBe(false)
    const trust = await open(copyOf(directory))
    // Any peer may repeat these.
    await trust.accept([a.admission, b.admission, c.admission])
    return newcomers(trust)
  }
  expect(await after(async (trust) => trust.accept(await a.revocation()))).toEqual(['b', 'c'])
  expect(await after((trust) => trust.revoke('a'))).toEqual(['b', 'c'])
  expect(await after((_, directory) => revokeMember(directory, 'a'))).toEqual(['b', 'c'])
  expect(await after((trust) => trust.accept([a.demotion]))).toEqual(['a, untrusted', 'b', 'c'])
  expect(await after((trust) => trust.accept([c.demotion]))).toEqual(['a', 'b', 'c, untrusted'])
  expect(await after(async (trust) => trust.accept([c.admission, ...(await b.revocation())]))).toEqual(['a', 'c'])
})

test('what an older program writes to `trust` prevails over the admissions that it has ignored', async () => {
  const { home, node, open } = await member()
  const namesake = await node('c')
  const a = await node('a')
  const b = await node('b')
  const c = await node('c')
  const d = await node('d')
  const running = await open()
  await running.accept([a, b, c, d].map(({ admission }) => admission))
  await acceptInTrustAlone(home, [...(await a.revocation()), b.demotion, namesake.admission])
  for (const trust of [running, await open(copyOf(home))]) {
    expect(newcomers(trust)).toEqual(['b, untrusted', 'c', 'd'])
    expect(trust.statements().slice(-3)).toEqual([b.demotion, namesake.admission, d.admission])
  }
})

test('the admissions of a former trust store admit nobody to a new one', async () => {
  const { file, home, node, open } = await member()
  await (await open()).accept([(await node('a')).admission])
  const other = await cluster()
  cpSync(file, join(other.directory, 'admissions'))
  expect(other.trust.list().members).toEqual([])
  const [authority = ''] = (await open()).authorities()
  const emptied = copyOf(home)
  rmSync(join(emptied, 'trust'))
  await expect(openTrustStore(emptied)).rejects.toMatchObject({ code: 'ERR_SECURITY_MISSING' })
  using made = await createTrustStore(emptied, { cluster: 'lab', authority })
  expect(made.list().members).toEqual([])
})

test.each([
  ['the first append', 0, 5],
  ['a later append', 1, 5],
  ['a fold', 4, 8],
])('%s, killed at any step, admits both members or neither, and can be repeated', async (_what, appended, steps) => {
  const { home, node, open } = await member()
  const earlier = Array.from({ length: appended }, (_, at) => `n${at}`)
  for (const name of earlier) await (await open()).accept([(await node(name)).admission])
  const both = [(await node('a')).admission, (await node('b')).admission]
  const next = (await node('c')).admission
  let directory = copyOf(home)
  const deaths = await atEveryStep(
    async (disk) => (await open(directory, disk)).accept(both),
    async (hasDied) => {
      const restarted = copyOf(directory)
      const trust = await open(restarted)
      expect([...(hasDied ? [earlier] : []), [...earlier, 'a', 'b']]).toContainEqual(newcomers(trust))
      await trust.accept(both)
      await trust.accept([next])
      expect(newcomers(await open(copyOf(restarted)))).toEqual([...earlier, 'a', 'b', 'c'])
      directory = copyOf(home)
    },
  )
  expect(deaths).toBe(steps)
})

test.each([
  ['a revocation', ['b']],
  ['a changed right', ['a, untrusted', 'b']],
  ['a command that revokes', ['b']],
])('%s of an appended member, killed at any step, holds once `trust` is replaced', async (what, expected) => {
  const { clock, home, node, open } = await member()
  const a = await node('a')
  await (await open()).accept([a.admission, (await node('b')).admission])
  const statements = what === 'a revocation' ? await a.revocation() : [a.demotion]
  const before = readFileSync(join(home, 'trust'))
  let directory = copyOf(home)
  let leftBehind = 0
  const deaths = await atEveryStep(
    async (disk) =>
      what === 'a command that revokes' ? revokeMember(directory, 'a', { clock, disk }) : (await open(directory, disk)).accept(statements),
    async (hasDied) => {
      const isReplaced = !readFileSync(join(directory, 'trust')).equals(before)
      expect(isReplaced || hasDied).toBe(true)
      if (isReplaced && existsSync(join(directory, 'admissions'))) leftBehind += 1
      expect(newcomers(await open(copyOf(directory)))).toEqual(isReplaced ? expected : ['a', 'b'])
      directory = copyOf(home)
    },
  )
  expect([deaths, leftBehind]).toEqual([8, 2])
})

test('a reader misses nobody if a fold falls between its two files', async () => {
  const { home, node, open } = await member()
  const trust = await open()
  await trust.accept([(await node('a')).admission])
  const folded = wholeTrustFile(home)
  const directory = copyOf(home)
  const parse = JSON.parse
  // The fold comes when the former `trust` has just been read.
  const spy = vi.spyOn(JSON, 'parse').mockImplementationOnce((text) => {
    writeFileSync(join(directory, 'trust'), folded)
    rmSync(join(directory, 'admissions'))
    return parse(text)
  })
  onTestFinished(() => spy.mockRestore())
  using reader = await openTrustStore(directory)
  const changes = reader.changes()[Symbol.asyncIterator]()
  expect(newcomers(reader)).toEqual(['a'])
  // A store that had missed the member would now report it as new.
  reader[Symbol.dispose]()
  expect(await changes.next()).toEqual({ done: true, value: undefined })
})

test('no altered byte admits anybody: it is refused, or costs only the last line', async () => {
  const { file, home, node, open } = await member()
  const trust = await open()
  for (const name of ['a', 'b', 'c']) await trust.accept([(await node(name)).admission])
  const whole = readFileSync(file)
  const lineBytes = whole.length / 3
  const namesIn = (bytes: Buffer): string => {
    try {
      return readAdmissions({ directory: home }, bytes, 0)
        .admissions.map(({ member: { nodeId } }) => nodeId)
        .join('')
    } catch (error) {
      return (error as { code: string }).code
    }
  }
  for (let at = 0; at < whole.length; at += 1) {
    expect(namesIn(whole.subarray(0, at))).toBe('abc'.slice(0, Math.floor(at / lineBytes)))
    const altered = Buffer.from(whole)
    altered.writeUInt8(altered.readUInt8(at) ^ (1 << (at % 8)), at)
    // Without its newline, the second line is part of the last.
    expect(namesIn(altered)).toBe(at >= 2 * lineBytes ? 'ab' : at === 2 * lineBytes - 1 ? 'a' : 'ERR_SECURITY_CORRUPT')
  }
  writeFileSync(file, whole.subarray(1))
  expect(() => trust.list()).toThrow(/admissions cannot be used: the line at byte 0 was altered: delete it/)
  await expect(open(copyOf(home))).rejects.toMatchObject({ code: 'ERR_SECURITY_CORRUPT' })
  rmSync(file)
  expect(newcomers(trust)).toEqual([])
})

test('an append that a power cut has left with a hole is ignored, and nothing is appended behind it', async () => {
  const { file, home, node, open } = await member()
  const trust = await open()
  for (const name of ['a', 'b']) await trust.accept([(await node(name)).admission])
  const bytes = readFileSync(file)
  writeFileSync(file, bytes.fill(0, bytes.length - 300, bytes.length - 100))
  const directory = copyOf(home)
  await (await open(directory)).accept([(await node('c')).admission])
  expect(newcomers(await open(copyOf(directory)))).toEqual(['a', 'c'])
})

test('appended admissions that others can read or write are refused', async () => {
  const { file, node, open } = await member()
  const trust = await open()
  await trust.accept([(await node('a')).admission])
  chmodSync(file, 0o666)
  expect(() => trust.list()).toThrow(expect.objectContaining({ code: 'ERR_SECURITY_UNSAFE_FILE' }))
})

test('a holder of the authority has all members in `trust`, from the moment that it becomes one', async () => {
  const { clock, file, home, node, open, operator } = await member()
  const trust = await open()
  await trust.accept([(await node('a')).admission])
  await acceptAuthority(home, await shareAuthority(operator, 'm'), { clock })
  expect(existsSync(file)).toBe(false)
  await trust.accept([(await node('b')).admission])
  expect(readRecord({ directory: home }, TRUST_RECORD)?.members.slice(FOLDED)).toMatchObject([{ nodeId: 'a' }, { nodeId: 'b' }])
})
