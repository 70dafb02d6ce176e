import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { headlineTables } from './headlines.js'
import { BENCHMARKS, keptResults, resultFile, resultText } from './results.js'
import { shownPart } from './shown.js'
import { upgradeTable } from './upgrade-table.js'

/** The documents that have tables, relative to the repository's root. */
const DOCUMENTS = ['docs/performance.md', 'benchmarks/results/upgrade.md', 'README.md']

/** Writes the tables of the documents from the saved results, and drops the results that no page shows. */
export async function writeReport(): Promise<readonly string[]> {
  const changed = (await reported()).filter(({ was, text }) => was !== text)
  for (const { path, text } of changed) await writeFile(path, text)
  return changed.map(({ path }) => path)
}

/** Returns each document and each saved result as it is and as it should be. */
export async function reported(): Promise<readonly { readonly path: string; readonly was: string; readonly text: string }[]> {
  const results = await keptResults()
  const tables = new Map(headlineTables(results))
  for (const result of results) if (result.suite === 'upgrade') tables.set('upgrade', upgradeTable(result))
  const documents = DOCUMENTS.map(async (name) => {
    const path = join(BENCHMARKS, '..', name)
    const was = await readFile(path, 'utf8')
    return { path, was, text: withTables(was, tables) }
  })
  const saved = results.map(async (result) => {
    const path = resultFile(result.suite)
    return { path, was: await readFile(path, 'utf8'), text: resultText(shownPart(result)) }
  })
  return Promise.all([...documents, ...saved])
}

/** Fills each `<!-- table NAME -->` … `<!-- end -->`. Tables without a place are left out. */
export function withTables(document: string, tables: ReadonlyMap<string, string>): string {
  let text = document
  for (const [name, table] of tables) {
    const place = `<!-- table ${name} -->`
    if (!text.includes(place)) continue
    const from = text.indexOf(place) + place.length
    const to = text.indexOf('<!-- end -->', from)
    if (to < 0) throw new Error(`${place} has no <!-- end --> after it`)
    text = `${text.slice(0, from)}\n${table}\n${text.slice(to)}`
  }
  return text
}
