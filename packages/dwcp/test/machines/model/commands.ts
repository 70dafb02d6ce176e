// What a user types, rightly or wrongly, with what it must answer and what must come of it.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect } from 'vitest'
import type { MachineOptions, RunOptions } from '../../../src/index.ts'
import type { Site } from '../tiny-machines.ts'
import {
  asGiven,
  changed,
  contentOf,
  elsewhere,
  isOn,
  type Model,
  type Options,
  pendingOf,
  rebooted,
  replaced,
  type Scene,
  started,
} from './model.ts'

export interface Command {
  /** What was drawn, for the story of a failure. */
  readonly words?: unknown
  readonly target?: Site
  /** Without it, the command must succeed. */
  readonly refusal?: RegExp | false
  readonly answer?: object
  readonly after?: readonly Model[]
  /** What else may come of it if it fails halfway. */
  readonly halfway?: readonly Model[]
  run(signal: AbortSignal): Promise<unknown>
}

/** Only a guest that cannot hear its button reaches this. */
export const PATIENT_MS = 60_000
export const durableWith = (replicas: number): NonNullable<RunOptions['durable']> => replicas > 0 && { replicas, failoverAfterMs: 5000 }
const IS_OFF = /is off|does not run|is stopped/

const order =
  ({ caller }: Scene, name: string, args: object = {}) =>
  (signal: AbortSignal): Promise<unknown> =>
    caller.node.operations.call(name, { workload: 'vm', ...args }, { signal })

export function drawOptions({ pick }: Pick<Scene, 'pick'>): Partial<Options> {
  const all = { memoryMib: pick(16, 24, 32), cpus: pick(1, 2), rootMib: pick(4, 5, 6), dataMib: pick(0, 0, 4, 5), word: pick('one', 'two') }
  return Object.fromEntries(Object.entries(all).filter(([key]) => key === 'memoryMib' || pick(true, false)))
}

/** A start that fails is a problem. It may have grown disks to the sizes that it was to give them. */
function failedStart(model: Model, { dataMib, rootMib }: Options = model.next): readonly Model[] {
  const { now } = model
  const sizes = [{}, { rootMib }, { rootMib, dataMib: now.dataMib && (dataMib || now.dataMib) }]
  return isOn(model) ? [] : sizes.map((grown) => changed({ ...model, status: 'failed', now: { ...now, ...grown } }, {}))
}

/** Matches what a start must say of the options that it does not apply. @param others - Count only if the machine is on. */
function warningOf(model: Model, { dataMib, rootMib }: Partial<Options>): unknown {
  const { next, now, saved } = model
  const isMissing = dataMib === 0 && now.dataMib === 0 && (!isOn(model) || next.dataMib === 0)
  // The run that has taken the disk out keeps quiet about it, so that its own start can be repeated.
  const mayBeQuiet = isOn(model) && saved.length > 0
  const parts = [
    (rootMib ?? now.rootMib) < now.rootMib && `root of vm keeps its ${now.rootMib} MiB`,
    (dataMib || now.dataMib) < now.dataMib && `data of vm keeps its ${now.dataMib} MiB`,
    isMissing && !mayBeQuiet && 'no disk data to delete',
  ].filter(Boolean)
  if (parts.length > 0) return expect.stringMatching(parts.join('.*'))
  return isMissing ? expect.toBeOneOf([undefined, 'vm has no disk data to delete']) : undefined
}

