import { expect, test } from 'vitest'
import { KeeperLab } from './keeper-lab.ts'

test('a copy goes to a better node once that can take it, and the former keeper stays until then', { timeout: 120_000 }, async () => {
  const lab = await new KeeperLab(1).open()
  lab.better = 'c'
  lab.cuts.add('ac keepers')
  await lab.pass(13_000, () => lab.grant?.keepers?.join() !== 'a,b')
  expect(lab.grant?.keepers).toEqual(['a', 'b'])
  await lab.answers(1000)
  lab.cuts.clear()
  await lab.until(15_000, () => lab.grant?.keepers?.join() !== 'a,b')
  expect(lab.grant?.keepers).toEqual(['a', 'c'])
  lab.kill('a')
  await lab.until(15_000, () => lab.grant?.owner === 'c')
  await lab.answers(10_000)
})
