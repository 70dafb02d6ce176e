import { expect, test } from 'vitest'
import { changeOfDisks } from './image-specs.js'

const plain = { kind: 'workload', name: 'db', diskImage: 'sha256:0' } as const
const former = { ...plain, diskImages: { data: 'sha256:1' } }

test('a declared machine gets no new image for a disk, and is told of a disk that goes', () => {
  expect(changeOfDisks(former, former)).toEqual({})
  expect(changeOfDisks(former, { ...plain, disks: ['data:1GiB'] })).toEqual({})
  expect(changeOfDisks(former, { ...plain, diskImages: { data: 'sha256:2' } }).refusal).toContain('the disk data')
  expect(changeOfDisks(plain, former).refusal).toContain('the disk data')
  expect(changeOfDisks(former, plain).note).toMatch(/takes out .*: data\. .*\.saved/)
})
