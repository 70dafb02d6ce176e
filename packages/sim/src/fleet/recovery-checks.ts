// The rules that must hold on an operator's worst day.
import { expectAnswers, expectProblem, whyNoStore } from './checks.js'
import { followAdvice } from './operator.js'
import type { Run, Scene } from './run-state.js'

/** For each thing that these checks wait for, in virtual milliseconds. */
const LIMIT_MS = 60_000
const LOST_STAYS_LOST = 'what is lost stays lost'

/** For as long as the run lasts, demands that no member leads a group of its own once the cluster has had several voters. */
export async function watchFounding({ fleet }: Run): Promise<never> {
  // It ends with the run.
  for (let hasGrown = false; ;) {
    await fleet.simulation.sleep(100)
    for (const member of fleet.witnesses) {
      const status = member.peek(({ group }) => group.status())
      if (status?.role !== 'leader' || fleet.isRecovering) continue
      if (status.members.incoming.length > 1) hasGrown = true
      else if (hasGrown && fleet.members.length > 1)
        fleet.simulation.fail('a cluster is founded once', `${member.name} leads a second group`)
    }
  }
}

/** Demands that a lost workload does not run, that no member is content, and that it counts as down, until the operator decides. */
export async function watchLosses({ fleet, lost, workloads }: Run): Promise<never> {
  const { simulation } = fleet
  // It ends with the run. Releases without the status `lost` are not held to it.
  for (;;) {
    const known = fleet.options.released?.length ? [] : [...lost]
    // A restart of an owner is quick.
    await simulation.sleep(known.some(([, { isDecided, owner }]) => owner && !isDecided) ? 50 : 500)
    for (const [id, loss] of known.filter(([, { isDecided }]) => !isDecided)) {
      if (workloads.get(id)?.owners()[0]) simulation.fail(LOST_STAYS_LOST, `${id} was called lost, and runs without an order`)
      const surveys = fleet.members.map(async (member) => {
        // An owner that has just started cannot know whether its files are back before it has looked.
        const isLooking = loss.owner === member && workloads.get(id)?.views()[member.name]?.status === 'recovering'
        const survey = await member.survey()
        if (survey?.problems.length === 0 && !loss.isDecided && !isLooking)
          simulation.fail(LOST_STAYS_LOST, `${id} is lost, and ${member.name} reports no problem`)
        return survey
      })
      // The alert for workloads that are down takes the highest count of all members.
      void Promise.all(surveys).then((all) => {
        if (!loss.isDecided && all.every((survey) => survey && !survey.down?.some((one) => one.id === id)))
          simulation.fail(LOST_STAYS_LOST, `${id} is lost, and no member counts it as down`)
      })
    }
  }
}

