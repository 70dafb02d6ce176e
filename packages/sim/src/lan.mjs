// This file is JavaScript, because benchmarks load it without a build. lan.d.mts documents it.
import { execFileSync, spawn } from 'node:child_process'
import { on, once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'

const HOSTS = ['a', 'b', 'c']
const HELPER = '/usr/lib/qemu/qemu-bridge-helper'
const DNSMASQ = '/usr/sbin/dnsmasq'
/** Keeps namespaces until its input ends, and then ends the processes in them. */
const HOLD = `echo; read -r _
for pid in $(find /proc/[0-9]*/ns/net -lname "net:?$(stat -Lc %i /proc/self/ns/net)?" 2>/dev/null | cut -d/ -f3); do
  [ "$pid" = $$ ] || kill -9 "$pid" 2>/dev/null
done`
/** What root does once on a host. Only the host's own mounts see it. */
const SET_UP = `mount -t sysfs sys /sys
mount -t tmpfs own "$OWN"; mkdir "$OWN/etc" "$OWN/work"
mount -t overlay etc -o "lowerdir=/etc,upperdir=$OWN/etc,workdir=$OWN/work" /etc
mkdir -p /etc/qemu; echo 'allow br0' >/etc/qemu/bridge.conf
install -m 4755 ${HELPER} "$OWN/helper"; mount --bind "$OWN/helper" ${HELPER}
mknod -m 666 "$OWN/tun" c 10 200; mount --bind "$OWN/tun" /dev/net/tun
ip link add br0 type bridge; ip link set eth0 master br0
for card in lo eth0 eth1 br0; do ip link set $card up; done`
const INIT = `#!/bin/busybox sh
/bin/busybox sed -i "s/10.0.2.15/\${address:-10.0.2.15}/; s|^httpd |/lan-servers \\\\& httpd |" /init
exec /init
`

export const canOpenLan = process.getuid?.() === 0 && [HELPER, DNSMASQ, '/sbin/bridge', '/usr/bin/gcc', '/dev/net/tun'].every(existsSync)

export async function openLan(directory, shared = {}) {
  const holders = new Map()
  const command = (place, words) => ['nsenter', '-t', `${holders.get(place).pid}`, '-n', '-m', '--wd=.', ...words]
  const start = (words, stdio) => spawn('nsenter', command('switch', words).slice(1), { stdio })
  const shell = (place, script, env = {}) =>
    execFileSync('nsenter', command(place, ['sh', '-ec', script]).slice(1), { encoding: 'utf8', env: { ...process.env, ...env } })
  const addressOf = (host) => `10.9.0.${HOSTS.indexOf(host) + 1}`
  const close = () => Promise.all([...holders.values()].map(({ ended, stdin }) => stdin.end() && ended))
  try {
    for (const place of ['switch', ...HOSTS]) {
      const holder = spawn('unshare', ['--net', '--mount', 'sh', '-c', HOLD], { stdio: ['pipe', 'pipe', 'inherit'], detached: true })
      holders.set(place, { pid: holder.pid, stdin: holder.stdin.on('error', () => undefined), ended: once(holder, 'exit') })
      if ((await holder.stdout[Symbol.asyncIterator]().next()).done) throw new Error('unshare has refused the namespaces of the lab')
    }
    shell(
      'switch',
      `ip link set lo up; ip link add lan up type bridge; ip link set lan address 52:55:0a:00:02:02; ip link add nodes up type bridge
      ip address add 10.0.2.2/24 dev lan; ip address add fd00:2::2/64 dev lan nodad; ip address add 10.9.0.254/24 dev nodes`,
    )
    // The switch would follow its own router advertisements, and clients would then come from a second address.
    shell('switch', 'echo 0 >/proc/sys/net/ipv6/conf/lan/accept_ra')
    const OWN = join(directory, 'own')
    mkdirSync(OWN)
    for (const host of HOSTS) {
      for (const [card, network] of ['lan', 'nodes'].entries()) {
        const peer = `name eth${card} address 52:55:00:00:0${card}:0${host} netns ${holders.get(host).pid}`
        shell('switch', `ip link add ${network}-${host} up master ${network} type veth peer ${peer}`)
      }
      shell(host, `${SET_UP}; ip address add ${addressOf(host)}/24 dev eth1`, { OWN })
      for (const [name, FROM] of Object.entries(shared)) {
        const make = statSync(FROM).isDirectory() ? 'mkdir -p' : 'touch'
        shell(host, `[ -e "$TO" ] || ${make} "$TO"; mount --bind -o ro "$FROM" "$TO"`, { FROM, TO: join(directory, name) })
      }
    }
  } catch (error) {
    await close()
    throw error
  }
  /** Asks a process on the switch, which may answer with a socket. */
  const ask = async (question, handle) => {
    const child = start([process.execPath, join(import.meta.dirname, 'lan-sockets.mjs')], ['ignore', 'inherit', 'inherit', 'ipc'])
    child.send(question, handle)
    for await (const [, socket] of on(child, 'message', { close: ['exit'] })) return socket
    throw new Error('the process on the switch has ended')
  }
  return {
    command,
    shell,
    addressOf,
    cut: (one) =>
      void shell('switch', HOSTS.map((host) => `ip link set nodes-${host} ${host === one ? 'nomaster' : 'master nodes'}`).join(';')),
    serveDhcp() {
      const leases = join(directory, 'leases')
      writeFileSync(leases, '')
      const ranges = ['--dhcp-range=10.0.2.100,10.0.2.199', '--dhcp-range=fd00:2::,ra-only', '--enable-ra', '--no-ping']
      start(
        [DNSMASQ, '--no-daemon', '--conf-file=/dev/null', '--port=0', '--interface=lan', `--dhcp-leasefile=${leases}`, ...ranges],
        'ignore',
      )
      return () => [...readFileSync(leases, 'utf8').matchAll(/^\d+ (\S+) ([\d.]+) /gm)].map(([, mac, address]) => ({ mac, address }))
    },
    async forward(host, port) {
      const server = createServer()
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const own = server.address().port
      await ask({ host, port }, server)
      server.close()
      return own
    },
    udp: (type) => ask({ type }),
    watch(listener) {
      const monitor = start(['/sbin/bridge', 'monitor', 'fdb'], ['ignore', 'pipe', 'inherit'])
      createInterface({ input: monitor.stdout }).on('line', (line) => {
        const [, mac, host] = /^(\S+) dev lan-(\w) (?!.*permanent)/.exec(line) ?? []
        if (mac !== undefined) listener(mac, host)
      })
    },
    [Symbol.asyncDispose]: async () => void (await close()),
  }
}

export function addLanServers(folder) {
  const [initrd, program] = ['initrd', 'lan-servers'].map((name) => join(folder, name))
  execFileSync('gcc', ['-O2', '-static', '-o', program, join(import.meta.dirname, 'lan-guest.c')])
  // The kernel unpacks one archive of the format newc after the other.
  const padded = (bytes) => Buffer.concat([bytes], Math.ceil(bytes.length / 4) * 4)
  const entry = (name, content) => {
    const fields = [0, 0o100755, 0, 0, 1, 0, content.length, 0, 0, 0, 0, name.length + 1, 0]
    return [Buffer.from(`070701${fields.map((field) => field.toString(16).padStart(8, '0')).join('')}${name}\0`), content].map(padded)
  }
  const files = { 'lan-init': Buffer.from(INIT), 'lan-servers': readFileSync(program), 'TRAILER!!!': Buffer.alloc(0) }
  const whole = Buffer.concat([padded(readFileSync(initrd)), ...Object.entries(files).flatMap((file) => entry(...file))])
  // It is a link into the cache.
  rmSync(initrd)
  writeFileSync(initrd, whole)
}
