// A node of 3.4.0 lacks the import `crypto`. `npm run test:released` runs this.
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { type Build, openStage } from '../client/stage.ts'
import { buildSource } from './exports.ts'
import { SIGNER, type Signer } from './signer.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const PLAIN = 'export default class { static sleeps = SLEEPS; pair = null; signatures = []; verified() { return this.signatures } }'
const TOO_OLD = { code: 'ERR_CORE_UNSUPPORTED', message: expect.stringMatching(/uses crypto\.subtle, and old, .* upgrade that node first/) }

test.skipIf(RELEASED === '').each([false, true])(
  'a released node gets no class that signs, nor its copy, and still gets any other (sleeps: %s)',
  { timeout: 180_000 },
  async (sleeps) => {
    const released: Build = await import(pathToFileURL(join(RELEASED, 'packages/dwcp/dist/index.js')).href)
    const signing = await buildSource(SIGNER, sleeps)
    const plain = await buildSource(PLAIN, sleeps)
    const stage = openStage()
    const node = await stage.node('new', { group: { members: ['new'] } })
    await stage.node('old', { group: { members: [] }, join: [node.address] }, released)
    await eventually(() => node.operations.call('group.reconfigure', { add: ['old'] }))
    const durableOf = (id: string) => node.workloads(id)[0]?.durable

    await node.run(signing, { id: 'signer', durable: { replicas: 1 } })
    const signer = node.program<Signer>('signer', 'ann')
    const signature = await signer.sign()
    expect(durableOf('signer')?.keepers).toEqual(['new'])
    expect(JSON.stringify(await node.operations.call('status'))).toContain('old: it is too old for a class that uses crypto.subtle')
    await expect(node.migrate('signer', 'old')).rejects.toThrow(/abi 5|too old/)
    await expect(node.run(signing, { id: 'other', on: 'old' })).rejects.toThrow('it imports dwcp.crypto')
    // Its objects would keep the build that signs.
    if (sleeps) await expect(node.upgrade('signer', plain)).rejects.toMatchObject(TOO_OLD)
    expect(await signer.verified()).toEqual([signature])

    await node.run(plain, { id: 'plain', durable: { replicas: 1 } })
    await eventually(() => expect(durableOf('plain')?.keepers).toHaveLength(2))
    await expect(node.upgrade('plain', signing)).rejects.toMatchObject(TOO_OLD)
    // Nor can that node carry variables, as a replica of objects that sleep or as the owner.
    const next = await buildSource(PLAIN.replace('pair = null', 'pair = 0'), sleeps)
    if (sleeps) await expect(node.upgrade('plain', next)).rejects.toThrow('old, which keeps a copy of plain, is too old to carry')
    await node.migrate('plain', 'old', { exceedDowntime: true })
    await eventually(() => expect(node.fleet.upgrade('plain', next)).rejects.toThrow('old is too old to carry the variables'))
    expect(await node.program<Signer>('plain', 'ann').verified()).toEqual([])
  },
)