/** Each does what puts one rule to the test. */
export const RECOVERY_CHECKS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  /** Switches the hosts on again that were given up, and off when they have learnt it. */
  async 'expect lost hosts to stop'({ fleet }) {
    const knows = (peers: readonly unknown[]): boolean => fleet.members.some((member) => peers.includes(member))
    const back = fleet.givenUp.splice(0).filter(({ node, peers }) => node.isShutOut && knows(peers))
    const processes = await Promise.all(back.map(({ node, switchOn }) => switchOn().then(() => node.process)))
    await fleet.until('each member that was given up has stopped', LIMIT_MS, () => {
      const running = processes.find((process) => process?.exit === undefined)
      return running && `${running.host.name} runs`
    })
    for (const { node } of back) node.cutPower()
  },

  /** Stops the node if its drain says that it can be. */
  async 'expect a true drain'(scene) {
    const { fleet, on, run } = scene
    const copiesOf = (): readonly (readonly string[])[] => [...run.workloads.values()].map((one) => one.owners()[0]?.durable?.keepers ?? [])
    const before = copiesOf()
    const outcome = await on.dwcp('drain --timeout 20s')
    if (outcome.code !== 0 || !outcome.text.includes('can be stopped')) {
      await followAdvice(scene, outcome)
      return void (await fleet.must(on, 'drain --undo'))
    }
    const start = on.stop('SIGKILL')
    const unchecked = new Set(fleet.members.filter(({ isUp }) => isUp))
    await fleet.until('the group works without a node that "can be stopped"', LIMIT_MS / 3, () => whyNoStore(run, unchecked))
    await fleet.until('no copy goes with a node that "can be stopped"', 5000, () => {
      const short = copiesOf().find((now, index) => now.filter((name) => name !== on.name).length < (before[index]?.length ?? 0))
      return short && `a workload has copies only on ${short.join(', ')}`
    })
    await expectAnswers(run)
    await start()
  },

  /** Restarts a member, and takes backups that would push the last one of a lost workload out. */
  async 'expect losses to stay'({ fleet, on, run }) {
    if (run.lost.size === 0) return
    await on.stop('SIGKILL')()
    for (const member of fleet.members)
      await fleet.until('each member lists what is lost', LIMIT_MS / 3, async () => {
        const { down = [] } = (await member.survey()) ?? {}
        const missing = [...run.lost.keys()].find((name) => !down.some(({ id, status }) => id === name && status === 'lost'))
        return missing && `${member.name} does not list ${missing}`
      })
    for (let count = 0; count < 2; count++) {
      const { code, text } = await fleet.first.dwcp('backup run --to backups --keep 1')
      // Another workload may wait for its revival, and no backup leaves that out.
      if (code !== 0 && !text.includes('is an old one')) throw fleet.simulation.fail('dwcp backup run', `a backup fails: ${text.trim()}`)
      if (code !== 0)
        run.chores.push({ what: 'a backup', attempt: async () => (await fleet.first.dwcp('backup run --to backups')).code === 0 })
    }
    const { stdout } = await fleet.must(fleet.first, 'backup list --from backups --json')
    const left: readonly { readonly time: string; readonly workloads: readonly string[] }[] =
      stdout.match(/^.+/gm)?.map((line) => JSON.parse(line)) ?? []
    for (const [id, { backupTime }] of run.lost) {
      const isLeft = left.some(({ time, workloads }) => workloads.includes(id) && time === (backupTime ?? time))
      if (!isLeft && run.backup?.counts.has(id)) throw fleet.simulation.fail(LOST_STAYS_LOST, `the last backup of ${id} was deleted`)
    }
  },

  /** The applications have run since before that host had a name. */
  async 'expect answers from the newest host'({ fleet, run, workload }) {
    const newest = fleet.members.at(-1)
    await fleet.until('the workload has moved', LIMIT_MS, async () => {
      if (workload === undefined || workload.owners()[0]?.on === newest) return undefined
      const { code, text } = await fleet.anyMember().dwcp(`migrate ${workload.id} --to ${newest?.name}`)
      return code === 0 ? undefined : text
    })
    await expectAnswers(run)
  },

  /** The place is a directory that hangs, as one on a silent file server does. */
  async 'expect backups beside a silent place'({ fleet, run }) {
    const { first } = fleet
    first.host.disk.hungPaths = /\/silent(\/|$)/
    const waiting = first.dwcp('backup run --to silent')
    await fleet.simulation.sleep(2000)
    let why: string | undefined = 'it has not ended'
    void first.dwcp('backup run --to elsewhere').then(({ code, text }) => (why = code === 0 ? undefined : text))
    await fleet.until('a backup to another place succeeds', LIMIT_MS / 3, () => why)
    await expectProblem(run, 'waits for .*/silent')
    first.host.disk.hungPaths = undefined
    first.host.disk.resume()
    const { text } = await waiting
    if (!/waiting for .*\/silent/.test(text))
      throw fleet.simulation.fail('a wait is told', `a backup has waited, and says only: ${text.trim()}`)
  },
}
