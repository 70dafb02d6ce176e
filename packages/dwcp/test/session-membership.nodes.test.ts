import { once } from 'node:events'
import { connect as connectTls } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { enroll, installBundle, revokeMember } from '../src/entries/security.ts'
import { connect, keepSessionMembership, listen, type Server, type Session, type SessionMembership } from '../src/entries/transfer.ts'
import { type ClusterMember, createCluster } from './cluster.ts'

const DAY_MS = 24 * 3600 * 1000
const POLL = { timeout: 10_000, interval: 20 }

async function membership({ home }: ClusterMember, onOverdue: (notAfterMs: number) => void = () => undefined): Promise<SessionMembership> {
  const kept = await keepSessionMembership({ directory: home, onOverdue })
  onTestFinished(() => kept[Symbol.asyncDispose]())
  return kept
}

/** Starts a listener that answers requests, and keeps its membership up to date over the sessions of its callers. */
async function serve(host: ClusterMember, onOverdue?: (notAfterMs: number) => void): Promise<Server> {
  const kept = await membership(host, onOverdue)
  const server = await listen({ nodeId: host.identity.nodeId, tls: host.identity, trust: host.trust, limits: { reconnectMs: 1 } })
  onTestFinished(() => server.close())
  void (async () => {
    for await (const session of server) {
      kept.join(session)
      session.handle('echo', async (payload) => payload)
    }
  })()
  return server
}

async function call({ identity, trust }: ClusterMember, { address }: Server): Promise<Session> {
  const session = await connect(address, { nodeId: identity.nodeId, tls: identity, trust })
  onTestFinished(() => session.destroy())
  return session
}

/** Connects only to exchange membership data. */
async function callBriefly(caller: ClusterMember, server: Server): Promise<void> {
  await using kept = await keepSessionMembership({ directory: caller.home })
  await using session = await call(caller, server)
  kept.join(session)
  await kept.exchange(session)
}

const echo = async (session: Session): Promise<number | undefined> => (await session.request('echo', Uint8Array.of(7)))[0]

test('what a brief caller knows of others counts at the server when it hangs up, and the revoked are cut off', async () => {
  const [op, b, c, d] = await createCluster(7 * DAY_MS, 'b', 'c', 'd')
  if (!op || !b || !c || !d) throw new RangeError('four')
  const server = await serve(b)
  // "c" was admitted after the last exchange of "b", which therefore does not know it.
  await expect(call(c, server)).rejects.toMatchObject({ code: 'ERR_AMST_UNTRUSTED' })
  await callBriefly(op, server)
  expect(b.trust.list().members.map(({ nodeId }) => nodeId)).toEqual(['op', 'b', 'c', 'd'])
  const revoked = await call(c, server)
  const other = await call(d, server)
  expect([await echo(revoked), await echo(other)]).toEqual([7, 7])

  await revokeMember(op.home, 'c')
  await callBriefly(op, server)
  expect(await revoked.closed).toMatchObject({ code: expect.stringMatching(/^ERR_AMST_/) })
  await expect(call(c, server)).rejects.toMatchObject({ code: 'ERR_AMST_UNTRUSTED' })
  expect(await echo(other)).toBe(7)
})

test('a caller that stays hears what another has told', async () => {
  const [op, b, c, d] = await createCluster(7 * DAY_MS, 'b', 'c', 'd')
  if (!op || !b || !c || !d) throw new RangeError('four')
  const server = await serve(b)
  await callBriefly(op, server)
  const kept = await membership(c)
  const session = await call(c, server)
  kept.join(session)
  await vi.waitFor(() => expect(c.trust.list().members).toHaveLength(4), POLL)
  await revokeMember(op.home, 'd')
  await callBriefly(op, server)
  await vi.waitFor(() => expect(c.trust.list().revoked).toMatchObject([{ nodeId: 'd' }]), POLL)
})

