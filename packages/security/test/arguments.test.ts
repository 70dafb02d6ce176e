import { expect, test } from 'vitest'
import * as s from '../src/internal.ts'
import { chainOf, cluster, place } from './place.ts'

const NO_TEXT = [undefined, null, 7, {}, ['a']]
const NO_OBJECT = [null, 7, 'text']
const NO_LIST = [undefined, 'text', 7, [7]]
const NO_BYTES = [null, 'text', [1], 7]
const NO_TIME = [0, -1, 1e300, Infinity, NaN, '60000', null]
const NOT_POSITIVE = [0, -1, NaN, '1', null]

type Case = readonly [call: (value: never) => unknown, values: readonly unknown[]]

test('each export refuses wrong arguments with an error that says what is wrong', async () => {
  const { authority, trust, directory: at, join } = await cluster()
  const a = await join('a')
  const reputation = s.createReputation()
  const { token } = await trust.invite()
  const request = await a.request()
  const joining = await a.joinRequest(token)
  const chain = chainOf(a.credentials())
  const [root = ''] = authority.certificates()
  const { publicKey, certificate } = await authority.issue(request)
  const bundle = authority.bundle(certificate, [])
  const item = { signer: 'a', domain: 'd', message: new Uint8Array(1), signature: new Uint8Array(64) }
  const places = (call: (directory: never, options: never) => unknown): Case[] => [
    [(x) => call(x, {} as never), [...NO_TEXT, '']],
    [(x) => call(at as never, x), [null, { clock: 7 }, { clock: {} }]],
  ]
  const cases: Record<Exclude<keyof typeof s, 'SECURITY_ERROR_CODES'>, readonly Case[]> = {
    acceptAuthority: [...places((d, o) => s.acceptAuthority(d, '', o)), [(x) => s.acceptAuthority(at, x), NO_TEXT]],
    authoritySigner: [...places((d, o) => s.authoritySigner(d, [], o)), [(x) => s.authoritySigner(at, x), [undefined, 'text', 7]]],
    createAuthority: [
      [(x) => s.createAuthority(x, { cluster: 'lab' }), NO_TEXT],
      [(x) => s.createAuthority(place(), x), [undefined, ...NO_OBJECT]],
      [(x) => s.createAuthority(place(), { cluster: x }), NO_TEXT],
    ],
    createEphemeralCredentials: [[s.createEphemeralCredentials, NO_TEXT]],
    createReputation: [
      [s.createReputation, [...NO_OBJECT, { clock: 7 }]],
      [(x) => s.createReputation({ halfLifeMs: x }), NOT_POSITIVE],
      [(x) => s.createReputation({ suspectsMax: x }), NOT_POSITIVE],
      [(x) => reputation.suspect('a', x), NOT_POSITIVE],
      [(x) => reputation.suspect(x), NO_TEXT],
      [(x) => reputation.report(x), NO_TEXT],
      [(x) => reputation.onExcluded(x), NO_TEXT],
    ],
    createTrustStore: [
      [(x) => s.createTrustStore(x, { cluster: 'lab', authority: root }), NO_TEXT],
      [(x) => s.createTrustStore(place(), x), [undefined, ...NO_OBJECT]],
      [(x) => s.createTrustStore(place(), { cluster: x, authority: root }), NO_TEXT],
      [(x) => s.createTrustStore(place(), { cluster: 'lab', authority: x }), NO_TEXT],
    ],
    discardIdentity: places(s.discardIdentity),
    enroll: [
      ...places((d, o) => s.enroll(d, request, o)),
      [(x) => s.enroll(at, x), NO_TEXT],
      [(x) => s.enroll(at, request, { lifetimeMs: x }), NO_TIME],
      [(x) => s.enroll(at, request, { roles: x }), ['admin', [7]]],
      [(x) => s.enroll(at, request, { domain: x }), ['Trusted', 7]],
      [(x) => s.enroll(at, joining, { binding: x }), NO_BYTES],
    ],
    foreignTrust: [
      [(x) => s.foreignTrust(x, 0), [undefined, ...NO_OBJECT]],
      [(x) => s.foreignTrust({ cluster: 'lab', authority: x, statements: [] }, 0), NO_TEXT],
      [(x) => s.foreignTrust({ cluster: 'lab', authority: root, statements: x }, 0), NO_LIST],
    ],
    foundCluster: [
      [(x) => s.foundCluster(x, { cluster: 'lab' }), NO_TEXT],
      [(x) => s.foundCluster(place(), x), [undefined, ...NO_OBJECT]],
      [(x) => s.foundCluster(place(), { cluster: 'lab', nodeId: x }), [7, {}]],
    ],
    hasAuthority: [[s.hasAuthority, NO_TEXT]],
    hasIdentity: [[s.hasIdentity, NO_TEXT]],
    hasTrustStore: [[s.hasTrustStore, NO_TEXT]],
    installBundle: [
      ...places((d, o) => s.installBundle(d, bundle, o)),
      [(x) => s.installBundle(at, x), NO_TEXT],
      [(x) => s.installBundle(at, bundle, { token: x }), [null, 7]],
    ],
    isJoinRequest: [[s.isJoinRequest, NO_TEXT]],
    isSharedAuthority: [[s.isSharedAuthority, NO_TEXT]],
    isStatement: [[s.isStatement, NO_TEXT]],
    noteOlderNodes: [[(x) => s.noteOlderNodes(x, Array(10_000), { nodes: () => ['a'], isUpgraded: () => true }), NO_TEXT]],
    openAuthority: [
      ...places(s.openAuthority),
      [(x) => authority.issue(x), NO_TEXT],
      [(x) => authority.issue(request, { lifetimeMs: x }), NO_TIME],
      [(x) => authority.admission(x), [undefined, ...NO_OBJECT]],
      [(x) => authority.admission({ nodeId: 'a', publicKey: x }), [...NO_TEXT, 'short']],
      [(x) => authority.admission({ nodeId: 'a', publicKey, domain: x }), ['Trusted', 7]],
      [(x) => authority.revoke(x), [undefined, ...NO_OBJECT, {}, { serial: 7 }, { nodeId: 'a', keyId: 'a' }]],
      [(x) => authority.bundle(x, []), NO_TEXT],
      [(x) => authority.bundle(certificate, x), NO_LIST],
    ],
    openIdentity: [
      ...places(s.openIdentity),
      [(x) => s.openIdentity(place(), { nodeId: x }), [7, {}]],
      [(x) => s.openIdentity(place(), { privateKey: x }), [7, {}]],
      [(x) => a.sign(x, item.message), NO_TEXT],
      [(x) => a.sign('d', x), NO_BYTES],
      [(x) => a.joinRequest(x), NO_TEXT],
      [(x) => a.joinRequest(token, x), NO_BYTES],
      [(x) => a.install(x), [undefined, ...NO_OBJECT]],
      [(x) => a.install({ cluster: 'lab', certificate: x, authorities: root }), NO_TEXT],
    ],
    openTrustStore: [
      ...places(s.openTrustStore),
      [(x) => s.openTrustStore(at, { logger: x }), NO_OBJECT],
      [(x) => trust.authenticate(x, Date.now()), NO_LIST],
      [(x) => trust.authenticate(chain, x), [undefined, ...NO_TIME]],
      [(x) => trust.verify(x), NO_LIST],
      [(x) => trust.verify([{ ...item, message: x }]), NO_BYTES],
      [(x) => trust.invite(x), [...NO_OBJECT, { nodeId: 7 }, { roles: 'admin' }, { group: 'yes' }]],
      [(x) => trust.invite({ lifetimeMs: x }), NO_TIME],
      [(x) => trust.admit(x), NO_TEXT],
      [(x) => trust.accept(x), NO_LIST],
      [(x) => trust.revoke(x), NO_TEXT],
    ],
    endGroupInvitation: [
      [(x) => s.endGroupInvitation(x, item.signer, 1), NO_TEXT],
      [(x) => s.endGroupInvitation(at, x, 1), NO_TEXT],
    ],
    invitedToGroup: [[(x) => s.invitedToGroup(x, 1), NO_TEXT]],
    readGroupSettings: [[s.readGroupSettings, NO_TEXT]],
    updateGroupSettings: [...places((d, o) => s.updateGroupSettings(d, {}, o)), [(x) => s.updateGroupSettings(at, x), NO_OBJECT]],
    requestedBy: [[s.requestedBy, NO_TEXT]],
    revokeMember: [...places((d, o) => s.revokeMember(d, 'a', o)), [(x) => s.revokeMember(at, x), NO_TEXT]],
    rotateAuthority: places(s.rotateAuthority),
    adoptAuthority: [...places((d, o) => s.adoptAuthority(d, 'a', o)), [(x) => s.adoptAuthority(at, x), NO_TEXT]],
    shareAuthority: [...places((d, o) => s.shareAuthority(d, 'a', o)), [(x) => s.shareAuthority(at, x), NO_TEXT]],
    wholeTrustFile: [[s.wholeTrustFile, NO_TEXT]],
    verifyInviter: [
      [(x) => s.verifyInviter(x, chain, Date.now()), NO_TEXT],
      [(x) => s.verifyInviter(token, x, Date.now()), NO_LIST],
      [(x) => s.verifyInviter(token, chain, x), NO_TIME],
    ],
  }
  const unclear: string[] = []
  for (const [call, values] of Object.values(cases).flat())
    for (const value of values) {
      const said = await (async () => call(value as never))().then(
        () => 'accepted',
        (error: Error & { code?: string }) => error.code ?? error.message,
      )
      if (!/^ERR_SECURITY_| must |^Cannot destructure property /.test(said))
        unclear.push(`${String(call)} with ${JSON.stringify(value)}: ${said}`)
    }
  expect(unclear).toEqual([])
})
