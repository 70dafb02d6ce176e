// An operator repeats what fails, reads what may be lost, and follows advice. A clumsy one also interrupts and mistypes.
import type { NodeHost, Outcome } from './node-host.js'
import type { Scene } from './run-state.js'

/** The lines in which `recover` and `replace` say that a workload loses answers. */
const LOSS = /^(\S+) (is lost|loses its last answers)(?:.*the last backup is of (\S+),)?/gm
const DOUBT = /^(.+) may lack the answers since (\S+):/gm
/** A command in quotes that has no placeholder. Those that give something up are decisions, and `trust add` is only told what to get. */
const ADVICE = /"dwcp (?!end|delete|drain"|trust add"|cluster (?:recover|bury|remove|replace))([a-z][^"A-Z]*)"/g
/** The exit code for a command line that is wrong. */
const USAGE = 2
/** The hosts' clocks differ by less. */
const SKEW_MS = 500

/** Types a command until it succeeds. A clumsy operator first interrupts it, and types it once more in the end. */
export async function order(scene: Scene, on: NodeHost, line: string): Promise<void> {
  const { fleet, step } = scene
  const { random, simulation } = fleet
  if (step.isClumsy && random.chance(0.7)) {
    const signal = random.chance(0.5) ? 'SIGINT' : 'SIGKILL'
    const afterMs = simulation.costs.process + 10 * 200 ** random.unit()
    await on.dwcp(line, { onStart: (process) => simulation.later(afterMs, () => process.signal(signal)) })
  }
  await followAdvice(scene, await repeat(scene, on, line))
  if (step.isClumsy && random.chance(0.7)) await repeat(scene, on, line)
}

/** Reads the dry run of a command first. Only what that says may be lost, and what has no copy left is to come back from the backup. */
export async function orderAfterDryRun(scene: Scene, on: NodeHost, line: string, force = ''): Promise<void> {
  const { fleet, run } = scene
  const { text } = await repeat(scene, on, `${line}${force} --dry-run`)
  const losses = [...text.matchAll(LOSS)]
  for (const [, id = '', fate] of losses) run.workloads.get(id)?.ledger.allowLoss((fate === 'is lost' && run.backup?.counts.get(id)) || 0)
  for (const [, ids = '', since = ''] of text.matchAll(DOUBT)) {
    const sinceMs = fleet.simulation.nowMs - (on.host.wallMs - Date.parse(since)) - SKEW_MS
    for (const workload of ids.split(', ').map((id) => run.workloads.get(id))) workload?.ledger.allowLoss(workload.acknowledgedAt(sinceMs))
  }
  await order(scene, on, `${line}${losses.length > 0 ? force : ''} --yes`)
  for (const [, id = '', fate, backupTime] of losses) if (fate === 'is lost') run.lost.set(id, { backupTime })
}

/** Types each command that a message advises, on the host with the authority. */
export async function followAdvice({ fleet }: Scene, { text }: Outcome): Promise<void> {
  for (const line of new Set([...text.matchAll(ADVICE)].map(([, words = '']) => words))) {
    const { code, text: answer } = await fleet.first.dwcp(line.startsWith('trust ') ? `${line} --identity identity` : line)
    if (code === USAGE)
      throw fleet.simulation.fail('advice can be followed', `a message advises "dwcp ${line}", which says: ${answer.trim()}`)
  }
}

/** Gives a name that never existed to commands that remove something: with the full strength to all, and otherwise to some. */
export async function mistype({ fleet, on, step: { strength = 0.5 }, workload }: Scene): Promise<void> {
  const node = `${on.name}x`
  const lines = [
    `cluster replace ${node} ${fleet.anyMember().name} --yes`,
    `cluster bury ${node}`,
    `cluster remove ${node}`,
    `end ${workload?.id}x --yes`,
    `delete ${workload?.id}x --yes`,
    ...(fleet.options.identities ? [`trust revoke ${node} --identity identity`] : []),
  ]
  for (const line of lines.filter(() => fleet.random.chance(Math.max(0.3, strength)))) {
    const { code, text } = await fleet.first.dwcp(line)
    if (code === 0)
      throw fleet.simulation.fail('a command says only what it knows', `"dwcp ${line}" takes a name that never existed: ${text.trim()}`)
  }
}

async function repeat({ fleet }: Scene, on: NodeHost, line: string): Promise<Outcome> {
  let outcome: Outcome = { code: undefined, stdout: '', text: '' }
  await fleet.until(`"dwcp ${line.split(' ', 2).join(' ')}" succeeds`, 60_000, async () => {
    outcome = await on.dwcp(line)
    // The last release refuses to repeat a recovery that is finished.
    const mayRefuse = on.product !== fleet.products.today && line === 'cluster recover --yes'
    // An attempt may have finished just before its end. The checks that follow see whether all is there.
    const isRestored = line === 'backup restore --from backups --yes' && outcome.text.includes('this cluster is not empty')
    const isDone = outcome.code === 0 || isRestored || (mayRefuse && outcome.text.includes('the group needs no recovery'))
    return isDone ? undefined : fleet.simulation.sleep(3000).then(() => outcome.text.trim() || 'it was ended')
  })
  return outcome
}
