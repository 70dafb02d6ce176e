import { expect, test } from 'vitest'
import { whyAmbiguous } from './disk-names.js'

/** Reads `32`, `logs:32`, or `32>64` for a disk that has grown. */
const disksOf = (list: string) =>
  list.split(' ').map((text) => {
    const [, name, written, grown] = /^(?:(\w+):)?(\d+)(?:>(\d+))?$/.exec(text) ?? []
    return { ...(name && { name }), size: Number(grown ?? written), ...(grown && { sizeInFile: Number(written) }) }
  })

test.each([
  ['16 32 64', '16 64', false],
  ['16 32 64', '32 64', false],
  ['16 16 16', '16 16', false],
  ['16 32 32>64', '16 32', false],
  ['16 32 64', '16 48', false],
  ['16 32', '16 data:32', false],
  ['16 32 64', '16 32', true],
  ['16 32>48 64', '16 32', true],
  ['16 32 64', '16 2:64', true],
  ['16 16 16', '0:16 1:16', true],
  ['16 32', '32 64 8', true],
  ['os:16 logs:32 data:32', 'os:16 data:32 new:8', true],
])('the disks %s may become %s: %s', (former, next, isClear) => {
  const named = disksOf(former).map((disk, index) => ({ name: `${index}`, ...disk }))
  expect(whyAmbiguous(named, disksOf(next)) === undefined).toBe(isClear)
})
