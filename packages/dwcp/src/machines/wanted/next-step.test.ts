import { seededRandom } from '@dwcp/base'
import type { EndCause } from '@dwcp/interface'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { NO_NEEDS } from '../../fleet/room.js'
import { type Note, noteText, type Order, orderIn, parseNote, type Wanted } from '../wanted-note.js'
import { type Action, type Actual, type Guest, nextStep, type Progress, type Step } from './next-step.js'

const UNTOUCHED: Progress = {
  isInherited: false,
  elapsedMs: 0,
  pressedAgoMs: undefined,
  isDeaf: false,
  hasKilled: false,
  hasResumed: false,
  secretsInMs: undefined,
}
const CALM = { isBusy: false, wasCutOff: false, isSuperseded: false, wasBeingStopped: false, isDeclared: false, mayStart: true }
const STOP: Order = { to: 'stop', by: 'order', timeoutMs: 60_000 }
const PARK: Order = { ...STOP, by: 'host' }
const REBOOT: Order = { to: 'reboot', timeoutMs: 60_000 }
const UPGRADE: Order = { to: 'upgrade', timeoutMs: 60_000 }
const START = { action: 'note-start', isPending: true } as const
const PENDING = { waitMs: 1000, isPending: true }
const ended = (cause: EndCause | undefined, isHere = true): Pick<Actual, 'last'> => ({ last: { cause, isHere } })

type Facts = Partial<Wanted & Actual & Guest & Progress>

function stepFor(facts: Facts, isOn: boolean): Step {
  const guest = isOn ? ({ power: 'running', isHeld: false, isOutdated: false, ...facts } as const) : undefined
  const usual = isOn ? ended(undefined) : { ...ended('lost'), wasCutOff: true }
  return nextStep({ isStopped: false, ...facts }, { ...CALM, ...usual, ...facts, guest }, { ...UNTOUCHED, isInherited: !isOn, ...facts })
}

test.each<[string, Facts, Step]>([
  ['has lost its power', {}, START],
  ['has lost its power, and is noted as wanted', { isToStart: true, wasCutOff: false }, { action: 'boot', isPending: true }],
  ['was shut down for its host', { order: PARK, wasCutOff: false, ...ended('node-closed') }, START],
  ['was stopped for a restore that never came', { order: { ...STOP, by: 'restore' }, wasCutOff: false, ...ended('node-closed') }, START],
  ['was shut down for its host, which the group has never heard', { order: PARK, wasCutOff: false }, START],
  ['was shut down for its host on a full disk', { wasCutOff: false, ...ended('node-closed') }, START],
  ['was shut down for its host by this process', { order: PARK, isInherited: false }, { isPending: true }],
  ['has gone off in a reboot', { order: REBOOT, wasCutOff: false, isInherited: false, ...ended('exited') }, START],
  ['has gone off in an upgrade', { order: UPGRADE, wasCutOff: false }, START],
  ['was ended in a reboot', { order: REBOOT, ...ended('ordered') }, {}],
  ['was about to start after a stop', { isToStart: true, ...ended('stopped') }, { action: 'boot', isPending: true }],
  ['was ended right after its start', { isToStart: true, isInherited: false, ...ended('ordered') }, { action: 'note-started' }],
  ['was refused its start', { isToStart: true, ...ended('not-started') }, {}],
  ['has shut itself down', ended('exited'), {}],
  ['has shut itself down while its node was away', { wasCutOff: false }, {}],
  ['has crashed under the eyes of this process', { isInherited: false, ...ended('failed') }, { isPending: false }],
  ['was being stopped', { isStopped: true, order: STOP }, {}],
  ['was being stopped for its spec', { order: { ...STOP, by: 'spec' } }, {}],
  ['was ended', ended('ordered'), {}],
  ['was given up with its node', ended('node-dead'), {}],
  ['has moved', ended(undefined, false), {}],
  ['has run elsewhere since', { order: PARK, ...ended('lost', false) }, {}],
  ['was restored elsewhere', { isSuperseded: true }, { action: 'give-up' }],
  ['is declared', { isDeclared: true }, {}],
  ['is on a node that has no news yet', { mayStart: false, last: undefined }, PENDING],
  ['has an end that is not recorded yet', ended(undefined), PENDING],
  ['is being started by hand', { isBusy: true }, { waitMs: 1000 }],
])('a machine that is off and %s', (_, facts, step) => expect(stepFor(facts, false)).toEqual(step))

