import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openControlSocket } from '@dwcp/base'
import { DwcpError } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { ask, withMember } from './members.js'

const STATUS = { epoch: 1, members: { incoming: ['a', 'b'], outgoing: [], learners: [] }, newcomers: [], term: 1 }

/** A node that answers like a member, and accepts writes or throws. */
async function member(root: string, id: string, status: object, put: () => Promise<unknown>): Promise<string> {
  const directory = join(root, id)
  await mkdir(directory)
  const socket = await openControlSocket(directory, { 'group.status': async () => ({ ...STATUS, id, ...status }), 'kv.put': put })
  onTestFinished(() => socket[Symbol.asyncDispose]())
  return directory
}

const refuse = (code: string) => () => Promise.reject(new DwcpError(code, 'its disk is full'))

test('a member that surely did not do it is not the last that is asked, and one that may have is', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-members-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const full = await member(root, 'full', { role: 'leader' }, refuse('ERR_LOG_REFUSED'))
  const unsure = await member(root, 'unsure', { role: 'leader' }, refuse('ERR_LOG_OUTCOME_UNKNOWN'))
  const well = await member(root, 'well', { role: 'follower' }, async () => ({ revision: 7 }))
  const put = (...dir: readonly string[]): Promise<unknown> => withMember({ dir }, ({ caller }) => caller.call('kv.put', {}))
  expect(await put(full, well)).toEqual({ revision: 7 })
  expect(await put(join(root, 'nowhere'), well)).toEqual({ revision: 7 })
  await expect(put(unsure, well)).rejects.toMatchObject({ code: 'ERR_LOG_OUTCOME_UNKNOWN' })
  await expect(put(full)).rejects.toMatchObject({ code: 'ERR_LOG_REFUSED' })
})

test('a member that takes no part for now is asked last', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-members-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const gone = await member(root, 'gone', { role: 'leader', problem: 'it had to leave' }, refuse('ERR_ACP_CLOSED'))
  const well = await member(root, 'well', { role: 'follower' }, async () => ({ revision: 7 }))
  expect(await withMember({ dir: [gone, well] }, async ({ status }) => status.id)).toBe('well')
  expect(await withMember({ dir: [gone] }, async ({ status }) => status.id)).toBe('gone')
})

test('a node that knows no members says why that may be, and asks for no majority of nobody', async () => {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-members-'))
  onTestFinished(() => rm(root, { recursive: true }))
  const answer = Promise.withResolvers<void>()
  const wiped = await member(root, 'wiped', { members: { incoming: [], outgoing: [], learners: [] } }, () => answer.promise)
  onTestFinished(() => answer.resolve())
  const put = withMember({ dir: [wiped] }, (one) => ask(one, 'kv.put', {}, { signal: new AbortController().signal, timeout: 200 }))
  await expect(put).rejects.toThrow('nobody leads; this node knows no members: it is not added yet, or has lost its data')
})
