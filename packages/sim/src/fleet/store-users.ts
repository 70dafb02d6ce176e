// Uses the group's store on all members at once, so that faults meet entries on their way, and reads meet leaders that were replaced.
import type { NodeHost } from './node-host.js'
import type { Scene } from './run-state.js'

/** How many calls each member may have open. */
const OPEN_MAX = 4
const BURST_MS = 3

/** Writes a new key through a member. The run demands it from then on. */
export async function write({ fleet: { random, simulation }, run }: Scene, member: NodeHost, index = 0): Promise<void> {
  const key = `key-${member.name}-${simulation.nowMs}-${index}`
  const value = 'x'.repeat(10 * 300 ** random.unit())
  await member.call(async (node) => (await node.kv).put(key, value))
  run.keys.push(key)
}

/** Gives one member up to 30 writes at once. A leader that is cut off collects them in its log. */
export async function writeBurst(scene: Scene): Promise<void> {
  for (let index = 0; index < scene.between(1, 30); index++) void write(scene, scene.on, index).catch(() => undefined)
}

/** Each write has a key of its own. A read must find the last one that was confirmed, written once. @returns the function that ends it */
export function useStore(scene: Scene): () => void {
  const { between, fleet } = scene
  const { keys } = scene.run
  const { random, simulation } = fleet
  const open: NodeHost[] = []
  let isOver = false
  const read = async (member: NodeHost, key: string): Promise<void> => {
    const judge = fleet.promises.reads(member)
    const [{ version } = {}, state] = await member.call(async (node) => [await (await node.kv).get(key), node.group.status()] as const)
    judge(state)
    const what = version === undefined ? `lacks ${key}` : `has written ${key} ${version} times`
    if (version !== 1) simulation.fail('no answer is lost or doubled', `the store of ${member.name} ${what}`)
  }
  const use = (): void => {
    if (isOver) return
    const { affected = [] } = scene.run
    const member = (affected.length > 0 && random.chance(0.6) && random.pick(affected)) || fleet.anyMember()
    const key = keys.at(-1)
    // Calls come in bursts, so that one begins while the entry or the round of another is on its way.
    simulation.later(random.unit() * (random.chance(0.5) ? BURST_MS : between(1600, 240)), use)
    if (open.filter((one) => one === member).length >= OPEN_MAX) return
    open.push(member)
    const call = key === undefined || random.chance(0.5) ? write(scene, member) : read(member, key)
    void call.catch(() => undefined).then(() => open.splice(open.indexOf(member), 1))
  }
  use()
  return () => void (isOver = true)
}
