import { expect, test } from 'vitest'
import { KeeperLab, NAMES } from './keeper-lab.ts'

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

test('a better node that has failed three times is ruled out, so that another can be named', { timeout: 120_000 }, async () => {
  const lab = await new KeeperLab(1).open()
  lab.better = 'c'
  lab.cuts.add('ac keepers')
  await lab.until(15_000, () => lab.worthTrying.includes('c'))
  await lab.until(45_000, () => !lab.worthTrying.includes('c'))
  expect(lab.worthTrying).toEqual(['a', 'b'])
})

const SEEDS = Array.from({ length: 30 }, (_, index) => index + 1)

test.runIf(process.env['DWCP_WHOLE'] === '1').each(SEEDS)(
  'no answer is lost when a node dies during such a change, seed %i',
  { timeout: 120_000 },
  async (seed) => {
    const lab = await new KeeperLab(seed).open()
    const victim = NAMES[seed % 3] ?? 'a'
    lab.better = 'c'
    lab.weather.delayMs = 100
    await lab.until(30_000, () => lab.stores.c.copy)
    await lab.pass(600 * lab.random())
    lab.kill(victim)
    await lab.answers(20_000)
    lab.start(victim)
    await lab.until(40_000, () => lab.grant?.keepers?.length === 2 && lab.grant.keepers.includes('c'))
    await lab.answers(10_000)
  },
)
