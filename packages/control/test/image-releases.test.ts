// The real planner releases versions of an image to a machine that may turn off. Each look of the loop is made by a new leader.
import { encodeEnding } from '@dwcp/interface/internal'
import { expect, test } from 'vitest'
import { type Action, type Memo, type ObservedWorkload, plan, type WorkloadSpec } from '../src/index.ts'
import { memoAfter, releaseTakenBack } from '../src/plan/outcome.ts'
import { parseSpec } from '../src/specs/check-specs.ts'
import { programIn } from '../src/specs/image-specs.ts'

const NOTHING = { cpuMilli: 0, memoryBytes: 0 }
const NODES = [
  { id: 'a', state: 'alive', isVoter: true, capacity: { cpuMilli: 1e6, memoryBytes: 2 ** 40 }, labels: {}, kinds: ['qemu'] },
] as const
const FIRST: WorkloadSpec<string> = { kind: 'workload', name: 'db', image: 'good', health: { port: 80 } }

/** The name of an image says what it does. */
class Machine {
  spec = FIRST
  revision = 1
  nowMs = 0
  epoch = 0
  ended: string | undefined
  version = ''
  /** The next order is lost with its leader, after it has stopped the machine. */
  losesLeader = false
  readonly orders: string[] = []
  #lastEnd: string | undefined
  readonly #images = new Map([[programIn(FIRST), 'good']])
  readonly #memos = new Map<string, Memo>()

  get image(): unknown {
    return this.#images.get(this.version)
  }

  apply(keys: Partial<WorkloadSpec<string>>): string {
    this.spec = { ...this.spec, ...keys }
    this.#images.set(programIn(this.spec), this.spec.image ?? '')
    this.revision++
    return this.run()
  }