test.each<[string, Facts, Action | number | undefined]>([
  ['has no order', {}, undefined],
  ['has just started', { isToStart: true }, 'note-started'],
  ['is left of a start that was cut short', { isToStart: true, isInherited: true, ...ended('stopped') }, undefined],
  ['was stopped by an older version, which was killed at that', { isStopped: true }, undefined],
  ['has failed over during its stop', { wasBeingStopped: true }, 'note-stop'],
  ['is to stop', { order: STOP, secretsInMs: 0 }, 'press'],
  ['is to stop, and was asked a second ago', { order: STOP, pressedAgoMs: 1000 }, 4000],
  ['is to stop, and was asked long ago', { order: STOP, pressedAgoMs: 5000 }, 'press'],
  ['is to stop, and has 10 ms left', { order: STOP, pressedAgoMs: 0, elapsedMs: 59_990 }, 10],
  ['is to stop, and is late', { order: STOP, elapsedMs: 60_000 }, 'kill'],
  ['is to stop, and has crashed', { order: STOP, power: 'crashed', hasKilled: true }, 'end'],
  ['is to stop, and hangs', { order: STOP, power: 'unknown', elapsedMs: 60_000, hasKilled: true }, 'end'],
  ['is to stop, and has', { order: STOP, power: 'ended' }, 'end'],
  ['is to reboot', { order: REBOOT }, 'hold'],
  ['is to reboot, and is held', { order: REBOOT, isHeld: true }, 'press'],
  ['is to reboot, and has shut down', { order: REBOOT, isHeld: true, power: 'shut down' }, 'reset'],
  ['is to reboot at once', { order: { ...REBOOT, timeoutMs: 0 }, isHeld: true }, 'reset'],
  ['is to reboot, and may lack a secret', { order: REBOOT, secretsInMs: 0 }, 'give-secrets'],
  ['is to reboot, and lacks a secret in its pause', { order: REBOOT, power: 'paused', secretsInMs: 500 }, 'resume'],
  ['is no longer to reboot, and is late', { order: { ...REBOOT, isWithdrawn: true }, isHeld: true, elapsedMs: 60_000 }, 'finish'],
  ['is no longer to reboot, and has shut down', { order: { ...REBOOT, isWithdrawn: true }, isHeld: true, power: 'shut down' }, 'reset'],
  ['runs its old version', { order: UPGRADE, isHeld: true, isOutdated: true }, 'press'],
  ['has booted its new version by itself', { order: UPGRADE, isHeld: true, elapsedMs: 60_000, pressedAgoMs: 5000 }, 'finish'],
  ['has booted its new version as it was asked to shut down', { order: UPGRADE, isHeld: true, pressedAgoMs: 100 }, 4900],
  ['is to grow', { order: { to: 'grow', disk: 0, sizeBytes: 1 } }, 'grow'],
  ['lacks a secret', { secretsInMs: 500 }, 500],
])('a machine that is on and %s', (_, facts, expected) => {
  const { action, waitMs } = stepFor(facts, true)
  expect(action ?? waitMs).toBe(expected)
})

test('an order holds for the disks and the node that it was given to, and a stop also after a boot there', () => {
  const holds = (order: Order, identity: string, generation: number, node: string): boolean => {
    const note = { needs: NO_NEEDS, isStopped: order === STOP, given: { order, node: 'a', identity: 'x', generation: 1 } }
    return orderIn(parseNote('qemu', noteText(note)), { identity, generation }, node) !== undefined
  }
  const cases = (order: Order) => [
    holds(order, 'x', 1, 'a'),
    holds(order, 'x', 2, 'a'),
    holds(order, 'y', 1, 'a'),
    holds(order, 'x', 1, 'b'),
  ]
  expect([cases(REBOOT), cases(STOP)]).toEqual([
    [true, false, false, false],
    [true, true, false, false],
  ])
})

