// What an operator does, by the commands of `dwcp`. A new entry here is all that schedules need to draw it.
import type { Product } from '../bundle/load-product.js'
import { watchBackup } from './clock-checks.js'
import { FAULTS } from './faults.js'
import type { Fleet } from './fleet.js'
import { loseTenth, measureStarts, startMany } from './large-fleet.js'
import { beginMove } from './moves.js'
import type { NodeHost } from './node-host.js'
import { followAdvice, mistype, order, orderAfterDryRun } from './operator.js'
import { loseHosts, loseSite, passphraseOf, replaceHosts, wipeHost, wipeTwoHosts } from './recovery.js'
import type { Run, Scene } from './run-state.js'
import { write, writeBurst } from './store-users.js'
import { BAD_VERSION, Workload } from './workload.js'

export interface Operation {
  readonly perform: (scene: Scene) => Promise<unknown>
  /** When it is drawn: among the faults of a storm, or for a healthy fleet. Otherwise only a plan names it. */
  readonly when?: 'any time' | 'healthy'
}

/** By then a node has deleted a copy that is no longer needed. */
const SPARE_COPY_GONE_MS = 15_000

/** Tries something now. If it fails, the operator tries again when the faults are over. */
async function insist({ chores }: Run, what: string, attempt: () => Promise<boolean>): Promise<void> {
  if (!(await attempt())) chores.push({ what, attempt })
}

/** Does one thing at a time to a workload that runs, and insists on it. */
async function change({ run, step, workload }: Scene, attempt: (workload: Workload) => Promise<boolean>): Promise<void> {
  if (!workload?.isServing || workload.isBusy) return
  workload.isBusy = true
  await insist(run, `${step.do} of ${workload.id}`, async () => !(workload.isBusy = !(await attempt(workload))))
}

/** A change to which no record leads, so that each keeper needs a new checkpoint. */
function replaceState(scene: Scene, attempt: (workload: Workload) => Promise<boolean>): Promise<void> {
  const { promises, simulation } = scene.fleet
  const sinceMs = simulation.nowMs
  return change(scene, async (workload) => {
    const isDone = await attempt(workload)
    if (isDone) promises.replacesState(workload, sinceMs)
    return isDone
  })
}

/** A text of 10 to 20,000 letters, which does not compress to nothing. */
const valueOf = ({ between, fleet }: Scene): string =>
  Array.from({ length: between(10, 20_000) }, () => String.fromCharCode(97 + fleet.random.below(26))).join('')

const succeeds = async (on: NodeHost, line: string): Promise<boolean> => (await on.dwcp(line)).code === 0

/** The last release cannot give the authority to another member. */
const mayLose = ({ first, members, options }: Fleet, node: NodeHost): boolean =>
  node.isMember && members.length >= 3 && (node !== first || !options.released?.length)

/** Loses half of the members or more, and follows the guide. */
async function recover(scene: Scene, survivor: NodeHost, beforehand: (lost: readonly NodeHost[]) => Promise<unknown>): Promise<void> {
  const { fleet } = scene
  const lost = fleet.members.filter((node) => node !== survivor && mayLose(fleet, node)).slice(-Math.ceil(fleet.members.length / 2))
  await backUp(scene)
  await beforehand(lost)
  await loseHosts(scene, lost)
  await fleet.simulation.sleep(10_000)
  fleet.isRecovering = true
  await orderAfterDryRun(scene, fleet.first, 'cluster recover')
  for (const node of lost) node.isShutOut = true
  await replaceHosts(scene, lost)
  fleet.isRecovering = false
}

async function drainFor(run: Run, on: NodeHost, ms = 0): Promise<void> {
  await on.dwcp('drain --timeout 20s')
  if (ms > 0) await run.fleet.simulation.sleep(ms)
  await insist(run, `the end of the drain of ${on.name}`, async () => !run.fleet.nodes.includes(on) || succeeds(on, 'drain --undo'))
}

async function backUp({ fleet, run }: Scene): Promise<void> {
  fleet.first.put('passphrase', 'the words of a simulated operator')
  await insist(run, 'a backup', async () => {
    const counts = new Map([...run.workloads].flatMap(([id, { isServing, ledger }]) => (isServing ? [[id, ledger.acknowledged]] : [])))
    const keys = run.keys.length
    const expectNewest = watchBackup(run)
    const isTaken = await succeeds(fleet.first, `backup run --to backups${passphraseOf(fleet)}`)
    if (isTaken) run.backup = { counts, keys }
    if (isTaken) await expectNewest()
    return isTaken
  })
}

