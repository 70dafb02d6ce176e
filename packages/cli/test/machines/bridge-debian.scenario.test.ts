// Debian as a durable machine in the LAN lab, under nodes that are not root. `npm run test:machines -- lan` makes its image.
import { chownSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { eventuallyWithin } from '@dwcp/compliance'
import type { WorkloadStatus } from '@dwcp/core'
import { type LanLab, openLan } from '@dwcp/sim/lan'
import { expect, test } from 'vitest'
import { openGuestLab } from '../../src/guest.ts'
import { LanWatch } from './lan-watch.ts'
import { HOSTS, type HostName, ThreeHosts } from './three-hosts.ts'

/** A raw file system, beside the files `vmlinuz` and `initrd`. */
const IMAGE = process.env['DWCP_DEBIAN_IMAGE'] ?? ''
const NOBODY = 65_534
const AS_NOBODY = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups', process.execPath]
const KERNEL =
  'console=ttyS0 quiet no_timer_check root=/dev/vda rw net.ifnames=0 systemd.mask=timers.target systemd.mask=postgresql@15-main.service'
/** The guest answers each datagram, of either protocol, with its boot and the client's address. It gives its static address up for DHCP. */
const SET_UP = String.raw`cat >/srv/echo <<'END'
use IO::Socket::IP; my $boot = qx(cat /proc/sys/kernel/random/boot_id); chomp $boot;
my $socket = IO::Socket::IP->new(LocalHost => '::', LocalPort => 7, Proto => 'udp', V6Only => 0);
while (my $peer = $socket->recv(my $text, 9000)) {
  my (undef, $client) = Socket::getnameinfo($peer, Socket::NI_NUMERICHOST);
  $socket->send("$text $boot $client", 0, $peer);
}
END
echo 'perl /srv/echo &' >>/etc/rc.local
printf 'auto eth0\niface eth0 inet dhcp\n' >/etc/network/interfaces.d/eth0
sync
setsid sh -c 'perl /srv/echo & sleep 1; ip -4 address flush dev eth0; dhclient eth0' </dev/null >/dev/null 2>&1 &`
const eventually = eventuallyWithin(1_200_000, 1000)

/** Sends a numbered datagram every 50 ms, and keeps the answers. */
async function keepAsking(lan: LanLab, address: string) {
  const socket = await lan.udp(address.includes(':') ? 'udp6' : 'udp4')
  const answers: { readonly number: number; readonly boot: string; readonly client: string }[] = []
  let asked = 0
  socket.on('message', (message) => {
    const [number, boot = '', client = ''] = String(message).split(' ')
    answers.push({ number: Number(number), boot, client })
  })
  const timer = setInterval(() => socket.send(`${++asked}`, 7, address, () => undefined), 50)
  return {
    answers,
    /** Waits for the answer to a later datagram, and returns its place among the answers. */
    next(): Promise<number> {
      const wanted = asked
      return eventually(() => {
        expect(answers.at(-1)?.number).toBeGreaterThan(wanted)
        return answers.length - 1
      })
    },
    [Symbol.dispose]() {
      clearInterval(timer)
      socket.close()
    },
  }
}

test.runIf(IMAGE)('Debian keeps its lease and its clients in a move and a failover', { timeout: 3_600_000 }, async () => {
  await using lab = await openGuestLab()
  const machines = join(lab.directory, 'machines')
  mkdirSync(machines)
  chownSync(lab.directory, NOBODY, NOBODY)
  const args = ['-nodefaults', ...lab.unpluggedArgs, '-kernel', '../debian/vmlinuz', '-initrd', '../debian/initrd', '-append', KERNEL]
  const disks = [{ size: '4GiB', from: `../debian/${basename(IMAGE)}` }]
  writeFileSync(join(machines, 'guest.json'), JSON.stringify({ memory: '384MiB', accelerator: 'tcg', bridge: 'br0', disks, args }))
  await using lan = await openLan(lab.directory, { debian: dirname(IMAGE) })
  const leases = lan.serveDhcp()
  await using hosts = new ThreeHosts(lab.directory, machines, () => ({ node: AS_NOBODY, env: { HOME: lab.directory } }), lan)
  const watch = new LanWatch(lan, hosts)
  await hosts.open()
  const replicaOf = async (owner: HostName): Promise<HostName | undefined> => {
    const [guest] = (await hosts.call<{ workloads: WorkloadStatus[] }>(owner, 'status')).workloads
    return HOSTS.find((name) => name !== owner && guest?.durable?.keepers.includes(name))
  }

  await eventually(() => hosts.call('a', 'run-machine', { machine: 'guest', durable: { takeOverMs: 10_000 } }))
  const atFirst = lab.through(await lan.forward('10.0.2.15', 80))
  const firstBoot = await eventually(() => atFirst.bootId())
  await atFirst.shell(SET_UP)
  await eventually(() => expect(leases()).toHaveLength(1))
  const [{ address, mac } = { address: '', mac: '' }] = leases()
  const guest = lab.through(await lan.forward(address, 80))
  const six = await eventually(() => guest.shell('ip -6 -o address show dev eth0 -tentative | grep -o "fd00:2:[0-9a-f:]*"'))
  using byFour = await keepAsking(lan, address)
  using bySix = await keepAsking(lan, six)
  const clients = [byFour, bySix]
  const next = (): Promise<number[]> => Promise.all(clients.map((client) => client.next()))
  await eventually(() => hosts.owner())
  const begins = await next()
  expect(clients.map(({ answers }) => answers.at(-1)?.client)).toEqual(['::ffff:10.0.2.2', 'fd00:2::2'])

  const to = (await replicaOf('a')) ?? expect.fail('it has no replica')
  const acrossMove = guest.shell('until [ -e /run/moved ]; do sleep 1; done; echo stayed', { timeoutMs: 900_000 })
  await hosts.call('a', 'fleet-migrate', { workload: 'guest', to, exceedDowntime: true })
  await guest.shell('touch /run/moved; echo written >/srv/note; sync')
  expect(await acrossMove).toBe('stayed')
  await next()
  for (const [at, { answers }] of clients.entries()) {
    const numbers = answers.slice(begins[at]).map(({ number }) => number)
    numbers.sort((one, other) => one - other)
    expect(numbers, 'each datagram of the move, once').toEqual(numbers.map((_, index) => (numbers[0] ?? 0) + index))
  }

  await eventually(() => hosts.owner())
  const successor = await replicaOf(to)
  {
    using _frozen = hosts.freeze(to, { node: true, guest: true })
    await eventually(() => expect(clients.map(({ answers }) => answers.at(-1)?.boot)).not.toContain(firstBoot))
  }
  const woken = clients.map(({ answers }) => answers.length)
  expect(await eventually(() => hosts.owner())).toBe(successor)
  await delay(2000)
  await next()
  expect(clients.flatMap(({ answers }, at) => answers.slice(woken[at]).filter(({ boot }) => boot === firstBoot))).toEqual([])
  expect(await guest.shell('cat /srv/note')).toBe('written')
  expect({ leases: leases(), macs: [...watch.macs], faults: watch.faults }).toEqual({ leases: [{ mac, address }], macs: [mac], faults: [] })
  expect(watch.places).toEqual(['a', to, successor])
})
