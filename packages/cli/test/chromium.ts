import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { type Browser, chromium } from 'playwright-core'

const executablePath =
  (process.env['PATH'] ?? '')
    .split(delimiter)
    .map((folder) => join(folder, 'chromium'))
    .find(existsSync) ?? ''
const OFFLINE = [
  '--disable-gpu',
  '--disable-quic',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
]

const LAUNCHER = join(import.meta.dirname, 'chromium.sh')

export const hasChromium: boolean = executablePath !== ''

export const launchChromium = (): Promise<Browser> =>
  chromium.launch({ executablePath: process.platform === 'linux' ? LAUNCHER : executablePath, args: OFFLINE })