async function restoreInPlace(scene: Scene): Promise<void> {
  const { fleet, run } = scene
  const kept = run.backup?.counts.get(scene.workload?.id ?? '')
  if (kept === undefined || scene.workload?.options.kind === 'machine') return
  await replaceState(scene, async (workload) => {
    const { id, isClass, ledger } = workload
    const line = `backup restore --from backups${passphraseOf(fleet)} --workload ${id} --in-place`
    if (!(await succeeds(fleet.first, `${line} --dry-run`))) return false
    ledger.allowLoss(kept)
    // The backup may have an earlier release.
    return (await succeeds(fleet.first, `${line} --yes`)) && (!isClass || workload.upgrade(fleet.anyMember()))
  })
}

async function install(on: NodeHost, product: Product): Promise<void> {
  await on.dwcp('drain --timeout 20s')
  const start = on.stop('SIGTERM')
  on.product = product
  await start()
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  start: {
    async perform({ fleet, on, run, step }) {
      const workload = new Workload(fleet, step.workload ?? 'w', step.as ?? { kind: 'program' })
      let next = on.isMember || fleet.members.length === 0 ? on : undefined
      run.workloads.set(workload.id, workload)
      await insist(run, `the start of ${workload.id}`, async () => {
        const typedOn = next ?? fleet.anyMember()
        next = undefined
        workload.isServing = (await workload.start(typedOn)) || workload.owners().length > 0
        // The node of an earlier attempt may have been buried. That attempt has answered nobody.
        const isLost = !workload.isServing && Object.values(workload.views()).some((view) => view?.status === 'lost')
        if (isLost) await typedOn.dwcp(`end ${workload.id}`)
        return workload.isServing
      })
    },
  },
  'start many': { perform: startMany },
  'measure starts': { perform: measureStarts },
  'lose a tenth': { perform: loseTenth },
  /** Unlike `settle`, it leaves the fleet to itself. */
  'end the faults': { perform: async ({ run }) => [...run.faults.values()].forEach((end) => end()) },
  write: {
    when: 'any time',
    async perform(scene) {
      const key = `key-${Math.round(1000 * scene.fleet.simulation.nowMs)}`
      if ((await scene.on.dwcp(`kv put ${key} -`, { input: valueOf(scene) })).code === 0) scene.run.keys.push(key)
    },
  },
  'write a burst': { perform: writeBurst },
  'call in a burst': {
    perform: async ({ between, on, run, workload }) => workload && run.applications[0]?.burst(workload, on, between(1, 100)),
  },
  'write shared state': { when: 'any time', perform: (scene) => scene.on.dwcp(`state set notes ${scene.on.name} ${valueOf(scene)}`) },
  move: { when: 'any time', perform: async ({ on, to, workload }) => workload && on.dwcp(`migrate ${workload.id} --to ${to.name}`) },
  'begin a move': { perform: beginMove },
  'cancel the move': { perform: async ({ workload }) => workload?.move?.cancel() },
  drain: { when: 'any time', perform: ({ on, run }) => drainFor(run, on) },
  'stop and start': {
    when: 'any time',
    async perform({ fleet, run, workload }) {
      if (!workload?.isServing || workload.isBusy || workload.options.kind === 'machine') return
      workload.isServing = false
      const isStopped = await succeeds(fleet.anyMember(), `stop ${workload.id}`)
      const attempt = async (): Promise<boolean> => (workload.isServing = await succeeds(fleet.anyMember(), `start ${workload.id}`))
      // A stop that has failed may still take effect, for as long as the faults last.
      if (isStopped) await insist(run, `the start of ${workload.id}`, attempt)
      else run.chores.push({ what: `the start of ${workload.id}`, attempt })
    },
  },
  upgrade: {
    when: 'any time',
    async perform(scene) {
      const version = scene.workload?.version === 1 ? 2 : 1
      if (scene.workload?.isClass)
        await replaceState(scene, (workload) => Object.assign(workload, { version }).upgrade(scene.fleet.anyMember()))
    },
  },
  'bad release': {
    when: 'any time',
    async perform(scene) {
      const { fleet, workload } = scene
      if (!workload?.isClass || !workload.options.isDeclared) return
      const { version } = workload
      let isTried = false
      await change(scene, async () => {
        if (!isTried) await Object.assign(workload, { version: BAD_VERSION }).apply(fleet.anyMember())
        isTried = true
        return Object.assign(workload, { version }).upgrade(fleet.anyMember())
      })
    },
  },
  backup: { when: 'any time', perform: backUp },
  restore: {
    when: 'healthy',
    async perform(scene) {
      await backUp(scene)
      await scene.fleet.simulation.sleep(3000)
      await restoreInPlace(scene)
    },
  },
  'restore the last backup': { perform: restoreInPlace },
  /** It is refused unless the workload is lost. */
  'restore by name': {
    async perform({ fleet, run, workload }) {
      const loss = run.lost.get(workload?.id ?? '')
      if (loss) loss.isDecided = true
      const isRestored = await succeeds(fleet.first, `backup restore --from backups${passphraseOf(fleet)} --workload ${workload?.id} --yes`)
      if (loss) loss.isDecided = isRestored
    },
  },
  'add a member': {
    when: 'healthy',
    async perform({ fleet, run }) {
      const spare = await fleet.addSpare()
      await insist(
        run,
        `adding ${spare.name}`,
        async () => (spare.isMember = await succeeds(fleet.anyMember(), `cluster add ${spare.name}`)),
      )
    },
  },
  'remove a member': {
    when: 'healthy',
    async perform(scene) {
      const { fleet, on } = scene
      if (!on.isMember || on === fleet.first || fleet.members.length < 4) return
      await fleet.must(on, 'drain')
      await order(scene, fleet.first, `cluster remove ${on.name}`)
      on.stop('SIGTERM')
      await on.process?.exited
      fleet.giveUp(on)
      await order(scene, fleet.first, `cluster bury ${on.name}`)
      if (fleet.options.identities) await order(scene, fleet.first, `trust revoke ${on.name} --identity identity`)
    },
  },
  replace: {
    when: 'healthy',
    async perform(scene) {
      const { fleet, on } = scene
      if (!mayLose(fleet, on)) return
      if (on === fleet.first) await backUp(scene)
      await loseHosts(scene, [on])
      await replaceHosts(scene, [on])
    },
  },
  /** The host of the step survives. */
  recover: {
    when: 'healthy',
    perform(scene) {
      const { fleet, on, run, step } = scene
      const survivor = fleet.options.released?.length ? fleet.first : on
      // It nearly always has a copy otherwise, and no workload would have to come back from the backup.
      return recover(scene, survivor, async () => (step.strength ?? 0.5) >= 0.5 && drainFor(run, survivor, SPARE_COPY_GONE_MS))
    },
  },
  /** The others go on without the survivor for a while, before they are lost. What any further survivor was told meanwhile must stay. */
  'recover after a cut': {
    perform: (scene) =>
      recover(scene, scene.on, async (lost) => {
        const heal = FAULTS['isolate']?.begin(scene)
        const witnesses = scene.fleet.members.filter((member) => member !== scene.on && !lost.includes(member))
        for (const witness of witnesses) write(scene, witness).catch(() => undefined)
        await scene.fleet.simulation.sleep(10_000)
        heal?.()
      }),
  },
  'lose the site': { perform: loseSite },
  wipe: { perform: wipeHost },
  'wipe two hosts': { perform: wipeTwoHosts },
  'change the address': {
    when: 'healthy',
    async perform({ fleet, on }) {
      // The others would still name the former address with --peer.
      if (!fleet.options.identities) return
      const start = on.stop('SIGTERM')
      await on.process?.exited
      fleet.network.readdress(on.host)
      await start()
    },
  },
  mistype: { perform: mistype },
  'follow advice': { perform: async (scene) => followAdvice(scene, await scene.fleet.anyMember().dwcp('fleet --check')) },
  'upgrade a node': { perform: ({ fleet, on }) => install(on, fleet.products.today) },
  /** The manual allows that until all members have been upgraded. */
  'downgrade a node': {
    async perform({ fleet: { members, products }, on }) {
      if (products.released && members.some(({ product }) => product === products.released)) await install(on, products.released)
    },
  },
}