const BOOT_MS = 7000
const SHUTDOWN_MS = 8000

/** A host with one machine. Its guest reads its version and its secret early in a boot, and hears the button only afterwards. */
class World {
  note: Note = { needs: NO_NEEDS, isStopped: false }
  disk = { generation: 1, version: 0, secret: 0, sizeBytes: 0 }
  storedSecret = 0
  cause: EndCause | undefined
  wasCutOff = false
  /** How often the guest has lost its power by a step. */
  pulls = 0
  qemu: { isHeld: boolean; isDown?: boolean; version?: number; secret?: number; readyAtMs: number; downAtMs?: number } | undefined
  #nowMs = 0
  #process: { isInherited: boolean; isBehind: boolean; sinceMs?: number; pressedAtMs?: number; hasKilled?: boolean } = {
    isInherited: false,
    isBehind: false,
  }

  constructor() {
    this.#boot()
  }

  get order(): Order | undefined {
    return orderIn(this.note, { identity: 'x', generation: this.disk.generation }, 'a')
  }

  give(order: Order | undefined): void {
    const given = order && { order, node: 'a', identity: 'x', generation: this.disk.generation }
    this.note = { ...this.note, given, isStopped: order === STOP }
    this.#process = { isInherited: false, isBehind: this.#process.isBehind }
  }

  setSecret(): void {
    this.storedSecret++
    this.#process.isBehind = true
  }

  /** The node is away for a while. Its next process undoes the hold. */
  crash(awayMs: number, isPowerCut: boolean): void {
    this.pass(awayMs, false)
    if (this.qemu && isPowerCut) [this.qemu, this.wasCutOff] = [undefined, true]
    if (this.qemu) this.qemu.isHeld = false
    else this.cause ??= 'lost'
    this.#process = { isInherited: true, isBehind: true }
  }

  pass(ms: number, isWatched = true): void {
    this.#nowMs += ms
    const { disk, qemu } = this
    if (qemu === undefined) return
    if (qemu.version === undefined && this.#nowMs >= qemu.readyAtMs) Object.assign(qemu, { version: disk.version, secret: disk.secret })
    if (this.#nowMs < (qemu.downAtMs ?? Number.POSITIVE_INFINITY) || qemu.isDown) return
    if (qemu.isHeld) qemu.isDown = true
    else [this.qemu, this.wasCutOff, this.cause] = [undefined, false, isWatched ? 'exited' : undefined]
  }

  /** @returns false if nothing is left to do */
  step(): boolean {
    const { cause, disk, order, qemu, wasCutOff } = this
    const own = this.#process
    if (qemu && order) own.sinceMs ??= this.#nowMs
    if (qemu && !order) own.isInherited = false
    const guest =
      qemu && ({ power: qemu.isDown ? 'shut down' : 'running', isHeld: qemu.isHeld, isOutdated: qemu.version !== disk.version } as const)
    const { action, waitMs } = nextStep(
      { ...this.note, order },
      { ...CALM, ...ended(cause), wasCutOff, guest },
      {
        ...UNTOUCHED,
        isInherited: own.isInherited,
        hasKilled: own.hasKilled === true,
        elapsedMs: this.#nowMs - (own.sinceMs ?? this.#nowMs),
        pressedAgoMs: own.pressedAtMs === undefined ? undefined : this.#nowMs - own.pressedAtMs,
        secretsInMs: own.isBehind && !qemu?.isDown ? 0 : undefined,
      },
    )
    if (action === undefined) this.pass(waitMs ?? 0)
    else this.#take(action)
    return action !== undefined || waitMs !== undefined
  }

  #take(action: Action): void {
    const { order, qemu } = this
    const own = this.#process
    if (action === 'note-start' || action === 'note-started') this.note = { ...this.note, isToStart: action === 'note-start' }
    else if (action === 'boot') {
      expect(qemu).toBeUndefined()
      this.note = { needs: NO_NEEDS, isStopped: false, isToStart: true }
      this.disk = { ...this.disk, generation: this.disk.generation + 1, secret: this.storedSecret }
      this.#boot()
    } else if (qemu === undefined) expect.fail(`${action} needs a machine that is on`)
    else if (action === 'give-secrets') [this.disk.secret, own.isBehind] = [this.storedSecret, false]
    else if (action === 'hold') qemu.isHeld = true
    else if (action === 'kill') own.hasKilled = true
    else if (action === 'press') {
      own.pressedAtMs = this.#nowMs
      if (qemu.version !== undefined) qemu.downAtMs ??= this.#nowMs + SHUTDOWN_MS
    } else {
      if ((action === 'reset' || action === 'end') && !qemu.isDown) this.pulls++
      if (action === 'end') [this.qemu, this.wasCutOff, this.cause] = [undefined, false, order === STOP ? 'stopped' : 'node-closed']
      else {
        if (action === 'reset') this.#boot()
        if (order?.to === 'grow') this.disk.sizeBytes = order.sizeBytes
        qemu.isHeld = false
        this.give(undefined)
      }
    }
  }

  #boot(): void {
    this.qemu = { isHeld: false, readyAtMs: this.#nowMs + BOOT_MS }
    this.cause = undefined
  }
}

