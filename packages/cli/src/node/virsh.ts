import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { codeOf, onAbort } from '@dwcp/base'
import { cliError, usageError } from '../errors.js'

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
 * Runs virsh, which can ask for passwords at the terminal. The signal interrupts it, and libvirt decides what that means.
 * @returns what it has printed. @throws `ERR_CLI_LIBVIRT` with its own words.
 */
export async function virsh(args: readonly string[], signal: AbortSignal): Promise<string> {
  signal.throwIfAborted()
  const child = spawn('virsh', args, { stdio: ['inherit', 'pipe', 'pipe'], env: { ...process.env, LC_ALL: 'C' } })
  const printed = { stdout: '', stderr: '' }
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (text: string) => (printed[name] = (printed[name] + text).slice(-MAX_ERROR_CHARACTERS)))
  using _interrupt = onAbort(signal, () => child.kill('SIGINT'))
  const [code] = await once(child, 'close').catch((cause: unknown) => {
    throw codeOf(cause) === 'ENOENT'
      ? cliError('ERR_CLI_LIBVIRT', 'virsh is not installed: Debian has it in libvirt-clients', cause)
      : cause
  })
  if (code === 0) return printed.stdout.trim()
  const lines = printed.stderr.split('\n').flatMap((line) => line.replace(/^error: /, '').trim() || [])
  throw cliError('ERR_CLI_LIBVIRT', `virsh says: ${lines.join('; ') || 'nothing, and has failed'}`)
}
