import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { buildProgram } from '@dwcp/program'
import { expect, test } from 'vitest'
import { type Cluster, Clusters } from './clusters.ts'

test('the newest revision wins when shards come back, and one that was rolled back does not go along', { timeout: 300_000 }, async () => {
  const clusters = new Clusters()
  const [lab, paris] = await Promise.all([clusters.start('lab'), clusters.start('paris')])
  await clusters.link(lab, paris, { quota: { workloads: 2 } })
  const programs: Uint8Array[] = []
  for (const version of [0, 1]) {
    const methods = `read() { return '${version} ' + env.DB }; isWell() { return env.DB !== 'bad' }`
    writeFileSync(join(clusters.home, 'app.ts'), `import { env } from '@dwcp/program'; export default class { ${methods} }`)
    programs.push(await buildProgram(join(clusters.home, 'app.ts')))
  }
  const keys = { shards: 2, upgradePause: '0s', health: { method: 'isWell', grace: '0s', timeout: '1min' } }
  const apply = ({ first }: Cluster, version: number, DB: string) =>
    first.control.apply([{ kind: 'workload', name: 'app', program: programs[version], env: { DB }, ...keys }], { wait: true })
  const expectToRun = ({ first: { control, node } }: Cluster, state: string, answer: string): Promise<void> =>
    eventually(async () => {
      expect((await control.explain('app')).state).toBe(state)
      for (const object of ' a b c d'.split(' ')) expect(await node.programs.call({ workload: 'app', object }, 'read', [])).toBe(answer)
    })
  const hand = (from: Cluster, to: Cluster) => eventually(() => from.first.node.fleet.migrate('app', `cluster:${to.name}`))

  await apply(lab, 0, 'first')
  await expect(apply(lab, 0, 'bad')).rejects.toThrow('was rolled back')
  await hand(lab, paris)
  await expectToRun(paris, 'running', '0 first')

  await apply(paris, 0, 'older')
  expect((await apply(lab, 1, 'newer')).changes[0]?.note).toContain('getting this revision only on coming back')
  await hand(paris, lab)
  await expectToRun(lab, 'running', '1 newer')
  expect((await lab.first.control.history('app')).revisions.at(-2)).toMatchObject({ who: 'cluster:paris', spec: { env: { DB: 'older' } } })
})
