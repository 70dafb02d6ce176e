import { execFile } from 'node:child_process'
import { accessSync, constants, existsSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { codeOf, messageOf, whyNotHere } from '@dwcp/base'
import { machineError } from '../errors.js'

/** What this host offers to virtual machines. */
export interface MachineHost {
  /** The version of QEMU, such as `10.0.2`. Absent if it cannot be run. */
  readonly version?: string
  /** The accelerator that `auto` stands for. */
  readonly accelerator: 'kvm' | 'tcg'
  /** Why KVM cannot be used. */
  readonly whyNoKvm?: string
  /** Why no machine can run here, and what to install. Absent if they can. */
  readonly problem?: string
  /** The machine types, each with the versioned type that it stands for. */
  readonly types: Readonly<Record<string, string>>
}

const QEMU = 'qemu-system-x86_64'
/** RHEL and its like have no other QEMU, and keep this one off the PATH. */
const RHEL_QEMU = '/usr/libexec/qemu-kvm'
const ANSWER_TIMEOUT_MS = 30_000
const OLDEST = '7.2'
const INSTALL = `install QEMU ${OLDEST} or later (on Debian and Ubuntu: apt install qemu-system-x86 qemu-utils)`

/** The program that runs machines. */
export function qemuProgram(fallback: string = RHEL_QEMU): string {
  return qemuPath(fallback) === fallback && existsSync(fallback) ? fallback : QEMU
}

/** The file of {@link qemuProgram}, if there is one. */
export function qemuPath(fallback: string = RHEL_QEMU): string {
  const paths = (process.env['PATH'] ?? '').split(':').map((folder) => join(folder, QEMU))
  return paths.find((path) => existsSync(path)) ?? fallback
}

/** Asks the programs of QEMU what they are. It never rejects. */
export async function inspectHost(): Promise<MachineHost> {
  const problem = whyNotHere('virtual machines')
  if (problem !== undefined) return { accelerator: 'tcg', whyNoKvm: problem, types: {}, problem }
  const whyNoKvm = findKvmObstacle()
  const host = whyNoKvm === undefined ? ({ accelerator: 'kvm' } as const) : ({ accelerator: 'tcg', whyNoKvm } as const)
  try {
    const [about, list] = await Promise.all([
      runTool(qemuProgram(), ['--version']),
      runTool(qemuProgram(), ['-machine', 'help']),
      runTool('qemu-img', ['--version']),
    ])
    const [version = '0'] = /\d+\.\d+(\.\d+)?/.exec(about) ?? []
    const rows = [...list.matchAll(/^(\S+) {2,}(?:.*\(alias of (\S+)\))?/gm)]
    const types = Object.fromEntries(rows.map(([, name = '', target = name]) => [name, target]))
    return { ...host, version, types, ...(isBefore(version, OLDEST) && { problem: `QEMU ${version} is too old: ${INSTALL}` }) }
  } catch (error) {
    return { ...host, types: {}, problem: messageOf(error) }
  }
}

export function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0
}

/** Runs a program of QEMU to its end, and returns what it has printed. One that is given `input` must answer it in time. */
export async function runTool(command: string, values: readonly string[], input?: string): Promise<string> {
  try {
    const running = promisify(execFile)(command, values, input === undefined ? {} : { timeout: ANSWER_TIMEOUT_MS, killSignal: 'SIGKILL' })
    // A program that ends early says why by its status. Its input stays open, since QEMU drops the commands of a monitor that closes.
    if (input !== undefined) running.child.stdin?.on('error', () => undefined).write(input)
    return (await running).stdout
  } catch (error) {
    if (codeOf(error) === 'ENOENT') throw machineError('ERR_MACHINE_HOST', `${command} is missing: ${INSTALL}`, error)
    // The first line of the message only repeats the command.
    throw machineError(
      'ERR_MACHINE_QEMU',
      messageOf(error)
        .replace(/^Command failed: .*\n(?=.)/, '')
        .trim(),
      error,
    )
  }
}

function findKvmObstacle(): string | undefined {
  if (process.arch !== 'x64') return `this host is ${process.arch}, and the guests are x64`
  if (!existsSync('/dev/kvm')) return 'there is no /dev/kvm'
  // Hypervisors without support by the processor, such as PVM, offer /dev/kvm too. Ordinary guests hang under them.
  if (!['kvm_intel', 'kvm_amd'].some((name) => existsSync(`/sys/module/${name}`))) return '/dev/kvm is not backed by VT-x or AMD-V'
  try {
    accessSync('/dev/kvm', constants.R_OK | constants.W_OK)
    return undefined
  } catch {
    return 'this user may not open /dev/kvm: add it to the group kvm'
  }
}
