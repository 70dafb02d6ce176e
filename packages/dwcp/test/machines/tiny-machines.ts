// Nodes with real QEMU machines whose guest is a firmware of a few instructions, so that it needs no time to boot.
import { execFile, execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { killQemusIn } from '@dwcp/compliance'
import type { Durability, HostingDriver, HostingTarget, HostTraits, ReplicaDisk } from '@dwcp/interface'
import { createQemuDriver, inspectHost, type MachineHost, machineDirectory } from '@dwcp/machines/internal'
import { expect, onTestFinished } from 'vitest'
import { type DwcpNode, type NodeOptions, startNode } from '../../src/index.ts'

export const host: MachineHost = await inspectHost()
export const qemuImg = async (...words: string[]): Promise<string> => (await promisify(execFile)('qemu-img', words)).stdout
export const MEMORY_BYTES: number = (16 << 20) + 8192

/** Writes a rising number into one page after the other from 1 to 5 MiB, at each tick of a timer or without a rest. */
function firmware(isRestless: boolean): Buffer {
  const start = [
    'fa 2e0f01168000 0f20c0 0c01 0f22c0 bb0800 8edb 24fe 0f22c0', // real mode, with all memory as the data segment
    '66b91b000000 0f32 80e4f7 0f30', // no APIC, so that the PIC reaches the processor
    'b011e620 b008e621 b004e621 b003e621 b0fee621', // the PIC passes only the timer, as interrupt 8, and needs no acknowledgement
    'b034e643 b09ce640 b02ee640', // the timer ticks 100 times a second
    '66c7062000a00000f0 bc0010 fbf4', // interrupt 8 goes to top; sleep
  ]
  const tick = [
    'bc0010 66bb00001000', // top: drop the return address; ebx = 1 MiB
    '6640 67668903 6681c300100000', // next: [ebx] = ++eax; ebx += 4096
    '6681fb00005000 72ea', // to next below 5 MiB
    isRestless ? 'ebdf' : 'fbf4', // to top, or sleep
  ]
  const rom = Buffer.alloc(65536)
  rom.write(start.join('').replaceAll(' ', ''), 'hex')
  rom.write(tick.join('').replaceAll(' ', ''), 0xa0, 'hex')
  rom.write('0f0090000f00', 0x80, 'hex')
  rom.write('ffff00000093cf00', 0x98, 'hex')
  rom.write('e90d00', 0xfff0, 'hex')
  return rom
}

export interface Site {
  node: DwcpNode
  readonly definitions: string
  readonly directory: string
  readonly disk: string
  readonly hooks: {
    wrap?: (target: HostingTarget) => Partial<HostingTarget>
    /** Replaces methods of the copy that this node keeps for another owner. */
    wrapCopy?: (copy: ReplicaDisk) => Partial<ReplicaDisk>
  }
  define(definition: NonNullable<SiteOptions['definition']>): Promise<void>
  monitor(execute: string, values?: object): Promise<unknown>
  /** The process of its QEMU, or 0. */
  pid(): Promise<number>
  memory(): Promise<Buffer>
  status(): Promise<string>
  /** Does to a disk, by default the first, what a guest's driver would, by a command of qemu-io. */
  onDisk(command: string, index?: number): Promise<unknown>
  run(): Promise<unknown>
  expectRunning(): Promise<void>
  expectNothing(): Promise<void>
  restart(): Promise<void>
}

interface SiteOptions {
  readonly definition?: Record<string, unknown> & { args?: string[] }
  readonly node?: Partial<NodeOptions>
  /** Whether the guest writes as fast as it can, which takes a whole core. */
  readonly isRestless?: boolean
  /** Changes what the node tells the fleet of its host. */
  readonly traits?: (own: HostTraits) => HostTraits
}

/** Returns an object that is `inner`, apart from these members. */
function overriding<Inner extends object>(inner: Inner, members: Partial<Inner> = {}): Inner {
  const valueOf = (key: keyof Inner) => members[key] ?? (typeof inner[key] === 'function' ? inner[key].bind(inner) : inner[key])
  return new Proxy(inner, { get: (_, key) => valueOf(key as keyof Inner) })
}

/** A node whose definition `vm` is that guest. The test talks to its QEMU through a monitor of its own, as a user could. */
export async function openSite(
  id: string,
  { definition = {}, node: options, isRestless = false, traits = (own) => own }: SiteOptions = {},
): Promise<Site> {
  const root = await mkdtemp(join(tmpdir(), 'dwcp-vm-'))
  const definitions = join(root, 'definitions')
  const machines = join(root, `a name, with a comma${', and long'.repeat(10)}`)
  await mkdir(definitions)
  await writeFile(join(definitions, 'rom'), firmware(isRestless))
  const define = ({ args = [], ...keys }: NonNullable<SiteOptions['definition']>) => {
    const all = ['-nodefaults', '-bios', 'rom', '-qmp', 'unix:user.sock,server=on,wait=off', ...args]
    return writeFile(
      join(definitions, 'vm.json'),
      JSON.stringify({ memory: `${MEMORY_BYTES / 1024}KiB`, accelerator: 'tcg', ...keys, args: all }),
    )
  }
  await define(definition)
  const hooks: Site['hooks'] = {}
  const start = () => {
    const plain = createQemuDriver({
      definitions,
      directory: machines,
      allow: options?.allowFetch,
      baselineSpaceBytes: options?.baselineStoreBytes,
    })
    const durability = plain.durability as Durability
    const wrapped = (target: HostingTarget) => overriding(target, hooks.wrap?.(target))
    const driver: HostingDriver = {
      ...plain,
      describeHost: async () => traits((await plain.describeHost?.()) ?? {}),
      target: () => wrapped(plain.target()),
      durability: {
        ...durability,
        async open(parts) {
          const store = await durability.open(parts)
          const disk = (name: string) => overriding(store.disk(name), hooks.wrapCopy?.(store.disk(name)))
          return { ...store, disk, target: async (name) => wrapped(await store.target(name)) }
        },
      },
    }
    return startNode({ id, dataDirectory: join(root, 'data'), plaintext: true, drivers: [driver], ...options })
  }
  const directory = machineDirectory(machines, 'vm')
  const monitor = async (execute: string, values?: object): Promise<unknown> => {
    const socket = connect(join(definitions, 'user.sock'))
    try {
      for await (const line of createInterface({ input: socket })) {
        const { id: answered, error, QMP: greeting, return: result } = JSON.parse(line)
        // Before its greeting, QEMU may still be closing the connection of the last call.
        if (greeting) socket.write(`{"execute":"qmp_capabilities"}${JSON.stringify({ execute, arguments: values, id: 1 })}`)
        if (answered === 1) return error ? Promise.reject(new Error(error.desc)) : result
      }
    } finally {
      socket.destroy()
    }
  }
  const read = async (val: number, size: number) => {
    await monitor('pmemsave', { val, size, filename: join(root, 'memory') })
    return readFile(join(root, 'memory'))
  }
  const pid = async () => Number(await readFile(join(directory, 'pid'), 'utf8').catch(() => 0))
  const site: Site = {
    node: await start(),
    definitions,
    directory,
    disk: join(directory, 'disk-0.qcow2'),
    define,
    hooks,
    monitor,
    pid,
    memory: () => read(0, MEMORY_BYTES),
    status: async () => ((await monitor('query-status')) as { status: string }).status,
    onDisk: (command: string, index = 0) =>
      monitor('human-monitor-command', {
        'command-line': `qemu-io -d /machine/peripheral-anon/device[${index}]/virtio-backend "${command}"`,
      }),
    run: () => site.node.run({ kind: 'qemu', machine: 'vm' }, { id: 'vm' }),
    async expectRunning() {
      const before = await read(1 << 20, 4)
      await expect.poll(async () => (await read(1 << 20, 4)).equals(before), { timeout: 10_000 }).toBe(false)
    },
    expectNothing: () =>
      expect.poll(async () => (await readdir(machines)).filter((name) => name !== '.stock'), { timeout: 10_000 }).toEqual([]),
    async restart() {
      await site.node.close()
      site.node = await start()
    },
  }
  onTestFinished(async () => {
    await site.node.close()
    killQemusIn(root)
    await rm(root, { recursive: true, force: true, maxRetries: 3 })
  })
  return site
}

/** Gives the machines of a site a file system of that size. @returns false if this process may not mount */
export function limitRoom(site: Site, mib: number): boolean {
  const { directory } = site
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mib}m`, 'tmpfs', dirname(directory)], { stdio: 'pipe' })
  } catch {
    return false
  }
  onTestFinished(async () => {
    // The site cleans up later, when QEMU's directory no longer has its path.
    await site.node.close()
    killQemusIn(dirname(directory))
    execFileSync('umount', ['-l', dirname(directory)])
  })
  return true
}

/** Moves the machine, and compares memory, disk and firmware while both guests are paused. */
export async function moveChecked(
  from: Site,
  to: Site,
  options: Parameters<DwcpNode['migrate']>[2] = {},
  wrap?: Site['hooks']['wrap'],
  prepare?: () => Promise<void>,
): ReturnType<DwcpNode['migrate']> {
  let comparisons = 0
  to.hooks.wrap = (target, own = wrap?.(target)) => ({
    ...own,
    async import(chunks) {
      const digest = await (own?.import ? own.import(chunks) : target.import(chunks))
      const arrived = await to.memory()
      const sent = await from.memory()
      const pages = Array.from({ length: sent.length / 4096 }, (_, page) => page * 4096)
      const differing = pages.filter((at) => sent.compare(arrived, at, at + 4096, at, at + 4096) !== 0)
      expect(differing.map((at) => at.toString(16)).join(), `the addresses that differ`).toBe('')
      for (const file of ['disk-0.qcow2', 'firmware.qcow2'].filter((name) => existsSync(join(from.directory, name))))
        expect(await qemuImg('compare', '-U', join(from.directory, file), join(to.directory, file))).toContain('identical')
      comparisons++
      return digest
    },
  })
  await prepare?.()
  const report = await from.node.migrate('vm', to.node.address, { downtimeMs: 10_000, ...options })
  expect(comparisons).toBe(1)
  return report
}
