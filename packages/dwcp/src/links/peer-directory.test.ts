import { expect, test } from 'vitest'
import { createPeerList } from './peer-directory.ts'

test('the homes of members last while they are listed, however many members and strangers there are', () => {
  const peers = createPeerList()
  const names = (prefix: string, length: number): readonly string[] => Array.from({ length }, (_, at) => `${prefix}${at}`)
  const known = (nodes: readonly string[]): number => nodes.filter((node) => peers.homes(node).length > 0).length
  const members = names('member', 5000)
  const strangers = names('stranger', 10_000)
  for (const member of members) peers.listed.add(member)
  for (const node of [...members, ...strangers]) peers.setHomes(node, ['relay'])
  expect([known(members), known(strangers)]).toEqual([5000, 4096])

  peers.listed.clear()
  for (const node of names('later', 10_000)) peers.setHomes(node, ['relay'])
  expect(known(members)).toBe(0)
})
