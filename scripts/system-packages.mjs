// Lists the Debian packages that make things faster or possible, and what is not available without each. None of them is needed to run:
// every native kernel has a JavaScript twin.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { delimiter, join } from 'node:path'

const ALWAYS = ['develop', 'start', 'vm', 'test', 'bench', 'verbs', 'kvm', 'languages', 'release', 'windows']
const LABS = ['test', 'bench']
const MACHINES = ['vm', 'kvm', ...LABS]
/** Debian 12 has QEMU 7.2, which works. This suite has one that a migration can hold until the pause. */
const BACKPORTS = 'bookworm-backports'
const BACKPORTS_SOURCE = `/etc/apt/sources.list.d/${BACKPORTS}.list`
const QEMU = ['qemu-system-x86', 'qemu-utils']
/** The path by which each package for an emulated host is recognised. */
const HOST_TOOLS = { 'busybox-static': '/usr/share/doc/busybox-static', cpio: '/bin/cpio', kmod: '/sbin/depmod' }
/** The same for what the tests of RDMA need besides. */
const VERBS_TOOLS = {
  'qemu-system-x86': '/usr/bin/qemu-system-x86_64',
  'xz-utils': '/usr/bin/xz',
  libelf1: '/usr/lib/x86_64-linux-gnu/libelf.so.1',
  'ibverbs-providers': '/etc/libibverbs.d/rxe.driver',
  iproute2: '/usr/bin/rdma',
}
/** The path by which each package for programs in C and Rust is recognised. */
const WASM_TOOLS = {
  clang: '/usr/bin/clang',
  lld: '/usr/bin/wasm-ld',
  'wasi-libc': '/usr/lib/wasm32-wasi/libc.a',
  'libclang-rt-dev-wasm32': '/usr/share/doc/libclang-rt-dev-wasm32',
  rustc: '/usr/bin/rustc',
  'libstd-rust-dev-wasm32': '/usr/lib/rustlib/wasm32-unknown-unknown',
}

