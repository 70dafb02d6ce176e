import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf, messageOf, onAbort } from '@dwcp/base'
import { cliError, usageError } from '../../errors.js'

/** The options of `virsh migrate` that leave its streams as they are, and whether each takes a value. */
const OPTIONS: Readonly<Record<string, boolean>> = {
  'abort-on-error': false,
  'auto-converge': false,
  'auto-converge-increment': true,
  'auto-converge-initial': true,
  bandwidth: true,
  'change-protection': false,
  'copy-storage-all': false,
  'copy-storage-inc': false,
  'copy-storage-synchronous-writes': false,
  dname: true,
  live: false,
  'migrate-disks': true,
  p2p: false,
  persistent: false,
  'persistent-xml': true,
  suspend: false,
  timeout: true,
  'timeout-suspend': false,
  undefinesource: false,
  unsafe: false,
  xml: true,
}
const CHANGES_STREAM = /^(parallel|comp|tls|postcopy|timeout-postcopy|zerocopy|tunn?ell?ed)/
const MAX_ERROR_CHARACTERS = 4096
const ABORT_EVERY_MS = 500

/** @throws `ERR_CLI_USAGE` for an option with which the nodes could not read the stream, or would not get it. */
export function checkVirshOptions(words: readonly string[]): void {
  for (let at = 0; at < words.length; at++) {
    const [, name = '', value] = /^--([^=]+)(=.*)?$/.exec(words[at] ?? '') ?? []
    if (CHANGES_STREAM.test(name))
      throw usageError(
        `--${name} changes QEMU's stream, which the nodes must read: leave it out, since they pack and protect it themselves`,
      )
    if (!Object.hasOwn(OPTIONS, name))
      throw usageError(`${words[at]} cannot be passed to virsh migrate; these can: --${Object.keys(OPTIONS).join(', --')}`)
    if (OPTIONS[name] && value === undefined && ++at === words.length) throw usageError(`--${name} needs a value`)
  }
}

/**
 * Runs `virsh migrate` until libvirt has moved the domain or given up. virsh handles Ctrl-C at a terminal itself and ignores signals,
 * so the signal makes libvirt abort the job. That is repeated, since the job may not have begun.
 * @throws `ERR_CLI_INTERRUPTED`, `ERR_CLI_LIBVIRT`
 */
export async function virshMigrate(domain: string, args: readonly string[], signal: AbortSignal): Promise<void> {
  signal.throwIfAborted()
  const over = new AbortController()
  const abortJob = async (): Promise<void> => {
    while (!over.signal.aborted) {
      await virsh('domjobabort', '--domain', domain).catch(() => undefined)
      await sleep(ABORT_EVERY_MS, undefined, { signal: over.signal }).catch(() => undefined)
    }
  }
  using _abort = onAbort(signal, () => void abortJob())
  try {
    await virsh('migrate', '--live', '--domain', domain, ...args.filter((word) => word !== '--live'))
  } catch (error) {
    if (!signal.aborted && !messageOf(error).includes('canceled by client')) throw error
    throw cliError('ERR_CLI_INTERRUPTED', `the migration was given up; ${messageOf(error)}`, error)
  } finally {
    over.abort()
  }
}

/** Runs virsh, which can ask for passwords at the terminal. @throws `ERR_CLI_LIBVIRT` with its own words. */
export async function virsh(...args: readonly string[]): Promise<void> {
  const child = spawn('virsh', args, { stdio: ['inherit', 'ignore', 'pipe'], env: { ...process.env, LC_ALL: 'C' } })
  let printed = ''
  child.stderr.setEncoding('utf8').on('data', (text: string) => (printed = (printed + text).slice(-MAX_ERROR_CHARACTERS)))
  const [code] = await once(child, 'close').catch((cause: unknown) => {
    throw codeOf(cause) === 'ENOENT'
      ? cliError('ERR_CLI_LIBVIRT', 'virsh is not installed: Debian has it in libvirt-clients', cause)
      : cause
  })
  if (code === 0) return
  const lines = printed.split('\n').flatMap((line) => line.replace(/^error: /, '').trim() || [])
  throw cliError('ERR_CLI_LIBVIRT', `virsh says: ${lines.join('; ') || 'nothing, and has failed'}`)
}
