// Today's command gives a node of the last release no order that would reset the variables of a class.
import { writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { twoBuilds } from './two-builds.ts'

const RELEASED = process.env['DWCP_RELEASED'] ?? ''
const { directoryOf, dwcp, groupOf } = twoBuilds(RELEASED)

test.skipIf(RELEASED === '')(
  'upgrade and apply refuse to replace a class through a node of the release',
  { timeout: 240_000 },
  async () => {
    const on = (...words: readonly string[]): Promise<string> => dwcp('today', ...words, '--dir', directoryOf('old'))
    const source = directoryOf('shop.ts')
    const specs = directoryOf('specs.json')
    const release = (step: number): void =>
      writeFileSync(source, `let last = 0; export default class { next() { return (last += ${step}) } }`)
    writeFileSync(specs, JSON.stringify([{ kind: 'workload', name: 'shop', program: source, durable: true }]))
    await groupOf(['old']).enter('released', 'old')
    release(1)
    await on('apply', specs, '--wait')
    await on('apply', specs)
    expect(await on('call', 'shop', 'next')).toBe('1\n')

    release(10)
    await expect(on('upgrade', 'shop', source)).rejects.toThrow(
      'too old to carry the variables and static fields of shop; upgrade it first. Once shop runs on an upgraded node, you can name',
    )
    await expect(on('apply', specs)).rejects.toThrow('too old to carry the variables and static fields of shop')
    expect(await on('call', 'shop', 'next')).toBe('2\n')
  },
)
