import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { THIS_BUILD } from './whole-fleet.js'

type Release = 'LAST_RELEASE' | 'FOURTH_RELEASE' | 'SIXTH_RELEASE'

/** The folder of the last release's build, which is made on first use. */
export async function lastRelease(): Promise<string> {
  return process.env['DWCP_RELEASED'] ?? buildOf('LAST_RELEASE')
}

/** The same for 3.1.0. */
export async function fourthRelease(): Promise<string> {
  return process.env['DWCP_FOURTH_RELEASE'] ?? buildOf('FOURTH_RELEASE')
}

/** The same for 3.3.0. */
export async function sixthRelease(): Promise<string> {
  return process.env['DWCP_SIXTH_RELEASE'] ?? buildOf('SIXTH_RELEASE')
}

/** The URL of a package's main module in a build. */
export const entryIn = (build: string, folder: string): string => pathToFileURL(join(build, 'packages', folder, 'dist', 'index.js')).href

async function buildOf(release: Release): Promise<string> {
  const script = pathToFileURL(join(THIS_BUILD, 'scripts', 'released-build.mjs')).href
  const releases: Record<Release, string> & { releasedBuild: (commit: string) => string } = await import(script)
  return releases.releasedBuild(releases[release])
}
