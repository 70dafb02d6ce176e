// Two clusters that hand one workload back and forth. The records are the real ones. Each other step is one linearizable act of a group,
// and any task may die or stand still between two of them, so a write whose outcome is unknown is a task that goes on very late.
import { type Attempt, after, type HandOverEvent, type HandOverRecord, hasAccepted, NO_RECORD } from '../../src/store/hand-over-record.ts'

export const MISTAKES = [
  'a keeper that takes over ignores the hold',
  'the source does not check that it still owns the workload',
  'the target says no without recording it',
  'the source goes on when the target is silent',
  'the target accepts before it has the last records',
  'the target holds the name before it owns it',
  'the hold is lifted before the spare copy has ended',
  'a node begins a second hand-over of the same workload',
  'the target forgets what it has accepted',
] as const
export type Mistake = (typeof MISTAKES)[number]

export interface Bounds {
  readonly attempts: number
  readonly takeOvers: number
  readonly answers: number
  readonly mistake?: Mistake
}

/** A grant. `answers` is what its keepers have, and is absent until they have anything. A `stopped` copy waits for its sender. */
interface Copy {
  life: string
  epoch: number
  answers?: number
  mode: 'empty' | 'loading' | 'running' | 'stopped' | 'held'
}
interface Cluster {
  record: HandOverRecord
  isDeclared: boolean
  copy?: Copy | undefined
}
type Side = 'a' | 'b'
interface Task {
  kind: keyof typeof STEPS
  at: Side
  next: number
  attempt: Attempt
  epoch?: number
  answers?: number | undefined
  isTaken?: boolean
}
interface World {
  a: Cluster
  b: Cluster
  tasks: Task[]
  answered: number
  attempts: number
  takeOvers: number
}
/** Gives false if the task cannot go on now. */
type Step = (task: Task, world: World, mistake: Mistake | undefined) => unknown

const SIDES = ['a', 'b'] as const
const other = (side: Side): Side => (side === 'a' ? 'b' : 'a')
const own = ({ at, attempt, epoch }: Task, world: World): Copy | undefined =>
  [world[at].copy].find((copy) => copy?.life === attempt.life && copy.epoch === epoch)
const receiverOf = ({ attempt }: Task, { tasks }: World): Task | undefined =>
  tasks.find((task) => task.kind === 'receive' && task.attempt.id === attempt.id)
const isHeld = ({ copy, record }: Cluster): boolean => record.open?.life === copy?.life

function write(cluster: Cluster, event: HandOverEvent, attempt: Attempt): boolean {
  const former = cluster.record
  cluster.record = after(former, event, attempt)
  if (cluster.record === former) return false
  if (event === 'arrive') cluster.isDeclared = true
  if (event === 'clear' && former.awayAt === undefined) cluster.isDeclared = false
  return true
}

const create: Step = ({ at, attempt }, world) => !world[at].copy && (world[at].copy = { life: attempt.life, epoch: 0, mode: 'empty' })
const arrive: Step = ({ at, attempt }, world) => write(world[at], 'arrive', attempt)
const isSwapped = (mistake: Mistake | undefined): boolean => mistake === 'the target holds the name before it owns it'

const STEPS = {
  send: [
    function stop(task, world) {
      const copy = own(task, world)
      if (copy?.mode !== 'running' || receiverOf(task, world)?.next !== 3) return false
      copy.mode = 'stopped'
      task.answers = copy.answers
      return true
    },
    function offer({ at, attempt }, world) {
      return write(world[at], 'offer', attempt)
    },
    function checkOwner(task, world, mistake) {
      return own(task, world) !== undefined || mistake === 'the source does not check that it still owns the workload'
    },
    function sendLast(task, world, mistake) {
      const receiver = receiverOf(task, world)
      if (receiver?.next !== 3) return false
      const copy = own(receiver, world)
      if (copy?.mode !== 'held') return false
      if (mistake !== 'the target accepts before it has the last records') copy.answers = task.answers ?? 0
      return ++receiver.next
    },
    function give({ at, attempt }, world) {
      return hasAccepted(world[other(at)].record, { ...attempt, cluster: at }) && write(world[at], 'give', attempt)
    },
  ],
  receive: [
    (task, world, mistake) => (isSwapped(mistake) ? arrive : create)(task, world, mistake),
    (task, world, mistake) => (isSwapped(mistake) ? create : arrive)(task, world, mistake),
    function restore(task, world) {
      const copy = own(task, world)
      return copy !== undefined && Object.assign(copy, { answers: task.answers, mode: 'loading' })
    },
    () => false,
    function accept({ at, attempt }, world, mistake) {
      write(world[at], 'accept', attempt)
      if (mistake === 'the target forgets what it has accepted') world[at].record = { ...world[at].record, accepted: [] }
    },
  ],
  ask: [
    function decide(task, world, mistake) {
      const target = world[other(task.at)]
      const attempt = { ...task.attempt, cluster: task.at }
      if (mistake === 'the source goes on when the target is silent') return true
      if (mistake !== 'the target says no without recording it') write(target, 'refuse', attempt)
      task.isTaken = hasAccepted(target.record, attempt)
      return true
    },
    function recordOutcome({ at, attempt, isTaken }, world) {
      return void write(world[at], isTaken ? 'give' : 'keep', attempt)
    },
  ],
  tidy: [
    function end({ at, attempt }, world, mistake) {
      const cluster = world[at]
      if (mistake === 'the hold is lifted before the spare copy has ended') write(cluster, 'clear', attempt)
      else if (cluster.copy?.life === attempt.life) cluster.copy = undefined
    },
    function clear({ at, attempt }, world) {
      return void write(world[at], 'clear', attempt)
    },
  ],
} satisfies Record<string, readonly Step[]>

