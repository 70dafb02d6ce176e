import { statfsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { reserveShmFile, whyNoShm } from './shm-limits.ts'

test('shm is offered up to libfabric 2.4', () => {
  expect(['1.17', '2.4', '2.5', '2.10', '3.0'].filter((version) => whyNoShm(version) === undefined)).toEqual(['1.17', '2.4'])
})

test.runIf(process.platform === 'linux' && statfsSync('/dev/shm').blocks > 0)('connections that /dev/shm cannot hold are refused', () => {
  const { blocks, bsize } = statfsSync('/dev/shm')
  const reserved: Disposable[] = []
  expect(() => {
    while (reserved.length * (4 << 20) < blocks * bsize) reserved.push(reserveShmFile())
  }).toThrow(expect.objectContaining({ code: 'ERR_NATIVE_UNAVAILABLE', message: expect.stringContaining('/dev/shm has') }))
  for (const one of reserved) one[Symbol.dispose]()
  expect(() => reserveShmFile()[Symbol.dispose]()).not.toThrow()
})
