import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { BENCHMARKS } from './results.js'

/** The version of the packages that are measured. */
export const RELEASE: string = JSON.parse(readFileSync(join(BENCHMARKS, '../packages/dwcp/package.json'), 'utf8')).version

/** The paths that a measurement depends on. Documents and the saved results don't count. */
const MEASURED = ['packages', 'benchmarks', ':(exclude)benchmarks/results', ':(exclude)*.md']

/**
 * Returns the commit that last changed what is measured, with a `+` if the working tree differs from it. It is undefined outside of a
 * repository.
 */
export async function sourceCommit(root: string = join(BENCHMARKS, '..')): Promise<string | undefined> {
  const git = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)('git', [...args, '--', ...MEASURED], { cwd: root })).stdout.trim()
  try {
    const [commit, changes] = await Promise.all([git('log', '-1', '--format=%h'), git('status', '--porcelain')])
    return `${commit}${changes === '' ? '' : '+'}`
  } catch {
    return undefined
  }
}