/** What the server shows to who connects now. */
async function serialOf({ address }: Server): Promise<string> {
  const socket = connectTls({ ...address, rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber.toLowerCase()
}

test('a server is certified anew by a caller that has the authority, however brief, and no session goes down', async () => {
  const [op, b, c] = await createCluster(60_000, 'b', 'c')
  if (!op || !b || !c) throw new RangeError('three')
  await b.trust.accept(op.trust.statements())
  const overdue: number[] = []
  const server = await serve(b, (notAfterMs) => overdue.push(notAfterMs))
  const session = await call(c, server)
  const former = b.identity.certificate()
  expect(await serialOf(server)).toBe(former?.serial)
  // Told once, though it is looked for again and again.
  await vi.waitFor(() => expect(overdue).toEqual([former?.notAfterMs]), POLL)

  await callBriefly(op, server)
  const next = b.identity.certificate()
  expect(next?.serial).not.toBe(former?.serial)
  expect((next?.notAfterMs ?? 0) - Date.now()).toBeGreaterThan(6 * DAY_MS)
  await vi.waitFor(async () => expect(await serialOf(server)).toBe(next?.serial), POLL)
  expect(await echo(session)).toBe(7)
  expect(overdue).toHaveLength(1)
})

test('a member that is slow on purpose does not keep back the news of its own revocation', async () => {
  const [op, b, c] = await createCluster(7 * DAY_MS, 'b', 'c')
  if (!op || !b || !c) throw new RangeError('three')
  await b.trust.accept(op.trust.statements())
  const server = await serve(b)
  const slow = await call(c, server)
  async function* withoutEnd(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(1)
    await slow.closed
  }
  await new Promise<void>((resolve) => {
    slow.send({ stream: withoutEnd() }, { name: 'trust-statements', onProgress: () => resolve() }).catch(() => undefined)
  })
  await revokeMember(op.home, 'c')
  await callBriefly(op, server)
  expect(b.trust.list().revoked).toMatchObject([{ nodeId: 'c' }])
  expect(await slow.closed).toBeInstanceOf(Error)
})

test('a member that is asked for a certificate and gives none does not keep back that of another', async () => {
  const [op, b, c] = await createCluster(60_000, 'b', 'c')
  if (!op || !b || !c) throw new RangeError('three')
  await b.trust.accept(op.trust.statements())
  const server = await serve(b)
  const silent = await call(c, server)
  const asked = new Promise<void>((resolve) => {
    silent.receiveObject('certificate-request', async ({ stream }) => {
      for await (const _piece of stream) resolve()
    })
  })
  silent.notify('trust-state', new Uint8Array(32))
  await asked
  await callBriefly(op, server)
  expect((b.identity.certificate()?.notAfterMs ?? 0) - Date.now()).toBeGreaterThan(6 * DAY_MS)
})

test('a server that has the authority renews its own certificate, and those of brief callers', async () => {
  const [op, a] = await createCluster(60_000, 'a')
  if (!op || !a) throw new RangeError('two')
  const { bundle } = await enroll(op.home, await op.identity.request(), { lifetimeMs: 60_000 })
  await installBundle(op.home, bundle)
  const own = op.identity.certificate()
  const former = a.identity.certificate()
  const server = await serve(op)
  await vi.waitFor(() => expect(op.identity.certificate()?.serial).not.toBe(own?.serial), POLL)
  await callBriefly(a, server)
  expect(a.identity.certificate()?.serial).not.toBe(former?.serial)
  expect((a.identity.certificate()?.notAfterMs ?? 0) - Date.now()).toBeGreaterThan(6 * DAY_MS)
})

test('a peer that knows nothing of membership keeps nobody waiting', async () => {
  const [op, a] = await createCluster(60_000, 'a')
  if (!op || !a) throw new RangeError('two')
  const server = await listen({ nodeId: 'op', tls: op.identity, trust: op.trust })
  onTestFinished(() => server.close())
  await callBriefly(a, server)
  expect(a.identity.certificate()?.notAfterMs).toBeLessThan(Date.now() + DAY_MS)
})