  run(forMs = 90_000): string {
    let told = ''
    for (const untilMs = this.nowMs + forMs; this.nowMs < untilMs; this.nowMs += 2000) {
      if (this.image === 'ends') this.ended ??= encodeEnding('exited', 'the status 3')
      // The log tells of an end before gossip tells of the disks.
      const isHeard = this.#lastEnd === this.ended
      this.#lastEnd = this.ended
      const off = this.ended === undefined || !isHeard ? [] : [{ id: 'db', node: 'a', kind: 'qemu', isStopped: false, sizeBytes: 1 }]
      const observed = { nodes: NODES, workloads: new Map(this.epoch === 0 ? [] : [['db', this.#observe()]]), off, mayChangeVoters: true }
      const history = { memos: this.#memos, busy: new Map(), since: new Map() }
      const { actions, workloads } = plan([{ spec: this.spec, revision: this.revision }], observed, history, this.nowMs)
      for (const action of actions) this.#carryOut(action)
      told = `${workloads.get('db')?.state}: ${workloads.get('db')?.why}`
    }
    return told
  }

  #observe(): ObservedWorkload {
    const { ended, epoch, image, version: program } = this
    const loop = image === 'loops' && ({ condition: 'failed', trap: 'a crash loop', hasTrapped: true } as const)
    const report = { condition: 'running', program, demand: NOTHING, restarts: image === 'stumbles' ? 3 : 0, ...loop } as const
    const check = { status: image === 'deaf' ? 'unwell' : 'well', why: 'the port' } as const
    return { node: 'a', epoch, ended, ...(ended === undefined && { report, health: { check } }) }
  }

  #carryOut(action: Action): void {
    const { action: what, keepsProgram, memo } = action
    if (memo === undefined) return
    this.#memos.set('db', memo)
    if (what !== 'start' && what !== 'upgrade') return
    const named = what === 'start' ? memo.version : (releaseTakenBack(action)?.from ?? programIn(this.spec))
    const version = keepsProgram ? this.version : (named ?? '')
    const image = this.#images.get(version)
    this.orders.push(`${what} ${keepsProgram ? 'as it is' : image}`)
    this.ended ??= encodeEnding('ordered', 'its spec has changed')
    if (this.losesLeader) return void (this.losesLeader = false)
    const error = image === 'refused' ? new Error('its disk is too small') : undefined
    if (error === undefined) Object.assign(this, { version, ended: undefined, epoch: this.epoch + 1 })
    this.#memos.set('db', memoAfter(action, error, this.nowMs) ?? memo)
  }
}

function running(): Machine {
  const machine = new Machine()
  expect(machine.run()).toBe('running: it runs as declared')
  expect(machine.orders.splice(0)).toEqual(['start good'])
  return machine
}

test.each([{ image: 'better' }, { env: { A: '1' } }, { memory: '1GiB' }, { command: ['x'] }])('%j is one upgrade', (keys) => {
  const machine = running()
  expect(machine.apply(keys)).toBe('running: it runs as declared')
  expect(machine.apply({ demand: { cpu: 1 } })).toBe('running: it runs as declared')
  expect(machine.orders).toEqual([`upgrade ${machine.spec.image}`])
})

test.each([
  ['ends', 'db has failed after its upgrade: the status 3', 'start good'],
  ['loops', 'db has failed after its upgrade: a crash loop', 'upgrade good'],
  ['stumbles', 'has ended 3 times', 'upgrade good'],
  ['deaf', 'db is not healthy after its upgrade', 'upgrade good'],
  ['refused', 'keeps its version: its disk is too small', 'start good'],
])('a version that %s is rolled back, and stays so when the machine starts again', (image, why, back) => {
  const machine = running()
  expect(machine.apply({ image })).toMatch(new RegExp(`^halted: .*${why}`))
  expect(machine.orders).toEqual([`upgrade ${image}`, back])
  machine.ended = encodeEnding('failed', 'QEMU was killed')
  machine.run()
  expect([machine.orders.slice(2), machine.image, machine.ended]).toEqual([['start as it is'], 'good', undefined])
  expect(machine.apply({ image: 'good' })).toBe('running: it runs as declared')
  expect(machine.orders).toHaveLength(3)
})

test.each(['better', 'ends', 'refused'])('the next leader finds the machine off in the upgrade to one that is "%s"', (image) => {
  const machine = running()
  machine.losesLeader = true
  machine.apply({ image })
  expect(machine.orders.slice(0, 2)).toEqual([`upgrade ${image}`, `start ${image}`])
  expect([machine.image, machine.ended]).toEqual([image === 'better' ? image : 'good', undefined])
})

test('a version that was applied while the machine was stopped is judged at its start', () => {
  const machine = running()
  machine.ended = encodeEnding('ordered', 'its spec says "stopped"')
  machine.apply({ stopped: true, image: 'ends' })
  expect(machine.apply({ stopped: false })).toContain('the release was rolled back')
  expect(machine.orders).toEqual(['start ends', 'start good'])
})

test('an end after the watch takes nothing back', () => {
  const machine = running()
  machine.apply({ image: 'better' })
  machine.run(900_000)
  machine.ended = encodeEnding('exited', 'the status 1')
  expect(machine.run()).toBe('running: it runs as declared')
  expect(machine.orders).toEqual(['upgrade better', 'start as it is'])
})

test('a first version that ends is given up, and the next one mends it', () => {
  const machine = new Machine()
  expect(machine.apply({ image: 'ends' })).toMatch(/^failed: it has failed again after 5 attempts/)
  expect(machine.apply({ image: 'better' })).toBe('running: it runs as declared')
  expect(machine.image).toBe('better')
})

test.each([
  [{ image: 'x', program: 'kv' }, 'give one of'],
  [{ program: 'kv', ports: [80] }, '"ports" is only for a workload with "image"'],
  [{ image: 'x', count: 2 }, '"count" is only for programs'],
  [{ image: 'x', command: ['sleep', 1] }, 'write it in quotes'],
  [{ machine: 'db', health: { start: '1min' } }, '"health.start" is only for images'],
])('%j is refused', (keys, message) => {
  expect(parseSpec({ kind: 'workload', name: 'db', ...keys }).mistakes[0]?.message).toContain(message)
})
