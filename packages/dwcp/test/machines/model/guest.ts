// A guest of one boot sector. It counts its boots, writes each mark that is typed on its console to a disk, and obeys its power button.
import { expect } from 'vitest'
import type { Site } from '../tiny-machines.ts'

export const COUNTER_AT = 509
/** The marks from this one on go to the second disk. */
export const DATA_MARKS = 64
const MARK_SPACING_BYTES = 65_536
const PROGRAM = [
  '31c0 8ed8 8ec0 fc fe06fd7d b80103 b90100 ba8000 bb007c cd13', // add 1 to the counter, and write this sector back
  'ba0206 b80001 ef', // switch the power button on
  'fbf4 bafd03 ec 88c3', // top: sleep for a tick; ask the serial port first, so that an echo proves that no press came before it
  'ba0006 ed f6c401 7408 b204 b80020 ef ebe7', // power off if the button was pressed
  'f6c301 74e2 baf803 ec 50 bf0080 b90002 f3aa', // to top unless a mark was typed; fill a sector with it
  '88c2 c0ea06 80ca80 83e03f c1e007', // its upper bits choose the disk, and the others the place
  '6a00 6a00 6a00 50 6a00 680080 6a01 6a10 89e6 b80043 cd13 8d6410', // write the sector
  '58 72aa baf803 ee eba4', // echo the mark if that has worked; to top
]

export function bootSector(): Buffer {
  const sector = Buffer.alloc(512)
  sector.write(PROGRAM.join('').replaceAll(' ', ''), 'hex')
  sector.write('55aa', 510, 'hex')
  return sector
}

/** Lists the marks on a disk. @throws if it has any other byte behind its first sector */
export function marksOn(disk: Buffer): readonly number[] {
  const places = Array.from({ length: DATA_MARKS - 1 }, (_, index) => (index + 1) * MARK_SPACING_BYTES)
  const marks = places.map((at) => disk[at] ?? 0).filter((mark) => mark !== 0)
  const expected = Buffer.alloc(disk.length)
  for (const mark of marks) Buffer.alloc(512, mark).copy(expected, (mark % DATA_MARKS) * MARK_SPACING_BYTES)
  expect(disk.subarray(512).equals(expected.subarray(512)), 'the disk has nothing but marks').toBe(true)
  return marks
}

export const typeMark = ({ node }: Site, mark: number, workload = 'vm'): Promise<unknown> =>
  node.operations.call('console.type', { workload, data: Buffer.of(mark).toString('base64') })

/** Resolves when the guest that runs now has the mark on its disk. One that is still booting may miss it, so call this in a poll. */
export async function writeMark(site: Site, mark: number, workload = 'vm'): Promise<void> {
  const read = (args: object) => site.node.operations.call('console.read', { workload, ...args }) as Promise<{ data: string; next: number }>
  const { next } = await read({})
  await typeMark(site, mark, workload)
  const { data } = await read({ from: next, waitMs: 500 })
  expect([...Buffer.from(data, 'base64')], 'the echo of the guest').toContain(mark)
}
