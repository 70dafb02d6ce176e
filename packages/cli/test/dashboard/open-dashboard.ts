import type { Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { runDashboard } from '../../src/dashboard/dashboard.ts'
import { createOutput } from '../../src/terminal/output.ts'

/** Serves the dashboard of a node until the test ends, and logs the page in. The test fails if the page has thrown. */
export async function openDashboard(page: Page, directory: string, isReadOnly = false): Promise<void> {
  const url = Promise.withResolvers<string>()
  const stop = new AbortController()
  const output = createOutput({ json: true, screen: { write: (line: string) => url.resolve(JSON.parse(line).url) }, env: {} })
  const listen = { host: '127.0.0.1', port: 0 }
  const ended = runDashboard({ directories: [directory], listen, trustsNetwork: false, isReadOnly, output, signal: stop.signal })
  const faults: string[] = []
  onTestFinished(async () => {
    stop.abort()
    await ended
    expect(faults).toEqual([])
  })
  page.on('pageerror', (error) => faults.push(error.message))
  await page.goto(await Promise.race([url.promise, ended.then(() => '')]))
}
