// What an operator does, by the commands of `dwcp`. A new entry here is all that schedules need to draw it.
import type { Fleet } from './fleet.js'
import type { NodeHost } from './node-host.js'
import type { Run, Scene } from './run-state.js'
import { BAD_VERSION, Workload } from './workload.js'

export interface Operation {
  readonly perform: (scene: Scene) => Promise<unknown>
  /** When it is drawn: among the faults of a storm, or for a healthy fleet. Otherwise only a plan names it. */
  readonly when?: 'any time' | 'healthy'
}

/** The lines in which `recover` and `replace` say that a workload loses answers. */
const LOSS = /^(\S+) (is lost|loses its last answers)/gm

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

/** A text of 10 to 20,000 letters, which does not compress to nothing. */
const valueOf = ({ between, fleet }: Scene): string =>
  Array.from({ length: between(10, 20_000) }, () => String.fromCharCode(97 + fleet.random.below(26))).join('')

const succeeds = async (on: NodeHost, line: string): Promise<boolean> => (await on.dwcp(line)).code === 0

/** Reads the dry run of a command first. Only what that says may be lost, and what has no copy left is to come back from the backup. */
async function withDryRun({ backup, fleet, workloads }: Run, line: string, force = ''): Promise<void> {
  await fleet.until(`"dwcp ${line.split(' ', 2).join(' ')}" succeeds`, 60_000, async () => {
    const dryRun = await fleet.first.dwcp(`${line}${force} --dry-run`)
    const losses = dryRun.code === 0 ? [...dryRun.text.matchAll(LOSS)] : []
    for (const [, id = '', fate] of losses) workloads.get(id)?.ledger.allowLoss((fate === 'is lost' && backup?.counts.get(id)) || 0)
    const { code, text } = dryRun.code === 0 ? await fleet.first.dwcp(`${line}${losses.length > 0 ? force : ''} --yes`) : dryRun
    return code === 0 ? undefined : fleet.simulation.sleep(3000).then(() => text.trim())
  })
}

/** The first host stays, since it has the backups and the only authority. */
const mayLose = (fleet: Fleet, node: NodeHost): boolean => node.isMember && node !== fleet.first && fleet.members.length >= 3

/** Follows the recovery guide for hosts that are off for good. */
async function replace(run: Run, lost: readonly NodeHost[]): Promise<void> {
  const { fleet } = run
  for (const { name } of lost) {
    const spare = await fleet.addSpare()
    await withDryRun(run, `cluster replace ${name} ${spare.name}${fleet.options.identities ? ' --identity identity' : ''}`, ' --force')
    spare.isMember = true
  }
  for (const workload of [...run.workloads.values()].filter(({ ledger }) => ledger.mayLose)) {
    const line = `backup restore --from backups --workload ${workload.id}${workload.options.isDeclared ? ' --in-place' : ''} --yes`
    // An old copy that is left fails, and its status asks for this order.
    const hasFailed = (): boolean => Object.values(workload.views()).some((view) => view?.status === 'failed')
    const attempt = async (): Promise<boolean> =>
      workload.owners().length > 0 || succeeds(fleet.first, hasFailed() ? `revive ${workload.id}` : line)
    run.chores.push({ what: `the restore of ${workload.id}`, attempt })
  }
}

async function drainFor(run: Run, on: NodeHost, ms = 0): Promise<void> {
  await on.dwcp('drain --timeout 20s')
  if (ms > 0) await run.fleet.simulation.sleep(ms)
  await insist(run, `the end of the drain of ${on.name}`, async () => !run.fleet.nodes.includes(on) || succeeds(on, 'drain --undo'))
}

