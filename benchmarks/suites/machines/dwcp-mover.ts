import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { MigrationReport, NodeOptions } from '@dwcp/core'
import { machineDirectory } from '@dwcp/core/internal/machines'
import { type Peer, startPeer } from '../../harness/process.js'
import type { WanSide } from '../../wanlab/place.js'
import { lastRelease } from '../fleet/builds.js'
import { certificatesFor } from '../transport/certificates.js'
import { aroundFor, hostOf, type Mover, type Stage } from './mover.js'
import { stageFigures } from './pipe-stages.js'
import { mainThreadMs, processMs, reapedChildrenMs } from './processor-time.js'
import { disksIn } from './saved-machine.js'

const NAME = 'guest'
const MEMBERS = ['a', 'b', 'c'] as const

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0)

interface DwcpMoverOptions extends Pick<NodeOptions, 'carriers' | 'flags'> {
  /** Whether the nodes use mutual TLS. @defaultValue false */
  readonly hasTls?: boolean
  /** Whether the nodes are those of the last release, which makes this mover a peer. @defaultValue false */
  readonly isReleased?: boolean
}

/**
 * Two nodes with their default settings, each in a process of its own. For a durable machine, a third one on side b completes the group. It
 * has no definitions, so the replica is always across the link.
 */
export function dwcpMover(name: string, { hasTls = false, isReleased = false, ...options }: DwcpMoverOptions = {}): Mover {
  return {
    name,
    ours: !isReleased,
    async start(stage) {
      const { lab, machine, dataDisk, isDurable } = stage
      const build = isReleased ? { core: pathToFileURL(join(await lastRelease(), 'packages/dwcp/dist/index.js')).href } : {}
      const folderOn = (side: WanSide): string => machineDirectory(join(lab.directory, side, 'machines'), NAME)
      const { definition, folder } = await lab.define({ ...machine.guest, args: machine.loadArgs })
      await machine.placeDisks(folderOn('a'), dataDisk)
      const nodes = { a: startNodeProcess(stage, 'a'), b: startNodeProcess(stage, 'b') }
      const voter = isDurable ? startNodeProcess(stage, 'b') : undefined
      const certificates = hasTls ? await certificatesFor(MEMBERS) : undefined
      const open = (node: Peer, id: WanSide | 'c', seeds: readonly string[]): Promise<string> => {
        const place = { id, dataDirectory: join(lab.directory, id), listen: { host: hostOf(stage, id === 'a' ? 'a' : 'b'), port: 0 } }
        const security = hasTls ? { tls: certificates?.get(id) } : { plaintext: 'trusted-network' }
        const roles = { ...(node !== voter && { machines: folder }), ...(isDurable && { group: { members: MEMBERS } }) }
        return node.ask({ method: 'open', argument: { ...build, ...place, ...security, ...roles, join: seeds, ...options } })
      }
      const a = await open(nodes.a, 'a', [])
      // Only the nodes of one fleet pass a guest's frames on.
      const seeds = definition.ports === undefined ? [] : [a]
      const [b] = await Promise.all([open(nodes.b, 'b', seeds), voter && open(voter, 'c', seeds)])
      const addresses = { a, b }
      // The round trips of the switchover depend on where the leader is, so that is the same in each run.
      if (voter) await Promise.all([nodes.a, nodes.b, voter].map((node) => node.ask({ method: 'letLead', argument: 'a' })))
      await nodes.a.ask({ method: isDurable ? 'runDurable' : 'run', argument: NAME })
      await lab.define(machine.guest)
      const nodePids = [nodes.a.pid, nodes.b.pid]
      const qemuPidOn = (side: WanSide): number => Number(readFileSync(join(folderOn(side), 'pid'), 'utf8'))
      // A source's QEMU may outlive its move, so each one is counted until its node has reaped it.
      const qemuPids = [qemuPidOn('a')]
      const replicaOn = async (side: WanSide): Promise<readonly string[]> => {
        await nodes[side === 'a' ? 'b' : 'a'].ask({ method: 'replicatedOn', argument: side })
        // A replica's file lacks what its server has not flushed yet.
        return [`nbd+unix:///?socket=${folderOn(side)}.kept/kept0.sock`]
      }
      return {
        ...(isDurable && { replicaOn }),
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
        prepare: (from, to) => nodes[from].ask({ method: 'prepare', argument: { workload: NAME, to: addresses[to] } }),
        async move(from, to) {
          const report = await nodes[from].ask<MigrationReport>({ method: 'move', argument: { workload: NAME, to: addresses[to] } })
          qemuPids.push(qemuPidOn(to))
          console.error(`  ${describe(report)}`)
          return { pause: report.pausedMs }
        },
        async [Symbol.asyncDispose]() {
          // The process ends instead of answering.
          await Promise.allSettled([nodes.a, nodes.b, voter].flatMap((node) => node?.ask({ method: 'exit' }) ?? []))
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

export function describe({ lanes, rounds, pause, prepared, reusedBytes }: MigrationReport): string {
  const mib = (bytes: number): string => (bytes / 2 ** 20).toFixed(2)
  const each = rounds.map(({ rawBytes, wireBytes, durationMs }) => `${mib(rawBytes)} as ${mib(wireBytes)} in ${Math.round(durationMs)}`)
  const had = Object.entries(reusedBytes ?? {}).flatMap(([origin, bytes]) => (bytes > 0 ? [`${origin} ${mib(bytes)} MiB; `] : []))
  return `${prepared ? 'from its standby; ' : ''}${lanes === undefined ? '' : `lanes ${lanes}; `}${had.join('')}rounds (MiB, ms): ${each.join(', ')}; pause ${Object.values(pause).map(Math.round).join(' + ')} ms`
}
