// Members with real QEMUs that run only their firmware. A test writes to their disks through a monitor, as a guest's driver would.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { killQemusIn } from '@dwcp/compliance'
import type { NodeOptions } from '@dwcp/core'
import { inspectHost, machineDirectory } from '@dwcp/core/internal/machines'
import { onTestFinished, type TestOptions } from 'vitest'
import type { BackupReport } from '../src/internal.ts'
import type { Members, TestMember } from './members.ts'

export const OPTIONS: TestOptions = { timeout: 240_000, skip: !!(await inspectHost()).problem }
export const MIB: number = 1 << 20
export const call = async ({ node }: TestMember, verb: string, args: object): Promise<BackupReport> =>
  (await node.operations.call(`backup.${verb}`, { ...args, ...(verb === 'restore' && { isConfirmed: true }) })) as BackupReport

export interface Host extends TestMember {
  readonly folder: string
  fileOf(machine: string, name: string): string
  /** What the guest would read from a file of the machine's directory. */
  read(machine: string, name: string): Buffer
  define(keys?: object): void
}

export async function startHost(
  members: Members,
  id: string,
  labels: Readonly<Record<string, string>> = {},
  options: Partial<NodeOptions> = {},
): Promise<Host> {
  const folder = join(members.home, `${id}-machines`)
  const disks = join(members.home, id, 'machines')
  mkdirSync(folder, { recursive: true })
  const member = await members.start(id, { machines: folder, labels, ...options })
  onTestFinished(async () => {
    await member.control.close()
    await member.node.close()
    killQemusIn(disks)
  })
  const fileOf = (machine: string, name: string): string => join(machineDirectory(disks, machine), name)
  return {
    ...member,
    folder,
    fileOf,
    read(machine, name) {
      execFileSync('qemu-img', ['convert', '-U', '-O', 'raw', fileOf(machine, name), join(members.home, 'raw')])
      return readFileSync(join(members.home, 'raw'))
    },
    define(keys) {
      // The firmware halts at once.
      writeFileSync(join(folder, 'rom'), Buffer.alloc(65536, 0xf4))
      const args = ['-nodefaults', '-bios', 'rom', '-qmp', 'unix:user.sock,server=on,wait=off']
      writeFileSync(join(folder, 'db.json'), JSON.stringify({ memory: '16392KiB', accelerator: 'tcg', args, ...keys }))
    },
  }
}

interface Monitor {
  ask(execute: string, values?: object): Promise<unknown>
  /** Does to a disk what a guest's driver would, by a command of qemu-io. */
  onDisk(disk: number, command: string): Promise<unknown>
}

export async function openMonitor({ folder }: Host): Promise<Monitor> {
  const socket = connect(join(folder, 'user.sock')).on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  await once(socket, 'connect')
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]()
  const ask = async (execute: string, values?: object): Promise<unknown> => {
    socket.write(JSON.stringify({ execute, arguments: values }))
    for (;;) {
      const { error, return: result } = JSON.parse((await lines.next()).value ?? '')
      if (error ?? result !== undefined) return error ? Promise.reject(new Error(error.desc)) : result
    }
  }
  await ask('qmp_capabilities')
  const onDisk = (disk: number, command: string): Promise<unknown> =>
    ask('human-monitor-command', { 'command-line': `qemu-io -d /machine/peripheral-anon/device[${disk}]/virtio-backend "${command}"` })
  return { ask, onDisk }
}
