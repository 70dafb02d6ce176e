import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { connect, listen, openTreeDirectory, sendTree, sendV1 } from '../src/index.ts'
import { ground } from './tree-fixture.ts'
import { firstOf, listening } from './v1/wire.ts'

const thrown = (): never => {
  throw new Error('oops')
}

test('what a callback of a tree throws fails its call, or is reported where there is none', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  const from = ground()
  const to = ground()
  writeFileSync(join(from, 'file'), 'text')
  await using server = await listen({ nodeId: 'b', plaintext: true })
  await using served = await openTreeDirectory(to)
  await using local = await openTreeDirectory(ground())
  void (async () => {
    for await (const session of server) served.serve(session, thrown).catch(() => undefined)
  })()
  const dial = () => connect(server.address, { nodeId: 'a', plaintext: true })
  await using first = await dial()
  expect(await sendTree(first, [join(from, 'file')])).toMatchObject({ files: 1, failed: 0 })
  expect(warn).toHaveBeenCalledWith('onTree has thrown', expect.objectContaining({ detail: expect.stringContaining('oops') }))
  await expect(sendTree(first, [join(from, 'file')], { onProgress: thrown })).rejects.toThrow('oops')
  await using second = await dial()
  await expect(local.get(second, ['file'], { onProgress: thrown })).rejects.toThrow('oops')
})

test.each(['sender', 'receiver'])('what the progress callback of a v1 %s throws fails its call', async (end) => {
  const server = await listening()
  const optionsOf = (own: string) => (own === end ? { onProgress: thrown } : {})
  const [sent, saved] = await Promise.allSettled([
    sendV1(server.address, new Uint8Array(100), { plaintext: true, ...optionsOf('sender') }),
    end === 'receiver' && firstOf(server).then((transfer) => transfer.saveTo(join(ground(), 'to'), optionsOf('receiver'))),
  ])
  expect(end === 'sender' ? sent : saved).toMatchObject({ reason: { message: expect.stringContaining('oops') } })
})
