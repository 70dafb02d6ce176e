import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { whyNotHere } from '@dwcp/base'
import { cliError } from '../errors.js'
import { packageFolder } from '../package-folder.js'
import { formatBitRate, formatDuration } from '../terminal/units.js'
import type { DemoLink } from './demo-options.js'

/** The network between the two nodes: the loopback, or two emulated hosts. */
export interface DemoNetwork extends AsyncDisposable {
  readonly about: string
  /** The key of the user holds on loopback only. */
  readonly plaintext: false | 'trusted-network'
  address(side: 'a' | 'b'): string
  /** The command line that runs `command` on one of the hosts. */
  command(side: 'a' | 'b', command: readonly string[]): readonly string[]
  /** The commands that remove the network if the demo keeps it. */
  readonly cleanUp: readonly string[]
}

const run = promisify(execFile)
/** The length of the queue at the bottleneck. It is a fraction of a long path's round trip, but enough for a burst. */
const QUEUE_MS = 50

const loopback: DemoNetwork = {
  about: 'loopback of this host',
  plaintext: false,
  address: () => '127.0.0.1',
  command: (_side, command) => command,
  cleanUp: [],
  [Symbol.asyncDispose]: () => Promise.resolve(),
}

/** @throws `ERR_CLI_NO_LAB` if the link needs the WAN lab, which is not available here. */
export async function openDemoNetwork(link: DemoLink, keep: boolean): Promise<DemoNetwork> {
  if (link.kind === 'loopback') return loopback
  const wanlab = join(dirname(dirname(packageFolder())), 'benchmarks', 'wanlab', 'wanlab')
  const refuse = (why: string): Error => cliError('ERR_CLI_NO_LAB', `--link ${link.kind} ${why}`)
  const problem = whyNotHere('emulated networks')
  if (problem !== undefined) throw cliError('ERR_CLI_NO_LAB', problem)
  if (!existsSync(wanlab))
    throw refuse('needs the WAN lab, which is in the repository and not in the package: clone it, npm start, and run it there')
  if (process.geteuid?.() !== 0) throw refuse('makes network namespaces, which needs root: run it as root, or without --link on loopback')
  const prefix = `d${process.pid.toString(36)}`.slice(0, 9)
  const network = `10.${64 + (process.pid % 64)}`
  // If the demo is killed, the next start of a lab removes this one.
  const env = { ...process.env, WL: prefix, WLNET: network, WLOWNER: keep ? '0' : '1' }
  const { rttMs, rateBitsPerSecond, lossRatio } = link
  const words = [`rtt=${rttMs}ms`, `rate=${rateBitsPerSecond}`, `queue=${QUEUE_MS}ms`, `loss=${lossRatio}`]
  const down = async (): Promise<void> => void (await run(process.execPath, [wanlab, 'down'], { env }))
  try {
    await run(process.execPath, [wanlab, 'up', ...words], { env })
  } catch (cause) {
    const reason = cause instanceof Error && 'stderr' in cause ? String(cause.stderr).trim() : String(cause)
    await down().catch(() => undefined)
    throw cliError('ERR_CLI_NO_LAB', `the WAN lab did not come up: ${reason}`, cause)
  }
  return {
    about: `emulated ${link.kind.toUpperCase()}: round trip ${formatDuration(rttMs)}, ${formatBitRate(rateBitsPerSecond)}, loss ${lossRatio * 100} %`,
    plaintext: 'trusted-network',
    address: (side) => `${network}.0.${side === 'a' ? 1 : 2}`,
    command: (side, command) => ['ip', 'netns', 'exec', `${prefix}${side}`, ...command],
    cleanUp: [`WL=${prefix} ${wanlab} down`],
    [Symbol.asyncDispose]: down,
  }
}
