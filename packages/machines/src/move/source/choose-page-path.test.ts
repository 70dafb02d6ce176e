import { expect, test } from 'vitest'
import { choosePagePath, type PageFacts } from './choose-page-path.ts'

const USUAL: PageFacts = { extensions: ['notes', 'names'], hasPipe: false, hasAddon: true, isPrefetch: false, keepsBaselineFiles: true }

test.each<[string, Partial<PageFacts>, string, string, string]>([
  ['a slow link', {}, 'names', 'bounded shadow', 'file'],
  ['a fast link', { hasPipe: true }, 'names', 'pipe', 'file'],
  ['a replica without a baseline', { hasPipe: true, extensions: ['notes', 'names', 'references'] }, 'references', 'pipe', 'file'],
  ['such a replica without a pipe', { extensions: ['notes', 'names', 'references'] }, 'names', 'bounded shadow', 'file'],
  ['such a replica of 3.4.0', { hasPipe: true, extensions: ['notes', 'names', 'disksonly'] }, 'names', 'pipe', 'file'],
  ['such a replica without the addon', { extensions: ['notes', 'disksonly'] }, 'none', 'bounded shadow', 'file'],
  ['a target without disks and baseline', { extensions: ['notes'] }, 'none', 'bounded shadow', 'file'],
  ['a target that cannot reply on a slow link', { extensions: [] }, 'none', 'whole shadow', 'none'],
  ['a target that cannot reply on a fast link', { extensions: [], hasPipe: true }, 'none', 'pipe', 'codec'],
  ['a prefetch', { isPrefetch: true }, 'none', 'bounded shadow', 'file'],
  ['a source without the addon', { hasAddon: false }, 'none', 'bounded shadow', 'none'],
  ['a source without room for files on a slow link', { keepsBaselineFiles: false }, 'names', 'bounded shadow', 'none'],
  ['such a source on a fast link', { keepsBaselineFiles: false, hasPipe: true }, 'names', 'pipe', 'codec'],
])('the pages for %s', (_, facts, reuse, carrier, baseline) => {
  expect(choosePagePath({ ...USUAL, ...facts })).toEqual({ reuse, carrier, baseline })
})
