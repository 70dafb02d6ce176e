import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { THIS_BUILD } from './whole-fleet.js'

/** The folder of the last release's build, which is made on first use. */
export async function lastRelease(): Promise<string> {
  const script = pathToFileURL(join(THIS_BUILD, 'scripts', 'released-build.mjs')).href
  const { LAST_RELEASE, releasedBuild }: { LAST_RELEASE: string; releasedBuild: (commit: string) => string } = await import(script)
  return process.env['DWCP_RELEASED'] ?? releasedBuild(LAST_RELEASE)
}