type Move = readonly [name: string, (world: World) => unknown]

function advance(world: World, task: Task, mistake: Mistake | undefined): boolean {
  const steps: readonly Step[] = STEPS[task.kind]
  if (steps[task.next]?.(task, world, mistake) === false) return false
  if (++task.next === steps.length) leave(world, task)
  return true
}

/** What the node does when a task ends or fails. */
function release(world: World, task: Task): void {
  const copy = own(task, world)
  if (task.kind === 'send' && copy?.mode === 'stopped') copy.mode = 'held'
  if (task.kind === 'receive' && copy?.mode === 'empty') world[task.at].copy = undefined
}

function leave(world: World, task: Task): void {
  release(world, task)
  world.tasks.splice(world.tasks.indexOf(task), 1)
}

/** What the members of a cluster do by themselves. */
function ownMoves(at: Side, { tasks, [at]: { copy, record } }: World, mistake: Mistake | undefined): readonly Move[] {
  const moves: Move[] = []
  const { open } = record
  const begin = (kind: Task['kind'], attempt: Attempt): void => {
    if (!tasks.some((task) => task.kind === kind && task.at === at && task.attempt.id === attempt.id))
      moves.push([`${at} begins to ${kind}`, (world) => world.tasks.push({ kind, at, next: 0, attempt })])
  }
  const look = ({ [at]: cluster }: World): unknown => {
    const ignores = mistake === 'a keeper that takes over ignores the hold' && copy?.epoch !== 0
    return Object.assign(cluster.copy ?? {}, { mode: isHeld(cluster) && !ignores ? 'held' : 'running' })
  }
  if (copy?.mode === 'loading' || (copy?.mode === 'held' && open?.life !== copy.life)) moves.push([`${at} reads the hold`, look])
  if (open?.step === 'offered') begin('ask', open)
  if (open?.step === 'spare') begin('tidy', open)
  if (open?.step === 'arriving') moves.push([`${at} gives the arrival up`, (world) => write(world[at], 'refuse', open)])
  return moves
}

function movesOf(now: World, { answers, attempts, mistake, takeOvers }: Bounds): readonly Move[] {
  const moves: Move[] = []
  for (const at of SIDES) {
    const { copy, record } = now[at]
    moves.push(...ownMoves(at, now, mistake))
    if (copy === undefined) continue
    const takeOver = (world: World): void => {
      world.takeOvers++
      world[at].copy = copy.answers === undefined ? undefined : { ...copy, epoch: copy.epoch + 1, mode: 'loading' }
    }
    if (now.takeOvers < takeOvers) moves.push([`a keeper of ${at} takes over`, takeOver])
    if (copy.mode !== 'running') continue
    const answer = (world: World): unknown => (world[at].copy = { ...copy, answers: ++world.answered })
    if (now.answered < answers) moves.push([`${at} answers`, answer])
    const begin = (world: World): void => {
      const id = String(++world.attempts)
      world.tasks.push({ kind: 'send', at, next: 0, epoch: copy.epoch, attempt: { id, cluster: other(at), life: copy.life } })
      world.tasks.push({ kind: 'receive', at: other(at), next: 0, epoch: 0, answers: copy.answers, attempt: { id, cluster: at, life: id } })
    }
    const isSending = now.tasks.some((task) => task.kind === 'send' && task.at === at && own(task, now) !== undefined)
    const isFree = !isSending || mistake === 'a node begins a second hand-over of the same workload'
    if (now.attempts < attempts && record.open === undefined && isFree) moves.push([`${at} begins a hand-over`, begin])
  }
  for (const [index, task] of now.tasks.entries()) {
    const { at, attempt, kind, next } = task
    const name = `${at}, ${kind} ${attempt.id}`
    const inWorld = (act: (world: World, task: Task) => unknown) => (world: World) => act(world, world.tasks[index] ?? task)
    moves.push([`${name}: step ${next} ${STEPS[kind][next]?.name}`, inWorld((world, one) => advance(world, one, mistake))])
    if (kind !== 'send' && kind !== 'receive') continue
    moves.push([`${name} fails`, inWorld(leave)])
    const isWriting = next === 1 || next === 4
    const timeOut = (world: World, one: Task): void => {
      release(world, one)
      // No copy has this epoch, so the write is all that is left of the task.
      one.epoch = -1
    }
    if (isWriting && task.epoch !== -1) moves.push([`${name} does not learn the outcome of its write`, inWorld(timeOut)])
  }
  return moves
}

