import { eventually } from '@dwcp/compliance'
import { expect, test } from 'vitest'
import { TestNodes } from '../fleet/nodes.ts'
import { SmallDisks } from '../group/small-disks.ts'

test('a first start waits until its disk has room, or its signal aborts', { timeout: 60_000 }, async ({ skip }) => {
  const nodes = new TestNodes()
  using disks = SmallDisks.open(nodes.home, ['a'], 2)
  if (disks === undefined) return skip('this process may not mount')
  disks.fill('a')
  const giveUp = new AbortController()
  await expect(nodes.start('a', { signal: giveUp.signal, onDiskFull: () => giveUp.abort('no time') })).rejects.toBe('no time')
  const starting = nodes.start('a')
  await eventually(() => expect(nodes.warnings).toContain('a: the node starts when its disk has room'))
  disks.free('a')
  await (await starting).close()
})
