// A host whose first process is the real systemd. It lives in namespaces over an overlay of this host's files, and changes none of them.
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, onTestFinished } from 'vitest'

interface SystemdHost {
  /** Types a command as root. @returns what it has printed @throws if it fails */
  type(command: string, input?: string | Buffer): Promise<string>
  /** Shuts it down in order, and boots it again. */
  reboot(): Promise<void>
}

export const WAIT = { timeout: 240_000, interval: 500 }
const APART = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc']
const REPOSITORY = resolve(import.meta.dirname, '../../../..')
const CGROUPS = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'].find((folder) => existsSync(join(folder, 'cgroup.subtree_control')))

/** Why this host cannot do that. Undefined if it can. */
export function whyNoSystemd(): string | undefined {
  if (!existsSync('/lib/systemd/systemd')) return 'systemd is not installed'
  if (spawnSync('unshare', [...APART, 'ip', 'link', 'set', 'lo', 'up']).status !== 0) return 'it needs root, namespaces and iproute2'
  if (CGROUPS === undefined || spawnSync('test', ['-w', CGROUPS]).status !== 0) return 'no cgroup of version 2 can be made'
  return undefined
}

/** Why its systemd could not limit the memory of a unit, or see that a process has run out of it. */
export function whyNoMemoryLimits(): string | undefined {
  const controllers = CGROUPS === undefined ? '' : readFileSync(join(CGROUPS, 'cgroup.subtree_control'), 'utf8')
  return controllers.includes('memory') ? undefined : 'the cgroups of version 2 have no memory controller'
}

export async function bootSystemdHost(): Promise<SystemdHost> {
  const folder = mkdtempSync(join(tmpdir(), 'dwcp-host-'))
  const cgroup = mkdtempSync(join(CGROUPS ?? folder, 'dwcp-host-'))
  if (whyNoMemoryLimits() === undefined) writeFileSync(join(cgroup, 'cgroup.subtree_control'), '+memory')
  const script = [join(import.meta.dirname, 'systemd-host.sh'), folder, cgroup, REPOSITORY, process.execPath]
  const lab = spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', ...APART, 'bash', ...script], { stdio: ['pipe', 'pipe', 'inherit'] })
  const closed = once(lab, 'close')
  let boots = 0
  const type: SystemdHost['type'] = async (command, input = '') => {
    const [pid = ''] = readFileSync(join(cgroup, `${boots}/init.scope/cgroup.procs`), 'utf8').split('\n')
    const enter = ['--target', pid, '--mount', '--net', '--pid', '--uts', '--ipc', '--cgroup']
    // Without that file, this would be another host than the one that may be shut down.
    const shell = ['bash', '-ec', `test -e /etc/dwcp-test-host; ${command}`]
    return new Promise((done, fail) => {
      execFile('nsenter', [...enter, ...shell], { env: { PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' } }, (error, printed) =>
        error === null ? done(printed.trim()) : fail(new Error(`${error.message}${printed}`)),
      )
        .stdin?.on('error', () => undefined)
        .end(input)
    })
  }
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(await type('journalctl --no-pager --lines 100').catch(String))
    lab.kill('SIGKILL')
    await closed
    await expect.poll(() => spawnSync('find', [cgroup, '-depth', '-type', 'd', '-delete']).status, WAIT).toBe(0)
    rmdirSync(folder)
  })
  const boot = async (): Promise<void> => {
    boots++
    lab.stdin.write('\n')
    await expect.poll(() => type('systemctl is-active multi-user.target').catch(String), WAIT).toBe('active')
  }
  await boot()
  return {
    type,
    async reboot() {
      // The command may end with its host.
      await Promise.all([once(lab.stdout, 'data'), type('systemctl reboot').catch(() => undefined)])
      await boot()
    },
  }
}
