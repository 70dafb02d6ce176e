// What a host needs to put a guest on a bridge. QEMU's helper makes the tap device, so that the node needs no privilege of its own.
import { accessSync, closeSync, constants, existsSync, statSync } from 'node:fs'
import { messageOf, readFileLimited } from '@dwcp/base'
import { borrowDescriptor } from '@dwcp/native-rdma/internal/pipe'
import * as v from 'valibot'
import { TUN, tapDescriptorsOf } from '../network/bridge-card.js'
import { Bridge } from './definition.js'
import { qemuProgram, runTool } from './host.js'

/** Something that keeps this user from putting a machine on a bridge. */
export interface BridgeLack {
  readonly problem: string
  /** What root does about it on Debian. */
  readonly remedy: string
  /** Machines can use the bridge all the same, or at least those that are not durable. */
  readonly isTolerable?: boolean
}

/** Where Debian and Arch, Fedora and SUSE, and QEMU itself keep the helper. */
const HELPERS = ['/usr/lib/qemu', '/usr/libexec', '/usr/lib', '/usr/local/libexec'].map((folder) => `${folder}/qemu-bridge-helper`)
const RULES = '/etc/qemu/bridge.conf'
const QUIT = '{"execute":"qmp_capabilities"}{"execute":"quit"}'
/** How long the process of a trial lives. */
const ORPHAN_SECONDS = 10
const IFF_UP = 1
const SET_USER_ID = 0o4000

/** Has a QEMU without a guest join a bridge for a moment. If that fails, this says all that the host lacks. It never rejects. */
export async function inspectBridge(name: string): Promise<readonly BridgeLack[]> {
  if (!v.is(Bridge, name))
    return [{ problem: `${JSON.stringify(name)} is not the name of a bridge`, remedy: '"ip link show type bridge" lists them' }]
  const failure = (await lackOfBridge(name)) ?? (await tryToJoin(name))
  if (failure === undefined) return [await delayOf(name), await lackForDurable()].filter((lack) => lack !== undefined)
  const lacks = await visibleLacks(name)
  return lacks.length > 0 ? lacks : [failure]
}

/** What files tell without a trial, which is quick. */
export async function visibleLacks(name: string): Promise<readonly BridgeLack[]> {
  return [await lackOfBridge(name), await lackOfHelper(), await lackOfRule(name), lackOfTun()].filter((lack) => lack !== undefined)
}

/** What is wrong with the bridge itself, which may change at any time. */
export const faultOfBridge = async (name: string): Promise<BridgeLack | undefined> => (await lackOfBridge(name)) ?? delayOf(name)

/**
 * The node writes the frames of a durable guest to QEMU's tap device. A QEMU that outlives its node is no child of the next one, which
 * Yama minds, so this tries an orphan.
 */
export async function lackForDurable(): Promise<BridgeLack | undefined> {
  const orphan = await runTool('/bin/sh', ['-c', `sleep ${ORPHAN_SECONDS} >/dev/null 2>&1 & echo $!`]).then(Number, () => undefined)
  const descriptor = orphan === undefined ? undefined : borrowDescriptor(orphan, 1)
  if (descriptor !== undefined) return void closeSync(descriptor)
  return {
    problem: 'a durable machine on a bridge needs the native addon and the right to trace its QEMU, and this process lacks one of them',
    remedy: 'install the addon, set kernel.yama.ptrace_scope to 0 in /etc/sysctl.d, or give a container CAP_SYS_PTRACE',
    isTolerable: true,
  }
}

async function lackOfBridge(name: string): Promise<BridgeLack | undefined> {
  // Unlike /sys, this file follows the network namespace of the process.
  const devices = (await textOf('/proc/self/net/dev')).split('\n').map((line) => line.split(':', 1)[0]?.trim())
  const lasting = `give ${name} "bridge_ports" in /etc/network/interfaces (apt install bridge-utils), and run ifup ${name}`
  if (!devices.includes(name)) return { problem: `this host has no bridge ${name}`, remedy: lasting }
  const flags = await textOf(`/sys/class/net/${name}/flags`)
  if (flags === '') return undefined
  if (!existsSync(`/sys/class/net/${name}/bridge`))
    return { problem: `${name} is not a bridge`, remedy: `make a bridge that has ${name} among its ports, and name that` }
  return Number(flags) & IFF_UP ? undefined : { problem: `the bridge ${name} is down`, remedy: `ip link set ${name} up` }
}

/** The spanning tree blocks a new port for twice the forward delay, and each move makes a new one. */
async function delayOf(name: string): Promise<BridgeLack | undefined> {
  if (Number(await textOf(`/sys/class/net/${name}/bridge/stp_state`)) === 0) return undefined
  const problem = `${name} runs the spanning tree protocol, which cuts a guest off for up to 30 s after each start, move and failover`
  const remedy = `ip link set ${name} type bridge stp_state 0, and "bridge_stp off" in /etc/network/interfaces`
  return { problem, remedy, isTolerable: true }
}