const FIRST_SEED = Number(process.env['DWCP_SEED'] ?? 0)

test('each order is carried out and costs no guest its power, wherever the node or the host is cut short', () => {
  const seen = new Set<string>()
  for (let seed = FIRST_SEED; seed < FIRST_SEED + (IS_WHOLE ? 20_000 : 400); seed++) {
    const random = seededRandom(seed)
    const world = new World()
    for (let round = 1; round <= 6 && !world.note.isStopped; round++) {
      const orders: readonly Order[] = [REBOOT, UPGRADE, PARK, STOP, { to: 'grow', disk: 0, sizeBytes: round }]
      const order = orders[Math.floor(random() * orders.length)]
      world.pass(random() * 2 * BOOT_MS)
      if (random() < 0.3) world.setSecret()
      const before = world.qemu
      world.give(order)
      if (order === UPGRADE) world.disk.version++
      let hasLostPower = false
      for (let steps = 0, crashes = 0, isBusy = true; isBusy; steps++) {
        expect(steps, `seed ${seed} never ends`).toBeLessThan(200)
        isBusy = world.step()
        // The host of a machine that was shut down for it boots in any case.
        const isParked = !isBusy && order === PARK && world.qemu === undefined && crashes < 10
        if (!isParked && (crashes >= 3 || random() > 0.25)) continue
        const isPowerCut = random() < 0.3
        seen.add(`${order?.to} ${world.qemu ? 'on' : 'off'} ${isPowerCut}`)
        world.crash(random() * 2 * SHUTDOWN_MS, isPowerCut)
        hasLostPower ||= isPowerCut
        crashes++
        isBusy = true
      }
      const { disk, pulls, qemu, storedSecret } = world
      const said = `seed ${seed}, round ${round}, ${JSON.stringify(order)}`
      expect([qemu !== undefined, pulls], said).toEqual([order !== STOP, 0])
      if (qemu === undefined) continue
      expect([world.order, qemu.isHeld, qemu.downAtMs, disk.secret], said).toEqual([undefined, false, undefined, storedSecret])
      expect(qemu.version ?? disk.version, said).toBe(disk.version)
      if (order === REBOOT) expect([qemu === before, qemu.secret ?? disk.secret], said).toEqual([false, storedSecret])
      if (order?.to === 'grow' && !hasLostPower) expect(disk.sizeBytes, said).toBe(round)
    }
  }
  expect(seen.size).toBe(16)
})
