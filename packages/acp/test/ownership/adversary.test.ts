// Random faults in a real group, in virtual time: links break, members are killed, and transfers are taken back or cancelled.
import { IS_WHOLE, ManualClock } from '@dwcp/sim'
import { expect, test } from 'vitest'
import { Keeper } from './keeper.ts'
import { GroupLab, MEMBERS } from './lab.ts'
import { seeded } from './seeded.ts'
import { Stage } from './stage.ts'

const FIRST = Number(process.env['DWCP_SEED'] ?? 1)
const SEEDS = Number(process.env['DWCP_SEEDS'] ?? (IS_WHOLE ? 6 : 3))
const STEPS = 120

test.each(Array.from({ length: SEEDS }, (_, at) => FIRST + at))('two never run it, whatever happens: seed %i', async (seed) => {
  const random = seeded(seed)
  const clock = new ManualClock()
  const lab = await GroupLab.open({ clock, timeoutMs: 400 })
  const stage = new Stage()
  const keepers = new Map<string, Keeper>()
  const employ = (id: string): void => void keepers.set(id, new Keeper(id, lab.place(id).ownership, stage))
  for (const id of MEMBERS) employ(id)
  const any = (): string => MEMBERS[random(MEMBERS.length)] ?? ''

  const act = async (): Promise<void> => {
    const one = any()
    const other = any()
    const keeper = keepers.get(one)
    const target = keepers.get(other)
    const dice = random(20)
    if (dice < 3 && one !== other) lab.network.cut(one, other)
    else if (dice < 7 && one !== other) lab.network.heal(one, other)
    else if (dice === 7 && keeper) {
      keeper.kill()
      keepers.delete(one)
      await lab.stop(one)
    } else if (!keeper) {
      // The member is really dead, so another one may declare it dead before it comes back.
      if (target && random(2) === 0) target.endWorkloadsOf(one)
      else {
        await lab.start(one)
        employ(one)
      }
    } else if (keeper.isBusy) return
    else if (!keeper.isRunning) void keeper.settle()
    else if (dice === 8) void keeper.finish()
    else if (target && target !== keeper && !target.isBusy) {
      const impatient = new AbortController()
      clock.after(random(300), () => impatient.abort(new Error('over')))
      void keeper.give(target, { signal: impatient.signal, takesBack: random(3) === 0 })
    }
  }

  for (let step = 0; step < STEPS && stage.broken.length === 0; step += 1) {
    await act()
    await clock.advance(random(150))
  }
  expect(stage.broken).toEqual([])

  // After all faults have ended, some member must run the workload again.
  for (const [at, id] of MEMBERS.entries()) {
    for (const other of MEMBERS.slice(at + 1)) lab.network.heal(id, other)
    if (lab.isUp(id)) continue
    await lab.start(id)
    employ(id)
  }
  const oneRuns = async (isRight: (id: string) => boolean): Promise<Keeper | undefined> => {
    for (let tries = 0; tries < 50; tries += 1) {
      const runner = [...keepers.values()].find(({ id }) => stage.runs(id))
      if (runner && isRight(runner.id)) return runner
      for (const keeper of keepers.values()) if (!keeper.isBusy && !keeper.isRunning) void keeper.settle()
      await clock.advance(500)
    }
    return undefined
  }
  const runner = await oneRuns(() => true)
  const next = [...keepers.values()].find((keeper) => keeper !== runner)
  if (next) void runner?.give(next, { signal: new AbortController().signal, takesBack: false })
  expect(await oneRuns((id) => id === next?.id)).toBe(next)
  expect(stage.broken).toEqual([])
  for (const keeper of keepers.values()) keeper.kill()
  const closed = lab.close()
  await clock.advance(1000)
  await closed
})
