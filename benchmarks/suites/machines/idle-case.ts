import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { MigrationReport } from '@dwcp/core'
import { runProgram } from '../../harness/program.js'
import type { Case, Measurement, Metric } from '../../harness/suite.js'
import { describe, startNodeProcess } from './dwcp-mover.js'
import { movableKiB, openMachineFolder } from './machine-folder.js'

const NAME = 'guest'
const DISK = '64MiB'
/** By then the firmware has found nothing to boot. */
const BOOT_MS = { full: 2_000, short: 100 } as const
const METRICS: readonly Metric[] = ['pause', 'time'].map((name) => ({ name, unit: 'ms', better: 'lower', exact: false }))

/** Moves a machine that was made from an empty disk image over the loopback, beside one of the same size that a file defines. */
export function idleCase(name: string, memoryMiB: number): Case {
  return {
    name,
    metrics: METRICS,
    runs: 5,
    // Each run has new processes, so there is nothing to warm up.
    warmups: 0,
    open: async ({ short }) => ({
      data: { kind: `a machine of ${memoryMiB} MiB with an empty disk, in which only the firmware runs`, bytes: memoryMiB * 2 ** 20 },
      contenders: [
        { name: 'from a disk image', ours: true, run: () => measureMove(memoryMiB, true, short) },
        { name: 'defined by a file', ours: false, run: () => measureMove(memoryMiB, false, short) },
      ],
      [Symbol.asyncDispose]: async () => undefined,
    }),
  }
}

async function measureMove(memoryMiB: number, isFromImage: boolean, short: boolean): Promise<Measurement> {
  using temporary = await openMachineFolder()
  const { directory, folder } = temporary
  await using source = startNodeProcess({}, 'a')
  await using target = startNodeProcess({}, 'b')
  const settings = { machines: folder, listen: { host: '127.0.0.1', port: 0 }, plaintext: 'trusted-network' }
  const [, to] = await Promise.all([
    source.ask({ method: 'open', argument: { ...settings, id: 'a', dataDirectory: join(directory, 'a') } }),
    target.ask({ method: 'open', argument: { ...settings, id: 'b', dataDirectory: join(directory, 'b') } }),
  ])
  if (isFromImage) {
    const image = join(directory, 'empty.qcow2')
    await runProgram('qemu-img', ['create', '-q', '-f', 'qcow2', image, DISK.replace('iB', '')])
    await source.ask({ method: 'runFromImage', argument: { machine: NAME, image, memory: `${memoryMiB}MiB`, disk: DISK } })
  } else {
    // These are the devices of a machine from a disk image.
    const args = ['-device', 'virtio-rng-pci']
    const definition = { memory: `${await movableKiB(memoryMiB)}KiB`, disks: [{ size: DISK }], ports: [], args }
    await writeFile(join(folder, `${NAME}.json`), JSON.stringify(definition))
    await source.ask({ method: 'run', argument: NAME })
  }
  await delay(short ? BOOT_MS.short : BOOT_MS.full)
  const report = await source.ask<MigrationReport>({ method: 'move', argument: { workload: NAME, to } })
  console.error(`  ${describe(report)}`)
  if (!(await target.ask({ method: 'runs', argument: NAME }))) throw new Error('the machine does not run on the target')
  return { pause: report.pausedMs, time: report.totalMs }
}