const PACKAGES = [
  {
    name: 'build-essential',
    for: ALWAYS,
    present: () => onPath('g++') && onPath('make'),
    without: 'the native addon: JavaScript codecs and hashes, no dirty-page tracking by the kernel',
  },
  { name: 'python3', for: ALWAYS, present: () => onPath('python3'), without: 'the native addon (node-gyp runs on it)' },
  { name: 'libzstd-dev', for: ALWAYS, present: () => existsSync('/usr/include/zstd.h'), without: 'native zstd' },
  { name: 'liblz4-dev', for: ALWAYS, present: () => existsSync('/usr/include/lz4.h'), without: 'native LZ4' },
  { name: 'libxxhash-dev', for: ALWAYS, present: () => existsSync('/usr/include/xxhash.h'), without: 'native XXH3' },
  {
    name: 'libipsec-mb1',
    for: ALWAYS,
    present: () => process.arch !== 'x64' || existsSync('/usr/lib/x86_64-linux-gnu/libIPSec_MB.so.1'),
    without: 'AES-GCM by AVX-512',
  },
  { name: 'libfabric-dev', for: ALWAYS, present: () => existsSync('/usr/include/rdma/fabric.h'), without: 'RDMA' },
  { name: 'g++-aarch64-linux-gnu', for: ['release'], present: () => onPath('aarch64-linux-gnu-g++'), without: 'the addon for arm64' },
  { name: 'qemu-user', for: ['release'], present: () => onPath('qemu-aarch64'), without: 'the test of the addon for arm64' },
  { name: 'iproute2', for: [...LABS, 'windows', 'lan'], present: () => onPath('ip'), without: 'the WAN lab' },
  { name: 'dnsmasq-base', for: ['test', 'bench', 'cloud', 'lan'], present: () => existsSync('/usr/sbin/dnsmasq'), without: 'the LAN lab' },
  { name: 'iputils-ping', for: ['bench'], present: () => onPath('ping'), without: 'the benchmark of bridges' },
  { name: 'wine', for: ['windows'], present: () => onPath('wine'), without: 'the checks with Node for Windows' },
  { name: 'wine64', for: ['windows'], present: () => existsSync('/usr/lib/wine/wine64'), without: 'the checks with Node for Windows' },
  { name: 'nftables', for: LABS, present: () => onPath('nft'), without: 'the NAT lab' },
  { name: 'qemu-system-x86', for: MACHINES, present: () => onPath('qemu-system-x86_64'), without: 'virtual machines' },
  { name: 'qemu-utils', for: MACHINES, present: () => onPath('qemu-img'), without: 'the disks of virtual machines' },
  { name: 'xz-utils', for: MACHINES, present: () => onPath('xz'), without: 'the test guest' },
  { name: 'ovmf', for: ['test', 'debian'], present: () => existsSync('/usr/share/OVMF/OVMF_CODE_4M.fd'), without: 'machines with UEFI' },
  {
    name: 'debootstrap',
    for: ['debian', 'cloud', 'lan'],
    present: () => existsSync('/usr/sbin/debootstrap'),
    without: 'the tests with Debian',
  },
  { name: 'openssh-client', for: ['cloud'], present: () => onPath('ssh'), without: 'the test of a cloud image' },
  { name: 'fdisk', for: ['debian'], present: () => existsSync('/sbin/sfdisk'), without: 'the test of a Debian machine' },
  { name: 'mtools', for: ['test', 'debian'], present: () => onPath('mcopy'), without: "the tests that read cloud-init's drive" },
  { name: 'syslinux', for: ['test'], present: () => onPath('syslinux'), without: 'the test of the example of an orchestrator' },
  { name: 'dosfstools', for: ['test'], present: () => existsSync('/sbin/fsck.fat'), without: "the check of cloud-init's drive" },
  ...['podman', 'runc'].map((name) => ({ name, for: ['podman'], present: () => onPath(name), without: 'the comparison of images' })),
  ...Object.entries({ buildah: 'buildah', 'postgresql-client': 'pg_isready' }).map(([name, command]) => ({
    name,
    for: ['postgresql'],
    present: () => onPath(command),
    without: 'the test of PostgreSQL in an image',
  })),
  { name: 'e2fsprogs', for: ['bench', 'debian', 'cloud'], present: () => existsSync('/sbin/mkfs.ext4'), without: 'disk images with files' },
  ...Object.entries(WASM_TOOLS).map(([name, path]) => ({
    name,
    for: ['languages'],
    present: () => existsSync(path),
    without: 'the test of the examples in C and Rust',
  })),
  {
    name: 'openssh-server',
    for: ['test'],
    present: () => existsSync('/usr/sbin/sshd'),
    without: 'the tests of transfers over ssh',
    service: 'ssh',
  },
  {
    name: 'golang-etcd-server-dev',
    for: ['test'],
    present: () => existsSync('/usr/share/gocode/src/go.etcd.io/etcd/raft/quorum/testdata'),
    without: "the comparison of our Raft with the cases of etcd's",
  },
  {
    name: 'etcd-server',
    for: LABS,
    present: () => onPath('etcd'),
    without: 'the tests of the key-value store over etcd, and the comparison with it',
    service: 'etcd',
  },
  {
    name: 'prometheus',
    for: ['test'],
    present: () => onPath('prometheus') && onPath('promtool'),
    without: 'the test of metrics, alerts and the dashboard with Prometheus',
    service: 'prometheus',
  },
  {
    name: 'nginx',
    for: ['test'],
    present: () => existsSync('/usr/sbin/nginx'),
    without: 'the test of the client behind a proxy',
    service: 'nginx',
  },
  { name: 'skopeo', for: ['test'], present: () => onPath('skopeo'), without: 'images from a registry' },
  {
    name: 'docker-registry',
    for: ['test'],
    present: () => onPath('docker-registry'),
    without: 'the test of images from a registry',
    service: 'docker-registry',
  },
  { name: 'golang-go', for: ['bench'], present: () => onPath('go'), without: 'the comparison with hashicorp/raft' },
  ...['raft', 'raft-boltdb'].map((name) => ({
    name: `golang-github-hashicorp-${name}-dev`,
    for: ['bench'],
    present: () => existsSync(`/usr/share/gocode/src/github.com/hashicorp/${name}`),
    without: 'the comparison with hashicorp/raft',
  })),
  {
    name: 'golang-github-hashicorp-memberlist-dev',
    for: ['bench'],
    present: () => existsSync('/usr/share/gocode/src/github.com/hashicorp/memberlist'),
    without: 'the comparison with hashicorp/memberlist',
  },
  ...Object.entries({ ...HOST_TOOLS, ...VERBS_TOOLS }).map(([name, path]) => ({
    name,
    for: name in HOST_TOOLS ? ['verbs', 'kvm'] : ['verbs'],
    present: () => existsSync(path),
    without: 'the tests in a guest kernel',
  })),
  { name: 'chromium', for: ['test'], present: () => onPath('chromium'), without: 'the tests of web pages in a browser' },
  { name: 'linux-perf', for: ['bench'], present: () => onPath('perf'), without: 'the count of fsyncs per commit' },
  { name: 'iperf3', for: ['bench'], present: () => onPath('iperf3'), without: 'the comparison with iperf3' },
  { name: 'zstd', for: ['bench'], present: () => onPath('zstd'), without: 'the comparison with zstd --patch-from' },
  ...['lz4', 'xdelta3', 'bsdiff', 'rsync', 'rclone', 'casync'].map((name) => ({
    name,
    for: ['bench'],
    present: () => onPath(name),
    without: `the comparison with ${name}`,
  })),
  { name: 'restic', for: LABS, present: () => onPath('restic'), without: 'backups to a repository, and the comparison with restic' },
  { name: 'borgbackup', for: ['bench'], present: () => onPath('borg'), without: 'the comparison with borg' },
]