async function backUp({ fleet, run }: Scene): Promise<void> {
  // The directory is on one host, and this is the one that is never given up.
  const on = fleet.first
  await insist(run, 'a backup', async () => {
    const counts = new Map([...run.workloads].flatMap(([id, { isServing, ledger }]) => (isServing ? [[id, ledger.acknowledged]] : [])))
    const isTaken = await succeeds(on, 'backup run --to backups')
    if (isTaken) run.backup = { on, counts }
    return isTaken
  })
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  start: {
    async perform({ fleet, on, run, step }) {
      const workload = new Workload(fleet, step.workload ?? 'w', step.as ?? { kind: 'program' })
      let next = on.isMember ? on : undefined
      run.workloads.set(workload.id, workload)
      await insist(run, `the start of ${workload.id}`, async () => {
        const typedOn = next ?? fleet.anyMember()
        next = undefined
        return (workload.isServing = (await workload.start(typedOn)) || workload.owners().length > 0)
      })
    },
  },
  /** Unlike `settle`, it leaves the fleet to itself. */
  'end the faults': { perform: async ({ run }) => [...run.faults.values()].forEach((end) => end()) },
  write: {
    when: 'any time',
    async perform(scene) {
      const key = `key-${Math.round(1000 * scene.fleet.simulation.nowMs)}`
      if ((await scene.on.dwcp(`kv put ${key} -`, { input: valueOf(scene) })).code === 0) scene.run.keys.push(key)
    },
  },
  'write shared state': { when: 'any time', perform: (scene) => scene.on.dwcp(`state set notes ${scene.on.name} ${valueOf(scene)}`) },
  move: { when: 'any time', perform: async ({ on, to, workload }) => workload && on.dwcp(`migrate ${workload.id} --to ${to.name}`) },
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
      if (scene.workload?.isClass) await change(scene, (workload) => Object.assign(workload, { version }).upgrade(scene.fleet.anyMember()))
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
      const { backup } = scene.run
      const kept = backup?.counts.get(scene.workload?.id ?? '')
      if (backup === undefined || kept === undefined || scene.workload?.options.kind === 'machine') return
      await change(scene, async ({ id, ledger }) => {
        const line = `backup restore --from backups --workload ${id} --in-place`
        if (!(await succeeds(backup.on, `${line} --dry-run`))) return false
        ledger.allowLoss(kept)
        return succeeds(backup.on, `${line} --yes`)
      })
    },
  },
  /** It is refused unless the workload is lost. */
  'restore by name': {
    perform: ({ fleet, workload }) => fleet.first.dwcp(`backup restore --from backups --workload ${workload?.id} --yes`),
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
    async perform({ fleet, on }) {
      if (!mayLose(fleet, on) || fleet.members.length < 4) return
      await fleet.must(on, 'drain')
      await fleet.must(fleet.first, `cluster remove ${on.name}`)
      on.stop('SIGTERM')
      await on.process?.exited
      fleet.giveUp(on)
      await fleet.must(fleet.first, `cluster bury ${on.name}`)
      if (fleet.options.identities) await fleet.must(fleet.first, `trust revoke ${on.name} --identity identity`)
    },
  },
  replace: {
    when: 'healthy',
    async perform({ fleet, on, run }) {
      if (!mayLose(fleet, on)) return
      fleet.giveUp(on)
      await replace(run, [on])
    },
  },
  recover: {
    when: 'healthy',
    async perform(scene) {
      const { fleet, run, step } = scene
      await backUp(scene)
      // The host that survives nearly always has a copy otherwise, and no workload would have to come back from the backup.
      if ((step.strength ?? 0.5) >= 0.5) await drainFor(run, fleet.first, SPARE_COPY_GONE_MS)
      const lost = fleet.members.filter((node) => mayLose(fleet, node)).slice(-Math.ceil(fleet.members.length / 2))
      for (const node of lost) fleet.giveUp(node)
      await fleet.simulation.sleep(10_000)
      await withDryRun(run, 'cluster recover')
      await replace(run, lost)
    },
  },
  'upgrade a node': {
    async perform({ fleet, on }) {
      await on.dwcp('drain --timeout 20s')
      const start = on.stop('SIGTERM')
      on.product = fleet.products.today
      await start()
    },
  },
}
