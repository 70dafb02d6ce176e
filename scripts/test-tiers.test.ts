// Tests that each test file runs in exactly one tier, and which slow scenarios a commit gets.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { SLOW_SCENARIOS } from './slow-scenarios.ts'
import { TIERS } from './test-tiers.mjs'
import { BUDGET_SECONDS, changedFiles, chooseScenarios, RECORDED_SECONDS } from './touched-scenarios.ts'
import { packages, root } from './workspace.mjs'

describe('the tiers', () => {
  /** The projects that are no tier, and have commands of their own. */
  const OTHERS = ['manual', 'gates', 'deploy']
  let listed: { file: string; projectName: string }[]
  const filesOf = (projects: readonly string[]): string[] =>
    listed.filter(({ projectName }) => projects.includes(projectName)).map(({ file }) => relative(root, file))

  beforeAll(() => {
    const env = { ...process.env, DWCP_QUICK: '0', DWCP_DEPLOY: '1' }
    const words = [join(root, 'node_modules', 'vitest', 'vitest.mjs'), 'list', '--filesOnly', '--json']
    listed = JSON.parse(execFileSync(process.execPath, words, { cwd: root, env, encoding: 'utf8' }))
  }, 120_000)

  test('hold each test file exactly once', () => {
    // `test:cloud` runs the tests of the SDKs with a configuration of their own.
    const words = ['ls-files', '--cached', '--others', '--exclude-standard', '*.test.ts', ':!packages/cloud/sdks']
    const files = execFileSync('git', words, { cwd: root, encoding: 'utf8' }).trim().split('\n')
    const projects = [...Object.values(TIERS).flatMap((tier) => tier.projects), ...OTHERS]
    expect(filesOf(projects).toSorted()).toEqual(files.filter((file) => existsSync(join(root, file))).toSorted())
  })

  test.each(Object.keys(TIERS))('have %s as a step of each commit', (tier) => {
    const script = readFileSync(join(root, '.ci', 'run'), 'utf8')
    const lists = [...script.matchAll(/^ +steps='(.*)'$/gm)].map(([, steps = '']) => steps.split(' '))
    expect(lists).toEqual([expect.arrayContaining([tier]), expect.arrayContaining([tier])])
    expect(script).toMatch(new RegExp(`^step ${tier} npm `, 'm'))
  })

  test('give each package quick tests, and move a class and a machine among those', () => {
    const quick = filesOf(TIERS.test.projects)
    expect(packages().filter(({ folder }) => !quick.some((file) => file.startsWith(`packages/${folder}/`)))).toEqual([])
    expect(quick).toEqual(
      expect.arrayContaining(['packages/dwcp/test/programs/classes.test.ts', 'packages/cli/test/machine-commands.test.ts']),
    )
  })

  test('have each scenario that is listed as slow, or whose time is recorded', () => {
    const scenarios = filesOf(['scenarios'])
    expect([...SLOW_SCENARIOS, ...Object.keys(RECORDED_SECONDS)].filter((file) => !scenarios.includes(file))).toEqual([])
  })
})

describe('the slow scenarios of a commit', () => {
  const MOVE = 'packages/a/test/machines/move.test.ts'
  const LOOP = 'packages/b/test/loop.test.ts'
  const STOP = 'packages/b/test/stop.test.ts'
  const ALL = [MOVE, LOOP, STOP]
  const SECONDS = { [MOVE]: 30, [LOOP]: 20, [STOP]: 10 }

  test.each([
    [['packages/a/README.md', 'packages/ab/test/x.ts'], []],
    [['packages/b/src/x.ts'], [STOP, LOOP]],
    [['packages/machines/src/x.ts'], [MOVE]],
    [['packages/b/src/machines/x.ts'], [MOVE, STOP, LOOP]],
    [[LOOP], [LOOP, STOP]],
    [undefined, [STOP, LOOP, MOVE]],
  ])('that changes %j are %j', (changed, chosen) => {
    expect(chooseScenarios(ALL, changed, SECONDS)).toEqual({ chosen, leftOut: [] })
  })

  test('may fill the budget, and one second more leaves a file out', () => {
    const choose = (seconds: number) => chooseScenarios(ALL, undefined, { ...SECONDS, [MOVE]: seconds })
    expect(choose(BUDGET_SECONDS - 30).leftOut).toEqual([])
    expect(choose(BUDGET_SECONDS - 29)).toEqual({ chosen: [STOP, LOOP], leftOut: [MOVE] })
  })

  test('are few if no time is recorded', () => {
    expect(chooseScenarios(SLOW_SCENARIOS, undefined, {}).chosen).toHaveLength(4)
  })

  test('follow from its parent, and are unknown in a clone of one commit', () => {
    const cwd = mkdtempSync(join(tmpdir(), 'dwcp-touched-'))
    onTestFinished(() => rmSync(cwd, { recursive: true }))
    const git = (...words: string[]) => execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...words], { cwd })
    const commit = (file: string): void => {
      writeFileSync(join(cwd, file), file)
      git('add', file)
      git('commit', '--no-verify', '--no-gpg-sign', '--message', file)
    }
    git('init', '--quiet')
    commit('first')
    expect(changedFiles('HEAD^', cwd)).toBeUndefined()
    commit('zwölf')
    expect(changedFiles('HEAD^', cwd)).toEqual(['zwölf'])
  })
})