/**
 * Installs what is missing for a purpose by apt if this is Debian and we are root, and says what is not available without the rest. It
 * never fails: everything works without these packages, only slower or with less.
 *
 * @param {string} purpose
 */
export function installSystemPackages(purpose) {
  // They are all of Linux. Elsewhere the build of the addon says by itself what it lacks.
  if (process.platform !== 'linux') return
  const wanted = PACKAGES.filter((one) => one.for.includes(purpose))
  const missing = wanted.filter((one) => !one.present())
  if (missing.length === 0) return
  const names = missing.map((one) => one.name)
  const obstacle = whyNotApt(names)
  if (obstacle === undefined) {
    aptInstall(names)
    stopServices(missing.flatMap((one) => one.service ?? []))
  }
  const gone = missing.filter((one) => !one.present())
  for (const one of gone) console.log(`setup: ${one.name} is not here: going without ${one.without}`)
  if (gone.length > 0 && obstacle !== undefined) console.log(`setup: not installing them: ${obstacle}`)
}

function whyNotApt(names) {
  if (!isDebian()) return 'this is not Debian; install their like with your own package system'
  if (process.getuid?.() !== 0) return `not root; as root: apt-get install ${names.join(' ')}`
  return undefined
}

function isDebian() {
  if (!existsSync('/etc/os-release') || !onPath('apt-get')) return false
  return /^(ID|ID_LIKE)=.*\bdebian\b/m.test(readFileSync('/etc/os-release', 'utf8'))
}

function aptInstall(names) {
  console.log(`setup: apt-get install ${names.join(' ')}`)
  const install = ['install', '-y', '--no-install-recommends']
  aptGet('update')
  // A QEMU that is there keeps its version, and gets the tools that match it.
  if (names.includes(QEMU[0]) && enableBackports()) aptGet(...install, '-t', BACKPORTS, ...QEMU)
  aptGet(...install, ...names)
}

/** Returns whether apt offers the backports of Debian 12. If it does not know them yet, they are added from the mirror that it uses. */
function enableBackports() {
  const mirrorOf = (release) =>
    spawnSync('apt-get', ['indextargets', '--format', '$(REPO_URI)', `Codename: ${release}`, 'Identifier: Packages'], {
      encoding: 'utf8',
    }).stdout.match(/^\S+/)?.[0]
  if (!/^VERSION_CODENAME=bookworm$/m.test(readFileSync('/etc/os-release', 'utf8'))) return false
  if (mirrorOf(BACKPORTS) !== undefined) return true
  const mirror = mirrorOf('bookworm')
  if (mirror === undefined || existsSync(BACKPORTS_SOURCE)) return false
  console.log(`setup: adding ${BACKPORTS_SOURCE} for a newer QEMU`)
  writeFileSync(BACKPORTS_SOURCE, `deb ${mirror} ${BACKPORTS} main\n`)
  aptGet('update')
  if (mirrorOf(BACKPORTS) !== undefined) return true
  console.log(`setup: the mirror has no ${BACKPORTS}: removing that file, and taking QEMU 7.2`)
  rmSync(BACKPORTS_SOURCE)
  return false
}

function aptGet(step, ...words) {
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  const patience = ['-o', 'Acquire::http::Timeout=20', '-o', 'Acquire::Retries=1']
  const { status, stderr } = spawnSync('apt-get', ['-qq', ...patience, step, ...words], { env, encoding: 'utf8' })
  if (status !== 0) console.log(`setup: apt-get ${step} ended with ${status}: ${stderr?.trim()}`)
}

/** Stops services that Debian started when it installed them. Tests start servers of their own, and nobody asked for one that stays. */
function stopServices(names) {
  if (names.length > 0 && existsSync('/run/systemd/system')) spawnSync('systemctl', ['disable', '--now', ...names])
}

function onPath(command) {
  return (process.env['PATH'] ?? '').split(delimiter).some((folder) => folder !== '' && existsSync(join(folder, command)))
}
