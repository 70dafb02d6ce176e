import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { MigrationReport, NodeOptions } from '@dwcp/core'
import { machineDirectory } from '@dwcp/core/machines'
import { type Peer, startPeer } from '../../harness/process.js'
import type { WanSide } from '../../wanlab/place.js'
import { certificatesFor } from '../transport/certificates.js'
import { aroundFor, hostOf, type Mover, type Stage } from './mover.js'
import { stageFigures } from './pipe-stages.js'
import { mainThreadMs, processMs, reapedChildrenMs } from './processor-time.js'
import { disksIn } from './saved-machine.js'

const NAME = 'guest'

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)

interface DwcpMoverOptions extends Pick<NodeOptions, 'carriers' | 'flags'> {
  /** Whether the nodes use mutual TLS. @defaultValue false */
  readonly hasTls?: boolean
}

/** Two nodes with their default settings, each in a process of its own. */
export function dwcpMover(name: string, { hasTls = false, ...options }: DwcpMoverOptions = {}): Mover {
  return {
    name,
    ours: true,
    async start(stage) {
      const { lab, machine, dataDisk } = stage
      const folderOn = (side: WanSide): string => machineDirectory(join(lab.directory, side, 'machines'), NAME)
      const { folder } = await lab.define({ ...machine.guest, args: machine.loadArgs })
      await machine.placeDisks(folderOn('a'), dataDisk)
      const nodes = { a: startNodeProcess(stage, 'a'), b: startNodeProcess(stage, 'b') }
      const certificates = hasTls ? await certificatesFor(['a', 'b']) : undefined
      const open = (id: WanSide): Promise<string> => {
        const place = { id, dataDirectory: join(lab.directory, id), machines: folder, listen: { host: hostOf(stage, id), port: 0 } }
        const security = hasTls ? { tls: certificates?.get(id) } : { plaintext: 'trusted-network' }
        return nodes[id].ask({ method: 'open', argument: { ...place, ...security, ...options } })
      }
      const addresses = { a: await open('a'), b: await open('b') }
      await nodes.a.ask({ method: 'run', argument: NAME })
      await lab.define(machine.guest)
      const nodePids = [nodes.a.pid, nodes.b.pid]
      const qemuPidOn = (side: WanSide): number => Number(readFileSync(join(folderOn(side), 'pid'), 'utf8'))
      // A source's QEMU may outlive its move, so each one is counted until its node has reaped it.
      const qemuPids = [qemuPidOn('a')]
      return {
        nodePids,
        qemuPid: () => qemuPids.at(-1) ?? 0,
        async processorTime() {
          const usages = await Promise.all(Object.values(nodes).map((node) => node.ask<NodeJS.CpuUsage>({ method: 'cpuUsage' })))
          const ownMs = sum(usages.map(({ user, system }) => (user + system) / 1000))
          const qemusMs = sum([...qemuPids.filter((pid) => existsSync(`/proc/${pid}`)).map(processMs), ...nodePids.map(reapedChildrenMs)])
          return { ownMs, mainLoopsMs: sum(nodePids.map(mainThreadMs)), withQemusMs: ownMs + qemusMs }
        },
        stages: async (from, to) =>
          stageFigures({ source: await nodes[from].ask({ method: 'pipe' }), target: await nodes[to].ask({ method: 'pipe' }) }),
        disksOn: (side) => disksIn(folderOn(side), machine.diskBytes),
        async move(from, to) {
          const report = await nodes[from].ask<MigrationReport>({ method: 'move', argument: { workload: NAME, to: addresses[to] } })
          qemuPids.push(qemuPidOn(to))
          console.error(`  ${describe(report)}`)
          return { pause: report.pausedMs }
        },
        async [Symbol.asyncDispose]() {
          // The process ends instead of answering.
          await Promise.allSettled(Object.values(nodes).map((node) => node.ask({ method: 'exit' })))
        },
      }
    },
  }
}

/** With `DWCP_PROFILES`, the process leaves a CPU profile in that folder. */
export function startNodeProcess(stage: Pick<Stage, 'wan'>, side: WanSide): Peer {
  const profiles = process.env['DWCP_PROFILES']
  const flags = profiles === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${join(profiles, side)}`]
  return startPeer(new URL('node-process.js', import.meta.url), ([node = '', ...rest]) => aroundFor(stage, side)([node, ...flags, ...rest]))
}

export function describe({ rounds, pause }: MigrationReport): string {
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(2)
  const each = rounds.map(({ rawBytes, wireBytes, durationMs }) => `${mib(rawBytes)} as ${mib(wireBytes)} in ${Math.round(durationMs)}`)
  return `rounds (MiB, ms): ${each.join(', ')}; pause ${Object.values(pause).map(Math.round).join(' + ')} ms`
}