/** The names of a QEMU's tap devices. */
export async function tapsOf(pid: number): Promise<readonly string[]> {
  const infos = await Promise.all(tapDescriptorsOf(pid).map((descriptor) => textOf(`/proc/${pid}/fdinfo/${descriptor}`)))
  return infos.flatMap((info) => /^iff:\s*(\S+)/m.exec(info)?.[1] ?? [])
}

/** Says why a guest with these tap devices is cut off from its bridge. A bridge that is made anew has lost its ports. */
export async function whyOffBridge(name: string, taps: readonly string[]): Promise<string | undefined> {
  const lack = await lackOfBridge(name)
  if (lack !== undefined) return `${lack.problem}: move it, or mend that`
  if (taps.some((tap) => existsSync(`/sys/class/net/${name}/brif/${tap}`))) return undefined
  const loose = taps.find((tap) => existsSync(`/sys/class/net/${tap}`) && !existsSync(`/sys/class/net/${tap}/master`))
  return loose && `${loose} is no port of ${name}: move it, or type "ip link set ${loose} master ${name}" as root`
}

function tryToJoin(name: string): Promise<BridgeLack | undefined> {
  const bare = ['-machine', 'none', '-nodefaults', '-no-user-config', '-display', 'none', '-qmp', 'stdio']
  return runTool(qemuProgram(), [...bare, '-netdev', `bridge,id=trial,br=${name}`], QUIT).then(
    () => undefined,
    (error: unknown) => ({
      problem: `QEMU cannot join ${name}: ${messageOf(error).replaceAll('\n', '; ')}`,
      remedy: `look for a "deny" in ${RULES}, and for a container without CAP_NET_ADMIN`,
    }),
  )
}

async function lackOfHelper(): Promise<BridgeLack | undefined> {
  const helper = HELPERS.find((path) => existsSync(path))
  if (helper === undefined) return { problem: 'QEMU’s bridge helper is missing', remedy: 'apt install qemu-system-common' }
  if (process.getuid?.() === 0) return undefined
  if (/^NoNewPrivs:\s*1/m.test(await textOf('/proc/self/status')))
    return {
      problem: `${helper} cannot gain its right, since this process may gain none`,
      remedy: 'take NoNewPrivileges, and the settings that imply it, out of its unit',
    }
  const { mode, uid } = statSync(helper)
  const isPrivileged =
    (uid === 0 && (mode & SET_USER_ID) !== 0) || (await runTool('/sbin/getcap', [helper]).catch(() => '')).includes('cap_net_admin')
  if (isPrivileged && mayUse(helper, constants.X_OK)) return undefined
  const group = (await runTool('id', ['-gn']).catch(() => 'GROUP')).trim()
  return {
    problem: `${helper} has no right to make a tap device for this user`,
    // An upgrade of the package would undo a chmod.
    remedy: `dpkg-statoverride --force-statoverride-add --update --add root ${group} 4750 ${helper}`,
  }
}

async function lackOfRule(name: string): Promise<BridgeLack | undefined> {
  if (existsSync(RULES) && !mayUse(RULES, constants.R_OK))
    return { problem: `this user cannot read ${RULES}`, remedy: `chmod 644 ${RULES}` }
  const rules = (await textOf(RULES)).split('\n').map((line) => line.trim().split(/\s+/))
  const says = (verb: string): boolean => rules.some(([word, what]) => word === verb && (what === name || what === 'all'))
  if (says('deny')) return { problem: `${RULES} denies ${name}`, remedy: `delete that line from ${RULES}` }
  if (says('allow') || rules.some(([word]) => word === 'include')) return undefined
  return { problem: `${RULES} does not allow ${name}`, remedy: `mkdir -p /etc/qemu && echo 'allow ${name}' >> ${RULES}` }
}

function lackOfTun(): BridgeLack | undefined {
  if (!existsSync(TUN)) return { problem: `${TUN} is missing`, remedy: `modprobe tun, or give a container --device ${TUN}` }
  // The helper keeps only one capability, and opens the device as its caller.
  return mayUse(TUN, constants.R_OK | constants.W_OK) ? undefined : { problem: `this user cannot open ${TUN}`, remedy: `chmod 666 ${TUN}` }
}

function mayUse(path: string, mode: number): boolean {
  try {
    accessSync(path, mode)
    return true
  } catch {
    return false
  }
}

/** Empty if the file cannot be read. */
const textOf = (path: string): Promise<string> => readFileLimited(path, { maxBytes: 4 << 20 }).then(String, () => '')
