import { spawn } from 'node:child_process'
import { EventEmitter, on, once } from 'node:events'
import { createInterface } from 'node:readline'
import type { GuestDefinition } from '@dwcp/cli/internal/guest'

export const QEMU = 'qemu-system-x86_64'

/** The network card that a node gives a machine with `ports`. It is on the tap of `joinByVxlan`, without offloads. */
export const PORTS_CARD: readonly string[] = [
  ['-netdev', 'tap,id=net,ifname=tap0,script=no,downscript=no,vnet_hdr=off'],
  ['-device', 'virtio-net-pci,netdev=net,mac=52:54:00:12:34:56,host_mtu=9000,guest_announce=off,romfile='],
].flat()

type Fields = Readonly<Record<string, unknown>>

/** A QEMU that no node knows. It is controlled by QMP over its standard streams. */
export interface PlainQemu extends AsyncDisposable {
  readonly pid: number
  call(command: string, parameters?: Fields): Promise<Fields>
  /** Resolves to the data of the next such event that `isWanted` accepts. */
  until(event: string, isWanted: (data: Fields) => boolean): Promise<Fields>
}

export interface PlainQemuOptions {
  /** The folder of the definition. */
  readonly folder: string
  /** The qcow2 file of each disk. The block nodes are named `disk0`, `disk1` and so on. */
  readonly disks: readonly string[]
  /** Whether another QEMU hands these very files over. The host's page cache then stays, since dropping it would lengthen the pause. */
  readonly sharesDisks?: boolean
  readonly args?: readonly string[]
  /** Wraps the command line to run it in the WAN lab. */
  readonly around?: (command: readonly string[]) => readonly string[]
}

/** Starts the machine with the devices that a node would give it, so that both can load the same saved state. */
export async function startPlainQemu(definition: GuestDefinition, options: PlainQemuOptions): Promise<PlainQemu> {
  const { folder, disks, args = [], sharesDisks = false, around = (command) => command } = options
  const drives = disks.flatMap((file, index) => [
    '-blockdev',
    JSON.stringify({
      driver: 'qcow2',
      'node-name': `disk${index}`,
      discard: 'unmap',
      file: { driver: 'file', filename: file, 'drop-cache': !sharesDisks },
    }),
    '-device',
    `virtio-blk-pci,drive=disk${index}`,
  ])
  const machine = [
    '-machine',
    'pc,suppress-vmdesc=on',
    '-accel',
    definition.accelerator,
    '-m',
    definition.memory.replace('KiB', 'K'),
    '-display',
    'none',
  ]
  const [program = QEMU, ...words] = around([QEMU, ...machine, '-serial', 'null', '-qmp', 'stdio', ...drives, ...definition.args, ...args])
  const child = spawn(program, words, { cwd: folder, stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const messages = new EventEmitter()
  createInterface({ input: child.stdout }).on('line', (line) => {
    const message = JSON.parse(line)
    messages.emit(String(message.event ?? message.id), message.event === undefined ? message : message.data)
  })
  const until: PlainQemu['until'] = (name, isWanted) => {
    const wanted = async (): Promise<Fields> => {
      for await (const [data] of on(messages, name)) if (isWanted(data)) return data
      return {}
    }
    return Promise.race([wanted(), exited.then(() => Promise.reject(new Error('QEMU has ended; its reason stands above')))])
  }
  let calls = 0
  const call: PlainQemu['call'] = async (execute, parameters = {}) => {
    child.stdin.write(`${JSON.stringify({ execute, arguments: parameters, id: ++calls })}\n`)
    const answer = await until(String(calls), () => true)
    if ('error' in answer) throw new Error(`QEMU refused ${execute}: ${JSON.stringify(answer['error'])}`)
    return Object(answer['return'])
  }
  await call('qmp_capabilities')
  return {
    pid: child.pid ?? 0,
    call,
    until,
    async [Symbol.asyncDispose]() {
      child.stdin.on('error', () => undefined).write('{"execute":"quit"}\n')
      await exited
    },
  }
}

/** Turns these capabilities on, and lifts QEMU's default limit of 128 MiB/s. */
export async function prepareMigration(qemu: PlainQemu, capabilities: readonly string[], parameters: Fields = {}): Promise<void> {
  await qemu.call('migrate-set-capabilities', {
    capabilities: ['events', ...capabilities].map((capability) => ({ capability, state: true })),
  })
  await qemu.call('migrate-set-parameters', { 'max-bandwidth': 2 ** 40, ...parameters })
}

/** Resolves when the migration has this state. @throws an error if it fails first. */
export async function migrationReaches(qemu: PlainQemu, wanted: string): Promise<void> {
  const { status } = await qemu.until('MIGRATION', (data) => data['status'] === wanted || data['status'] === 'failed')
  if (status === 'failed') throw new Error(`QEMU's migration failed: ${JSON.stringify(await qemu.call('query-migrate'))}`)
}
