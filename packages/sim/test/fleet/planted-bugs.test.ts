import { fileURLToPath } from 'node:url'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { editsOf } from '../../src/bundle/diff.ts'
import { switchBugs } from '../../src/bundle/switch-bugs.ts'
import { readBugs } from '../../src/fleet/planted-bugs.ts'

test('each planted bug still applies', () => {
  expect(readBugs(fileURLToPath(new URL('../../planted', import.meta.url)))).not.toEqual([])
})

const SOURCE = `const limit = 3
function count(values) {
  let sum = 0
  for (const value of values) {
    if (value > limit) continue
    sum += value
  }
  return sum
}
count([1, 2, 4])
`

test('bugs in one function and in a constant each have their own switch, and a new function has none', () => {
  const bugs = [
    '-const limit = 3\n+const limit = 1\n',
    '-    if (value > limit) continue\n     sum += value\n',
    '-  let sum = 0\n+  let sum = 10\n   for (const value of values) {\n     if (value > limit) continue\n-    sum += value\n+    sum -= value\n',
    '-    sum += value\n+    sum += 2 * value\n',
    '+function other() {}\n count([1, 2, 4])\n',
  ].map((hunk) => editsOf(`+++ b/packages/a/src/a.ts\n@@ -1 +1 @@\n${hunk}`))
  const { edits, leftOut } = switchBugs(bugs, () => SOURCE)
  const resultWith = (bug: number): unknown => runInNewContext(edits[0]?.to ?? '', { __isPlanted: (asked: number) => asked === bug })
  expect([-1, 0, 1, 2, 3].map(resultWith)).toEqual([3, 1, 7, 7, 6])
  expect(leftOut).toEqual([4])
})
