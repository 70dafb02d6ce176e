import { appendFile, readFile, rm, writeFile } from 'node:fs/promises'
import { PAGE_FEATURES, PAGE_METHODS } from '@dwcp/hde/internal/choice'
import { isPresent } from '../../corpora/corpora-folder.js'
import { costsOf, type RegionCosts } from './cost-table.js'
import type { Region } from './regions.js'

/** The conditions of a measurement. If they change, the saved costs are discarded, because old and new ones could not be compared. */
export interface Setting {
  readonly machine: string
  readonly repeats: number
}

/**
 * Measures the costs of all regions. Each is appended to `path` as a line of JSON, after a first line with the conditions, so that an
 * interrupted run can be continued.
 *
 * @param again - Discards the saved costs.
 */
export async function measuredCosts(
  path: string,
  regions: readonly Region[],
  { setting, again, note }: { readonly setting: Setting; readonly again: boolean; readonly note: (text: string) => void },
): Promise<readonly RegionCosts[]> {
  const head = JSON.stringify({ ...setting, methods: PAGE_METHODS, features: PAGE_FEATURES })
  if (again) await rm(path, { force: true })
  const costs = [...(await kept(path, head, regions))]
  if (costs.length === 0) await writeFile(path, `${head}\n`)
  else note(`${costs.length} of ${regions.length} regions were measured before`)
  for (const region of regions.slice(costs.length)) {
    const measured = await costsOf(region, setting.repeats)
    await appendFile(path, `${JSON.stringify(measured)}\n`)
    costs.push(measured)
    if (costs.length % 10 === 0) note(`measured ${costs.length} of ${regions.length} regions`)
  }
  return costs
}

/** Reads the saved costs up to the first one that does not match its region, because its line is cut off or the data has changed. */
async function kept(path: string, head: string, regions: readonly Region[]): Promise<readonly RegionCosts[]> {
  if (!(await isPresent(path))) return []
  const [first, ...lines] = (await readFile(path, 'utf8')).split('\n')
  if (first !== head) return []
  const costs: RegionCosts[] = []
  for (const [at, line] of lines.entries()) {
    const region = regions[at]
    const found = line.endsWith('}') ? parse(line) : undefined
    if (region === undefined || found?.group !== region.group || found.payloadBytes !== region.pages.length) break
    costs.push(found)
  }
  // The rest of the file is dropped, since it is measured again.
  await writeFile(path, [head, ...costs.map((each) => JSON.stringify(each)), ''].join('\n'))
  return costs
}

function parse(line: string): RegionCosts {
  return JSON.parse(line)
}
