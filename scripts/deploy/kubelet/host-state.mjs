// Reads what a kubelet, containerd and the CNI plugins would change on a host if they were not confined.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The kernel changes these by itself, or acts when they are read. */
const VOLATILE = /\/(ns_last_pid|perf_event_max_sample_rate|stat_refresh)$/
const FIREWALLS = ['nft --stateless list ruleset', 'iptables-legacy -S', 'iptables-legacy -t nat -S']
const PATHS = ['/etc/cni', '/opt/containerd', '/run/containerd', '/run/containers', '/usr/libexec/kubernetes', '/var/log/pods']
const STATE_FOLDERS = ['cache/containers', 'lib/cni', 'lib/containerd', 'lib/containers', 'lib/kubelet'].map((path) => join('/var', path))

/** Returns one line for each fact about the host. */
export function hostState() {
  const labelled = (label, lines) => lines.map((line) => `${label} ${line}`)
  // The old iptables would load its modules if it were asked.
  const firewalls = existsSync('/proc/net/ip_tables_names') && read('/proc/net/ip_tables_names') !== '' ? FIREWALLS : FIREWALLS.slice(0, 1)
  return new Set([
    ...labelled('sysctl', sysctls()),
    ...labelled('cgroup', cgroups()),
    ...labelled('firewall rule', firewalls.flatMap(linesOf)),
    ...labelled('interface', linesOf('ip -brief link')),
    ...labelled('address', linesOf('ip -brief address')),
    ...labelled('route', linesOf('ip route show table all')).map((line) => line.replace(/ expires \S+/, '')),
    ...labelled('mount', read('/proc/self/mounts').match(/^.*(cgroup|\/proc\/sys|kubelet|containerd|dwcp-pods-).*$/gm) ?? []),
    ...labelled('path', [...PATHS, ...STATE_FOLDERS].filter(existsSync)),
  ])
}

/**
 * Returns what differs between two states.
 *
 * @param {ReadonlySet<string>} before
 * @param {ReadonlySet<string>} after
 */
export function changesOf(before, after) {
  const only = (one, other, word) => [...one].filter((line) => !other.has(line)).map((line) => `${word}: ${line}`)
  return [...only(before, after, 'gone'), ...only(after, before, 'new')]
}

function sysctls() {
  const writable = linesOf('find /proc/sys -type f -perm -600').filter((path) => !VOLATILE.test(path))
  return writable.map((path) => `${path} = ${read(path)}`)
}

/** Other programs make cgroups all the time. Those of a kubelet or of runc would be at the top, or below the cgroup of this process. */
function cgroups() {
  const own = read('/proc/self/cgroup').split('\n')
  const hierarchies = [...read('/proc/self/mounts').matchAll(/^\S+ (\S+) cgroup2? /gm)].map(([, folder]) => folder)
  const parents = hierarchies.flatMap((folder) => [folder, ...own.map((line) => join(folder, line.slice(line.indexOf('/'))))])
  return [...own, ...linesOf(`find ${parents.filter(existsSync).join(' ')} -maxdepth 1 -type d`)]
}

/** A program that is not installed prints nothing. */
function linesOf(command) {
  const [program, ...words] = command.split(' ')
  return (spawnSync(program, words, { encoding: 'utf8' }).stdout ?? '').split('\n').filter((line) => line !== '')
}

/** Some sysctls cannot be read until they are set. */
function read(path) {
  try {
    return readFileSync(path, 'utf8').trim()
  } catch (error) {
    return String(error.code)
  }
}
