// Checks that a package exports what its docs show and the types that those reach, each with a doc comment. What only the repository
// uses lies behind an entry `/internal`, and what nobody uses is not exported.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { publicApi } from './public-api.mjs'
import { readReleased } from './released-list.mjs'
import { shownWords } from './user-docs.mjs'
import { capture, root } from './workspace.mjs'

const released = [...readReleased()].flatMap(([subject, names]) => (subject.startsWith('import ') ? names : []))
const entries = publicApi(new Set([...shownWords(root), ...released]))
const grep = ['grep', '--untracked', '-lE', `/internal[-/.'"]`, '--', '*.ts', '*.tsx', '*.mjs']
const importers = capture('git', grep)
  .trim()
  .split('\n')
  .map((file) => ({ file: join(root, file), words: new Set(readFileSync(join(root, file), 'utf8').match(/[\w$]+/g)) }))

function faultOf({ isInternal, source }, { hasComment, isReached, name }) {
  if (!hasComment) return 'without a doc comment'
  if (isReached) return undefined
  if (!isInternal) return 'although the user docs do not show it: document it, or export it from an internal entry'
  return importers.some(({ file, words }) => file !== source && words.has(name)) ? undefined : 'although nobody imports it'
}

const faults = entries.flatMap((entry) =>
  entry.names.flatMap((one) => {
    const fault = faultOf(entry, one)
    return fault === undefined ? [] : [`check:api: ${entry.specifier} exports ${one.name} ${fault}`]
  }),
)
for (const fault of faults) console.error(fault)
const count = entries.flatMap(({ isInternal, names }) => (isInternal ? [] : names)).length
if (faults.length > 0) process.exitCode = 1
else console.log(`check:api: the user docs show or reach all ${count} public exports, and each has a doc comment`)
