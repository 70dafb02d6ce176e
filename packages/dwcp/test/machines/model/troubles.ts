// Runs a command in peace or in trouble. One that has answered has taken effect. Any other has taken all of it or none.
import { execFileSync } from 'node:child_process'
import { existsSync, statfsSync, watch } from 'node:fs'
import { dirname } from 'node:path'
import { disposable, messageOf } from '@dwcp/base'
import { expect } from 'vitest'
import type { Site } from '../tiny-machines.ts'
import type { Command } from './commands.ts'
import { afterOutage, eventually, isOn, type Model, type Scene, started } from './model.ts'

export const ROOM_MIB = 256
export const TROUBLES = ['Ctrl-C', 'restart', 'power cut', 'full disk'] as const
type Ending = { readonly answer: Record<string, unknown> } | { readonly error: unknown }

/** Closes a node, and kills the QEMU that it leaves. */
export async function cutPower(site: Site): Promise<void> {
  await site.node.close()
  const pid = await site.pid()
  if (pid > 0 && existsSync(`/proc/${pid}/fd/3`)) process.kill(pid, 'SIGKILL')
  await eventually(() => expect(existsSync(`/proc/${pid}/fd/3`)).toBe(false))
}

/** Leaves so much room on the file system of a site's machines, until it is disposed. */
export function fillDisk({ directory }: Site, leftKib: number): Disposable {
  const folder = dirname(directory)
  const resize = (size: string): void => void execFileSync('mount', ['-o', `remount,size=${size}`, folder], { stdio: 'pipe' })
  const { bfree, blocks, bsize } = statfsSync(folder)
  // A size of 0 would mean no limit.
  resize(`${Math.max(bsize, (blocks - bfree) * bsize + leftKib * 1024)}`)
  return disposable(() => resize(`${ROOM_MIB}m`))
}

/** Resolves when the sites have changed so many files of machines, which finds the steps of a command on a host of any speed. */
async function afterChanges(sites: readonly Site[], count: number, over: Promise<unknown>): Promise<void> {
  const reached = Promise.withResolvers<void>()
  let left = count
  const folders = sites.flatMap(({ directory }) => [directory, dirname(directory)]).filter(existsSync)
  const watchers = folders.map((folder) => watch(folder, () => --left === 0 && reached.resolve()))
  if (count > 0) await Promise.race([reached.promise, over])
  for (const watcher of watchers) watcher.close()
}

const begin = ({ run }: Command, signal = new AbortController().signal): Promise<Ending> =>
  run(signal).then(
    (answer) => ({ answer: answer as Record<string, unknown> }),
    (error: unknown) => ({ error }),
  )

/** Checks the answer of a command that nothing has kept from its work. */
function judge({ model }: Scene, { after = [model], answer = {}, refusal }: Command, ending: Ending): readonly Model[] {
  if (refusal) expect('error' in ending ? messageOf(ending.error) : ending).toEqual(expect.stringMatching(refusal))
  else if ('error' in ending) throw ending.error
  else expect(Object.fromEntries(Object.keys(answer).map((key) => [key, ending.answer[key]]))).toEqual(answer)
  return after
}

export const runInPeace = async (scene: Scene, command: Command): Promise<readonly Model[]> => judge(scene, command, await begin(command))

/** @param tell - Adds to the story of the sequence. */
export async function runInTrouble(
  scene: Scene,
  command: Command,
  trouble: (typeof TROUBLES)[number],
  tell: (words: string) => void,
): Promise<readonly Model[]> {
  const { model, owner, pick, trio } = scene
  const { halfway = [], refusal, target = owner } = command
  const after = (command.after ?? [model]).map((one) =>
    isOn(model) && !isOn(one) && trouble !== 'Ctrl-C' ? { ...one, mayLackCopies: true } : one,
  )
  const victim = pick(owner, target, target, pick(...trio.sites))
  const isVictim = (one: Model): boolean => one.node === victim.node.id
  // A replica may take over from an owner that fails, or that is away for long.
  const orFailedOver = (one: Model): readonly Model[] =>
    isOn(one) && one.replicas > 0 && isVictim(one) ? [one, ...afterOutage(one)] : [one]
  if (trouble === 'full disk') {
    const leftKib = pick(0, 0, 16, 256, 1024)
    tell(`with ${leftKib} KiB left on ${victim.node.id}`)
    using _full = fillDisk(victim, leftKib)
    const ending = await begin(command)
    const why = 'error' in ending ? messageOf(ending.error) : ''
    tell(why)
    const isFull = /no room|is full|file system full|No space left/.test(why)
    return (isFull ? [model, ...halfway.filter((one) => !isOn(one))] : judge(scene, { ...command, after }, ending)).flatMap(orFailedOver)
  }
  const count = pick(0, 1, 2, 3, 5, 8, 12, 17, 23, 30, 40)
  tell(`with a ${trouble}${trouble === 'Ctrl-C' ? '' : ` of ${victim.node.id}`} after ${count} changes`)
  const cancel = new AbortController()
  const running = begin(command, cancel.signal)
  await afterChanges([...new Set([owner, target])], count, running)
  if (trouble === 'Ctrl-C') cancel.abort(new Error('Ctrl-C'))
  else {
    if (trouble === 'power cut') await cutPower(victim)
    await victim.restart()
  }
  const ending = await running
  tell('error' in ending ? messageOf(ending.error) : 'done')
  if (refusal) expect(ending).toHaveProperty('error')
  let outcomes = 'error' in ending ? [model, ...after, ...halfway] : after
  if (trouble === 'Ctrl-C') return outcomes
  if ('error' in ending && !isOn(model) && after.some(isOn)) {
    // The next process finishes a start that was stored, and nothing says when it has decided against that. So the user starts it.
    await eventually(() => owner.node.operations.call('start', { workload: 'vm' }))
    outcomes = [...[model, ...halfway].map(started), ...after]
  }
  if (trouble === 'restart') return outcomes.flatMap(orFailedOver)
  // A guest that the command has booted may have been cut off before it counted that, or may have booted only after the cut.
  const cut = (one: Model): readonly Model[] =>
    one.boots === model.boots && one.marks === model.marks
      ? afterOutage(one)
      : [one, ...afterOutage(one), ...afterOutage({ ...one, boots: one.boots - 1 })]
  // A move may also be over before its source is cut off, or reach its target only when that is back.
  const across = (one: Model): readonly Model[] => [one, ...afterOutage(one)]
  return outcomes.flatMap((one) => (isVictim(one) !== isVictim(model) ? across(one) : isVictim(one) ? cut(one) : [one]))
}