function problemOf(world: World): string | undefined {
  const running = SIDES.filter((at) => world[at].copy?.mode === 'running')
  if (running.length > 1) return 'both clusters run it'
  if (running.some((at) => world[at].copy?.answers !== world.answered)) return 'it runs without an answer that it has given'
  const isLeftToLoop = ({ copy, isDeclared, record }: Cluster): boolean => isDeclared && !copy && !record.open && !record.awayAt
  return SIDES.some((at) => isLeftToLoop(world[at])) ? 'a loop starts it anew' : undefined
}

/** Kills all tasks, lets the clusters meet, and says what is wrong when nothing is left to do. */
function problemAtRest(world: World, mistake: Mistake | undefined): string | undefined {
  for (const task of [...world.tasks]) leave(world, task)
  for (let round = 0; round < 20; round++) {
    const [move] = SIDES.flatMap((at) => ownMoves(at, world, mistake))
    if (move === undefined) {
      const copies = SIDES.flatMap((at) => world[at].copy ?? [])
      return problemOf(world) ?? (copies.length === 1 && copies[0]?.mode === 'running' ? undefined : 'it has not one owner in the end')
    }
    move[1](world)
    while (world.tasks[0] !== undefined) advance(world, world.tasks[0], mistake)
  }
  return 'it does not come to rest'
}

/** Records and attempts are never changed, so they are shared. */
const clone = ({ a, b, tasks, ...counts }: World): World => ({
  a: { ...a, copy: a.copy && { ...a.copy } },
  b: { ...b, copy: b.copy && { ...b.copy } },
  tasks: tasks.map((task) => ({ ...task })),
  ...counts,
})

function keyOf({ a, answered, attempts, b, takeOvers, tasks }: World): string {
  const ofCluster = ({ copy, isDeclared, record: { accepted, awayAt, open } }: Cluster): string =>
    `${open?.step}${open?.id} ${awayAt} ${accepted.join()} ${isDeclared} ${copy?.life}${copy?.epoch}${copy?.answers}${copy?.mode}`
  const ofTasks = tasks.map((task) => `${task.kind}${task.at}${task.attempt.id}${task.next}${task.epoch}${task.answers}${task.isTaken}`)
  return `${answered}${attempts}${takeOvers} ${ofCluster(a)} ${ofCluster(b)} ${ofTasks.sort().join()}`
}

/** Visits every state that can be reached, and stops at the first problem, with the shortest way to it. */
export function explore(bounds: Bounds): { readonly states: number; readonly returns: number; readonly problem?: string } {
  const copy: Copy = { life: '0', epoch: 0, answers: 0, mode: 'running' }
  const clusters = { a: { record: NO_RECORD, isDeclared: true, copy }, b: { record: NO_RECORD, isDeclared: false } }
  const seen = new Set<string>()
  let returns = 0
  let level = [{ world: { ...clusters, tasks: [], answered: 0, attempts: 0, takeOvers: 0 } as World, way: '' }]
  while (level.length > 0) {
    const next: typeof level = []
    for (const { way, world: former } of level) {
      for (const [name, move] of movesOf(former, bounds)) {
        const world = clone(former)
        if (move(world) === false || seen.size === seen.add(keyOf(world)).size) continue
        const problem = problemOf(world) ?? problemAtRest(clone(world), bounds.mistake)
        if (problem !== undefined) return { states: seen.size, returns, problem: `${problem} after${way}\n${name}` }
        if (world.a.record.accepted.length > 0) returns++
        next.push({ world, way: `${way}\n${name}` })
      }
    }
    level = next
  }
  return { states: seen.size, returns }
}
