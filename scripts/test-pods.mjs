// Runs the chart's pods under a real kubelet, in namespaces that have no route out, and fails if the host is not as it was afterwards.
// It needs root and Debian 12 on x64, and keeps its tools in ~/.cache/dwcp. Arguments go to vitest.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { condaTool, unpacked } from './confined.mjs'
import { changesOf, hostState } from './deploy/kubelet/host-state.mjs'
import { capture, root } from './workspace.mjs'

const CACHE = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'dwcp', 'pods')
const LOGS = join(root, 'build', 'pods')
const KUBERNETES = ['kubernetes-server=1.34', 'kubernetes-node=1.34', 'kubernetes-client=1.34', 'kubernetes-helm=4', 'etcd']
const NAMESPACES = ['--net', '--mount', '--uts', '--ipc', '--pid', '--fork', '--mount-proc', '--kill-child']

if (process.getuid?.() !== 0 || process.arch !== 'x64') throw new Error('test:pods starts a kubelet, so it needs root and Debian 12 on x64')
const tools = installTools()
capture(process.execPath, [join(root, 'scripts', 'build-image.mjs'), '--context-only'])

const before = hostState()
const work = mkdtempSync(join(tmpdir(), 'dwcp-pods-'))
mkdirSync(join(work, 'logs'))
const vitest = [process.execPath, join(root, 'scripts', 'test.mjs'), '--project=deploy', 'scripts/deploy/pods', '--bail=1']
const code = await inNamespaces([...vitest, ...process.argv.slice(2)])

const changes = changesOf(before, hostState())
for (const change of changes) console.log(`the host has changed: ${change}`)
if (changes.length === 0)
  console.log(`the host is as it was: ${before.size} sysctls, cgroups, firewall rules, interfaces, routes and paths`)
rmSync(LOGS, { recursive: true, force: true })
cpSync(join(work, 'logs'), LOGS, { recursive: true })
rmSync(work, { recursive: true })
console.log(`the logs of Kubernetes and of all pods are in ${LOGS}`)
process.exit(changes.length > 0 ? 1 : code)

/** Returns the variables by which the scripts find their programs. */
function installTools() {
  const debian = (name, folder) => join(unpacked(name, CACHE), folder)
  const folders = [
    condaTool('kubelet', KUBERNETES, CACHE),
    condaTool('coredns', ['coredns'], CACHE),
    debian('containerd', 'usr/bin'),
    debian('buildah', 'usr/bin'),
  ]
  return {
    PATH: [...folders, process.env['PATH']].join(delimiter),
    RUNC: debian('runc', 'usr/sbin/runc'),
    CNI_PLUGINS: debian('containernetworking-plugins', 'usr/lib/cni'),
    BUSYBOX: debian('busybox-static', 'bin/busybox'),
    BUILDAH_LIBRARIES: ['libgpgme11', 'libassuan0'].map((name) => debian(name, 'usr/lib/x86_64-linux-gnu')).join(delimiter),
  }
}

/** Starts the cluster and runs a command in it. Returns its exit code once no process of the namespaces is left. */
async function inNamespaces(command) {
  const script = join(root, 'scripts', 'deploy', 'kubelet', 'run.sh')
  // With --pdeathsig the namespaces also end if this process is killed. In a session of their own, they get no signal from the terminal.
  const unshare = spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', ...NAMESPACES, 'bash', script, ...command], {
    cwd: work,
    env: { ...tools, CHECKOUT: root, HOME: work, DWCP_DEPLOY: '1', NO_COLOR: '1' },
    stdio: ['ignore', 'inherit', 'inherit'],
    detached: true,
  })
  // The kernel ends all processes of a PID namespace before it reports the end of the first one, for which unshare waits.
  const end = () => {
    const children = `/proc/${unshare.pid}/task/${unshare.pid}/children`
    const first = existsSync(children) ? Number(readFileSync(children, 'utf8')) : 0
    if (first > 0) process.kill(first, 'SIGKILL')
    else unshare.kill('SIGKILL')
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, end)
  const [status] = await once(unshare, 'exit')
  return status ?? 1
}
