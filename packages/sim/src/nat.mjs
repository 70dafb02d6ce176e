// This file is JavaScript, because the benchmarks load it without a build. nat.d.mts documents it.
import { execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { startProcess } from './process.mjs'

const PUBLIC = '198.51.100'
const PRIVATE = '192.168.1'
/** Public hosts send the rest to this neighbour, which does not exist. So a private address gets no answer, as on the internet. */
const NOWHERE = 254

const ROUTER = `
ip link add switch type bridge; ip address add ${PRIVATE}.1/24 dev switch; ip link set switch up
echo 1 > /proc/sys/net/ipv4/ip_forward
nft 'table ip home {
  chain out { type nat hook postrouting priority 100; oifname "eth0" masquerade; }
  chain through { type filter hook forward priority 0; ct state invalid drop; iifname "eth0" ct state new drop; }
  chain own { type filter hook input priority 0; iifname "eth0" drop; }
}'
echo 0 > /proc/sys/net/netfilter/nf_conntrack_tcp_loose`

export function natLabObstacle() {
  if (process.platform !== 'linux') return 'the NAT lab needs Linux'
  if (process.getuid() !== 0) return 'the NAT lab needs root'
  for (const [program, name] of Object.entries({ nsenter: 'util-linux', ip: 'iproute2', nft: 'nftables' }))
    if (spawnSync(program, ['-V']).error) return `the NAT lab needs ${program}: apt-get install ${name}`
  const { status, stderr } = spawnSync('unshare', ['--net', '--mount', 'sh', '-ec', ROUTER], { encoding: 'utf8' })
  return status === 0 ? undefined : `the NAT lab needs network namespaces, bridges and NAT, and this system refuses: ${stderr?.trim()}`
}

export async function openNatLab() {
  const obstacle = natLabObstacle()
  if (obstacle !== undefined) throw new Error(obstacle)
  const lab = new Lab()
  lab.internet = await lab.add(Host)
  await lab.internet.run('ip link add switch type bridge; ip link set switch up')
  return lab
}

class Lab {
  internet
  /** What ends with the lab. */
  resources = []
  #lastNumber = 0

  /** Makes a namespace, which lasts while `cat` waits for input from this process. */
  async add(Kind) {
    const holder = spawn('unshare', ['--net', '--mount', 'sh', '-c', 'ip link set lo up; echo; exec cat'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const exited = once(holder, 'exit')
    this.resources.push({ [Symbol.asyncDispose]: () => (holder.stdin.destroy(), exited) })
    await Promise.race([once(holder.stdout, 'data'), exited])
    if (holder.exitCode !== null) throw new Error('the system refused another network namespace')
    return new Kind(this, holder.pid)
  }

  nextAddress() {
    if (this.#lastNumber + 1 === NOWHERE) throw new RangeError(`the lab has only ${NOWHERE - 1} public addresses`)
    return `${PUBLIC}.${++this.#lastNumber}`
  }

  async addPublicHost(Kind = Host) {
    const host = await this.add(Kind)
    await host.plugInto(this.internet)
    await host.setPublicAddress(this.nextAddress())
    return host
  }

  async addRouter() {
    const router = await this.addPublicHost(Router)
    await router.run(ROUTER)
    return router
  }

  async [Symbol.asyncDispose]() {
    await Promise.all(this.resources.splice(0).map((resource) => resource[Symbol.asyncDispose]()))
  }
}

class Host {
  address
  /** The host that has the switch into which this one is plugged. */
  #uplink

  constructor(lab, pid) {
    this.lab = lab
    this.pid = pid
    this.namespace = `/proc/${pid}/ns/net`
  }

  command(command) {
    return ['nsenter', `--net=${this.namespace}`, ...command]
  }

  async run(script) {
    const [program, ...words] = this.command(['sh', '-ec', script])
    return (await promisify(execFile)(program, words)).stdout
  }

  startNode(words, options) {
    const started = startProcess(this.command([process.execPath, ...words]), options)
    this.lab.resources.push(started)
    return started
  }

  async cut() {
    await this.#uplink.run(`ip link set to${this.pid} nomaster`)
  }

  async mend() {
    await this.#uplink.run(`ip link set to${this.pid} master switch`)
  }

  async plugInto(uplink) {
    if (this.#uplink) await this.run('ip link delete eth0')
    this.#uplink = uplink
    await uplink.run(`ip link add to${this.pid} type veth peer name eth0 netns ${this.pid}; ip link set to${this.pid} master switch up`)
    // Without IPv6, whose addresses appear a moment later, the host's addresses change only when the test says so.
    await this.run('ip link set eth0 addrgenmode none; ip link set eth0 up')
  }

  /** The kernel forgets the masqueraded flows of an address that is removed. */
  async setPublicAddress(address) {
    this.address = address
    await this.run(`ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0
      ip route replace default via ${PUBLIC}.${NOWHERE}; ip neighbour replace ${PUBLIC}.${NOWHERE} lladdr 02:00:00:00:00:fe dev eth0`)
  }
}

class HiddenHost extends Host {
  async moveTo(router, address) {
    await this.plugInto(router)
    this.address = address
    await this.run(`ip address add ${address}/24 dev eth0; ip route add default via ${PRIVATE}.1`)
    // The address may have belonged to another interface a moment ago.
    await router.run('ip neighbour flush dev switch')
  }
}

class Router extends Host {
  #nextNumber = 10

  async addHiddenHost(address = `${PRIVATE}.${this.#nextNumber++}`) {
    const host = await this.lab.add(HiddenHost)
    await host.moveTo(this, address)
    return host
  }

  async forgetIdleFlows(afterSeconds) {
    const names = ['tcp_timeout_established', 'udp_timeout', 'udp_timeout_stream']
    await this.run(names.map((name) => `echo ${afterSeconds} > /proc/sys/net/netfilter/nf_conntrack_${name}`).join('\n'))
  }

  forgetFlows() {
    return this.setPublicAddress(this.address)
  }

  renumber() {
    return this.setPublicAddress(this.lab.nextAddress())
  }
}
