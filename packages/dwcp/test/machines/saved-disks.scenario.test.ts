import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { durableOn, keeps, killHost, openTrio, SOON, whole } from './kept-sites.ts'
import { start, stop, twoSites } from './off-sites.ts'
import { host, qemuImg } from './tiny-machines.ts'

const PATIENT = { timeout: 90_000, skip: host.problem !== undefined }
const DURABLE = { durable: { takeOverMs: 1000, replicas: 2 } }

test.for([
  { how: 'running', add: (disk: string) => qemuImg('snapshot', '-c', 'precious', disk) },
  { how: 'off', add: (disk: string) => qemuImg('bitmap', '--add', disk, 'precious') },
])('what only the former owner has outlasts a failover and a move back while it is $how', PATIENT, async ({ add, how }) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  const [a, ...others] = (await openTrio()).sites
  await a.node.run({ machine: 'vm' })
  await stop(a)
  await add(a.disk)
  await a.node.run({ machine: 'vm' }, DURABLE)
  await whole(a)
  await killHost(a)
  await expect.poll(() => others.some((site) => durableOn(site)?.condition === 'short of copies'), SOON).toBe(true)
  const owner = others.find(durableOn) ?? a
  await a.restart()
  await whole(owner)
  if (how === 'off') await stop(owner)
  if (how === 'off') await expect.poll(() => keeps(a), SOON).toBe(false)
  await owner.node.migrate('vm', 'a', { exceedDowntime: true })
  await expect.poll(() => keeps(a), SOON).toBe(false)

  // A machine that has taken over the disks of its replica has them itself.
  if (how === 'running' && (await qemuImg('info', '-U', a.disk)).includes('precious'))
    return expect(existsSync(`${a.directory}.saved`)).toBe(false)
  const [saved = ''] = await readdir(`${a.directory}.saved`)
  expect(await qemuImg('info', join(`${a.directory}.saved`, saved))).toContain('precious')
  expect(warn).toHaveBeenCalledWith(expect.stringContaining(saved), 'DwcpWarning')
})

test('a snapshot that has travelled is not saved a second time', PATIENT, async () => {
  const [a, b] = await twoSites({ isGroup: true, definition: { ports: [] } })
  await start(a, { durable: { replicas: 0 } })
  await stop(a)
  await qemuImg('snapshot', '-c', 'precious', a.disk)
  await a.node.migrate('vm', 'b')
  await b.node.migrate('vm', 'a')
  expect(await qemuImg('info', a.disk)).toContain('precious')
  expect([a, b].filter(({ directory }) => existsSync(`${directory}.saved`))).toEqual([])
})
