import { createTransport } from '@dwcp/amst'
import { eventually } from '@dwcp/compliance'
import { expect, onTestFinished, test } from 'vitest'
import { createPeerList } from '../../src/links/peer-directory.ts'
import { TestNodes } from './nodes.ts'

test('a node joins with one session for each seed', { timeout: 60_000 }, async () => {
  const callers: string[] = []
  const greeted: string[] = []
  const accept = ({ nodeId }: { readonly nodeId: string }): boolean => callers.push(nodeId) > 0
  const seed = await createTransport({ self: 'seed', directory: createPeerList(), listen: { accept }, plaintext: true })
  onTestFinished(() => seed.close())
  // A seed of another fleet ends the wait of the node at once.
  seed.receive('address', ({ nodeId }) => {
    greeted.push(nodeId)
    seed.send(nodeId, 'fleet', Buffer.from('another'))
    seed.send(nodeId, 'address', Buffer.from(`127.0.0.1:${seed.address?.port}`))
  })
  await new TestNodes().start('a', { join: [`127.0.0.1:${seed.address?.port}`] })
  await eventually(() => expect(greeted).toEqual(['a']))
  expect(callers).toEqual(['a'])
})
