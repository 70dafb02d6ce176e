// Draws commands, options, mistakes, interruptions, full disks and shutdowns for a machine on three nodes, and compares its disks, its
// QEMU, its status and each answer with a model. DWCP_MACHINE_SEQUENCES says how many sequences run, from DWCP_SEED on.
import { expect, test } from 'vitest'
import { openTrio } from './kept-sites.ts'
import { COMMANDS } from './model/commands.ts'
import { compare } from './model/compare.ts'
import { create, EVENTS } from './model/events.ts'
import { eventually, isOn, type Model, NODES, type Scene } from './model/model.ts'
import { ROOM_MIB, runInPeace, runInTrouble, TROUBLES } from './model/troubles.ts'
import { host, limitRoom } from './tiny-machines.ts'

const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const SEQUENCES = Number(process.env['DWCP_MACHINE_SEQUENCES'] ?? 0)
/** It takes a durable machine through a shutdown, full disks, a restart and power cuts. */
const SLICE = [160]
const SEEDS = SEQUENCES > 0 ? Array.from({ length: SEQUENCES }, (_, index) => FIRST + index) : SLICE
const STEPS = 12
const OPTIONS = { timeout: 600_000, skip: host.problem !== undefined }

/** The steps that give the others something to get wrong come more often. */
function commandsFor(model: Model): readonly string[] {
  const hasSnapshots = Object.keys(model.snapshots).length > 0
  const often = ['start', 'start', 'migrate', 'migrate', 'snapshot', ...(hasSnapshots ? ['restore', 'restore', 'restore'] : ['snapshot'])]
  const now =
    model.status === 'paused'
      ? ['pause or resume', 'pause or resume']
      : isOn(model)
        ? ['stop']
        : ['start', 'start', 'start as it is', 'start as it is']
  return [...Object.keys(COMMANDS), ...often, ...now]
}

function drawStep({ model, pick, step }: Omit<Scene, 'caller'>): readonly ['event' | 'peace' | (typeof TROUBLES)[number], string] {
  // Twelve steps would seldom lead to a restore across other disks by themselves.
  if (step === 2 && pick(true, true, false)) return ['peace', 'snapshot']
  if (step % 5 === 3 && pick(true, false)) return ['event', 'stop, and start with other disks']
  const kind = pick('event', 'event', 'peace', 'peace', 'peace', 'peace', ...TROUBLES)
  return [kind, pick(...(kind === 'event' ? Object.keys(EVENTS) : commandsFor(model)))]
}

async function takeStep(scene: Omit<Scene, 'caller'>, tell: (words: string) => void): Promise<readonly Model[]> {
  const { owner, pick, trio } = scene
  const [kind, name] = drawStep(scene)
  // Another node would answer an interruption while the owner is still at work, and nothing would say when that is over.
  const caller = kind === 'event' || kind === 'peace' || kind === 'full disk' ? pick(...trio.sites) : owner
  const whole = { ...scene, caller }
  const command = COMMANDS[name]?.(whole)
  tell(`\n${scene.step}. on ${caller.node.id}: ${name} ${JSON.stringify(command?.words) ?? ''}`)
  if (kind === 'event' || command === undefined) return (await EVENTS[name]?.(whole)) ?? []
  return kind === 'peace' ? runInPeace(whole, command) : runInTrouble(whole, command, kind, tell)
}

test.for(SEEDS)('a machine follows its model with the seed %i', OPTIONS, async (seed, { skip }) => {
  let state = seed
  const pick = <Item>(...items: readonly Item[]): Item => {
    for (const factor of [0x2c1b3c6d, 0x297a2d39]) state = (Math.imul(state ^ (state >>> 15), factor) + 0x9e3779b9) >>> 0
    return items[(state >>> 8) % items.length] as Item
  }
  const trio = await openTrio({}, { group: { cluster: 'kept', members: NODES, electionTimeoutMs: 1000, heartbeatMs: 200 } })
  if (!trio.sites.every((site) => limitRoom(site, ROOM_MIB))) skip('this process may not mount')
  const instances = new Set()
  let model = await create({ caller: trio.sites[0], pick })
  const story = [`it begins with ${model.replicas} replicas and ${JSON.stringify(model.now)}`]
  try {
    model = await compare(trio, [model], 1, instances)
    for (let step = 2; step <= STEPS + 1; step++) {
      const allowed = await takeStep({ trio, model, step, owner: trio.named(model.node), pick }, (words) => story.push(words))
      const former = model
      model = await compare(trio, allowed, step, instances)
      const copies = () => trio.sites[0].node.fleet.off()[0]?.copies?.keepers.length
      if (isOn(former) && !isOn(model) && model.replicas > 0 && !model.mayLackCopies)
        await eventually(() => expect(copies()).toBe(model.replicas + 1))
      story.push(`(${model.status} on ${model.node})`)
    }
  } catch (cause) {
    throw new Error(`${story.join(' ')}\nbefore the last step it was ${JSON.stringify(model)}`, { cause })
  }
})