export const COMMANDS: Readonly<Record<string, (scene: Scene) => Command>> = {
  start(scene) {
    const { caller, model, pick } = scene
    const change = drawOptions(scene)
    const replicas = pick(undefined, 0, 1, 2)
    const on = pick(undefined, undefined, model.node, ...(isOn(model) ? [caller.node.id] : []))
    const durable = replicas === undefined ? undefined : isOn(model) ? replicas > 0 && { replicas } : durableWith(replicas)
    const options = { ...(durable !== undefined && { durable }), ...(on !== undefined && { on }) }
    const common = {
      words: { ...change, replicas, on },
      run: (signal: AbortSignal) => caller.node.run({ machine: 'vm', ...asGiven(change) }, { ...options, signal }),
    }
    const stored = changed(model, change)
    const ignored = warningOf(model, change)
    if (!isOn(model)) {
      const after = [started({ ...stored, replicas: replicas ?? model.replicas })]
      return { ...common, answer: { owner: model.node, ignored }, after, halfway: failedStart(model, stored.next) }
    }
    const isElsewhere = model.replicas === 0 && (on ?? model.node) !== model.node
    if (isElsewhere || (replicas ?? model.replicas) !== model.replicas) return { ...common, refusal: /runs already|stop it first/ }
    if (model.status === 'paused' && stored.next.word !== model.next.word) return { ...common, refusal: /stands still/ }
    const answer = { pending: pendingOf(stored), ignored }
    return { ...common, answer, after: [stored] }
  },

  'start as it is': (scene, { model } = scene) => ({
    run: order(scene, 'start'),
    answer: { node: model.node, outcome: isOn(model) ? 'was running' : 'started' },
    after: [isOn(model) ? model : started(model)],
    halfway: failedStart(model),
  }),

  'start with a mistake'({ caller, model, pick }) {
    const other = elsewhere(model)[0]?.node ?? ''
    const [mistake, refusal, on] = pick<[MachineOptions | 'port', RegExp, string?]>(
      [{ memory: '3TiB' }, /memory/],
      [{ memory: 'plenty' }, /memory/],
      [{ cpu: 'none-such' }, /none-such/],
      [{ disks: ['root:delete'] }, /cannot be removed/],
      [{ disks: ['logs:4MiB', 'logs:5MiB'] }, /named twice/],
      [{ diskImage: Buffer.alloc(4096, 1) }, /another image/],
      ['port', /127\.0\.0\.1:\d+/],
      ...(isOn(model) ? [] : [[{}, /newest disks of vm are on/, other] as [MachineOptions, RegExp, string]]),
    )
    const run = async (signal: AbortSignal): Promise<unknown> => {
      await using rival = createServer()
      await once(rival.listen(0, '127.0.0.1'), 'listening')
      const wrong = mistake === 'port' ? { ports: [`${(rival.address() as AddressInfo).port}:22`] } : mistake
      // None of the options beside the mistake may be kept.
      return await caller.node.run({ machine: 'vm', ...asGiven({ word: 'wrong', cpus: 3 }), ...wrong }, { signal, ...(on && { on }) })
    }
    return { words: String(refusal), run, refusal, after: [model, ...failedStart(model)], halfway: failedStart(model) }
  },

  stop(scene) {
    const { model, pick } = scene
    const timeoutMs = model.status === 'running' ? pick(0, PATIENT_MS) : 0
    const outcome = !isOn(model) ? 'was off' : timeoutMs > 0 ? 'shut down' : 'plug pulled'
    return {
      words: timeoutMs,
      run: order(scene, 'stop', { timeoutMs }),
      answer: { node: model.node, outcome },
      after: [{ ...model, status: 'stopped' }],
    }
  },

  reboot(scene) {
    const { model, pick } = scene
    const timeoutMs = model.status === 'running' ? pick(0, PATIENT_MS) : 0
    const run = order(scene, 'reboot', { timeoutMs })
    return isOn(model) ? { words: timeoutMs, run, answer: { isClean: timeoutMs > 0 }, after: [rebooted(model)] } : { run, refusal: IS_OFF }
  },

  'pause or resume'(scene) {
    const { model } = scene
    const [name, status] = model.status === 'paused' ? (['resume', 'running'] as const) : (['pause', 'paused'] as const)
    const run = order(scene, name)
    return isOn(model) ? { words: name, run, answer: { condition: status }, after: [{ ...model, status }] } : { run, refusal: IS_OFF }
  },

  grow(scene) {
    const { model, pick } = scene
    const disk = pick('root', 'data')
    const key = disk === 'root' ? 'rootMib' : 'dataMib'
    const mib = Math.max(1, model.now[key] + pick(-1, 1, 2))
    const refusal =
      (!isOn(model) && IS_OFF) ||
      (model.replicas > 0 && /is durable: stop it/) ||
      (model.now[key] === 0 && /none of that name/) ||
      (mib < model.now[key] && /would lose its data/)
    const run = order(scene, 'grow-disk', { disk, sizeBytes: mib << 20 })
    if (refusal) return { words: [disk, mib], run, refusal }
    return {
      words: [disk, mib],
      run,
      answer: { sizeBytes: mib << 20 },
      after: [changed({ ...model, now: { ...model.now, [key]: mib } }, {})],
    }
  },

  migrate({ caller, model, pick, trio }) {
    const { node } = pick(...elsewhere(model))
    return {
      words: node,
      target: trio.named(node),
      run: (signal) => caller.node.fleet.migrate('vm', node, { exceedDowntime: true, signal }),
      answer: { from: model.node, to: node },
      after: [{ ...model, node, status: model.status === 'failed' ? 'stopped' : model.status }],
    }
  },

  snapshot(scene) {
    const { model, pick, step } = scene
    const name = pick(`s${step}`, `s${step}`, `s${step}`, ...Object.keys(model.snapshots).slice(0, 1))
    const run = order(scene, 'snapshot.take', { name })
    if (name in model.snapshots) return { words: name, run, refusal: /choose another name/ }
    return {
      words: name,
      run,
      answer: { name, node: model.node },
      after: [{ ...model, snapshots: { ...model.snapshots, [name]: contentOf(model) } }],
    }
  },

  restore(scene) {
    const { model, owner, pick } = scene
    const name = pick(...Object.keys(model.snapshots)) ?? 'none'
    const then = model.snapshots[name]
    const run = order(scene, 'snapshot.restore', { name })
    if (then === undefined) return { run, refusal: /no snapshot/ }
    if (isOn(model) && pick(true, false, false, false)) {
      const whileDraining = (signal: AbortSignal): Promise<unknown> => {
        const { fleet } = owner.node
        fleet.setDraining(true)
        return run(signal).finally(() => fleet.setDraining(false))
      }
      return { words: `${name} on a node that drains`, run: whileDraining, refusal: /might not boot after the restore/ }
    }
    const restored = replaced(model, then)
    const notes =
      restored.saved === model.saved ? expect.any(Array) : expect.arrayContaining([expect.stringMatching(/saved as .*disk-data/)])
    return {
      words: name,
      run,
      answer: { node: model.node, isRunning: isOn(model), notes },
      after: isOn(model) ? [started(restored)] : [restored, { ...restored, status: 'stopped' }],
      // Its plug is pulled before the disks are exchanged.
      halfway: isOn(model) ? [started(model)] : [],
    }
  },

  'delete a snapshot'(scene) {
    const { model, pick } = scene
    const name = pick(...Object.keys(model.snapshots)) ?? 'none'
    const { [name]: deleted, ...snapshots } = model.snapshots
    return {
      words: name,
      run: order(scene, 'snapshot.delete', { name }),
      refusal: !deleted && /no snapshot/,
      after: [{ ...model, snapshots }],
    }
  },
}
