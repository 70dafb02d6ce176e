// Everything that commit f9060e00 has stored must open without loss. released/make-f9060e00.mjs has written the data with that build.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connectClient } from '@dwcp/core'
import { inspectHost } from '@dwcp/core/machines'
import type { Feed } from '@dwcp/program'
import { describe, expect, onTestFinished, test } from 'vitest'
import { LONG, WAIT } from './durable-nodes.ts'
import { openArchive } from './released/open-archive.ts'

interface Cart {
  readonly added: Feed<string>
  add(item: string): number
  describe(): unknown
}

const NUMBERS = Array.from({ length: 40 }, (_, number) => number)
const { problem } = await inspectHost()

const { pathOf, start } = openArchive('f9060e00')

describe('classes', () => {
  async function startLeader(id: string) {
    const member = await start(id, '--group', id)
    await member.prints('leads the group')
    const client = await connectClient({ nodes: [member.address] })
    onTestFinished(() => client.close())
    const cart = (number: number) => client.program<Cart>('cart', `cart-${number}`)
    /** Wakes every object. The first one has the `later` items too. */
    const expectCarts = async (later: readonly string[], shop: string, build = 'first build'): Promise<void> => {
      for (const number of NUMBERS) {
        const items = [`item-${number}`, ...(number === 0 ? later : [])]
        expect(await cart(number).describe()).toEqual([items, 1e12, shop, 'open-sesame', build])
      }
    }
    return { ...member, cart, expectCarts }
  }

  test('sleeping objects have their fields, feeds, settings and secrets, also after an upgrade to a build of today', LONG, async () => {
    const { cart, expectCarts, output } = await startLeader('lab')
    await expectCarts(['second', 'third'], 'south')
    expect((await output('objects', 'cart')).trim().split('\n')).toEqual(NUMBERS.map((number) => `cart-${number}`).sort())
    expect(JSON.parse(await output('objects', 'cart', '--export', '--prefix', 'cart-39'))).toEqual({
      name: 'cart-39',
      fields: { items: { 'item-39': new Date(1e12).toISOString() }, added: { next: 1, events: ['item-39'] } },
    })

    const source = pathOf('cart.ts')
    writeFileSync(source, readFileSync(source, 'utf8').replace('first build', 'second build'))
    await output('apply', pathOf('cart.yaml'), '--wait')
    await expectCarts(['second', 'third'], 'south', 'second build')
    expect(await cart(0).add('fourth')).toBe(4)
    const events: unknown[] = []
    for await (const event of cart(0).added) if (events.push(event) === 4) break
    expect(events).toEqual(['item-0', 'second', 'third', 'fourth'])
  })

  test('a log has all its lines and goes on, and a spec goes back to its former revision', LONG, async () => {
    const { cart, expectCarts, output } = await startLeader('lab')
    await cart(1).describe()
    const logged = async (): Promise<unknown> => (await output('logs', 'cart')).match(/cart-\d+ added \S+/g)
    const lines = [...NUMBERS.map((number) => `cart-${number} added item-${number}`), 'cart-0 added second', 'cart-0 added third']
    expect(await logged()).toEqual(lines)
    await cart(0).add('fourth')
    await expect.poll(logged, WAIT).toEqual([...lines, 'cart-0 added fourth'])

    expect(await output('history', 'cart')).toMatch(/^1 .*\n2 \(current\) .*SHOP/m)
    await output('rollback', 'cart', '--wait')
    await expect.poll(() => cart(1).describe(), WAIT).toContain('north')
    await expectCarts(['second', 'third', 'fourth'], 'north')
    await output('audit', 'verify')
  })

  test('a new class gets the secret that a group, or a node without one, has stored for its name', LONG, async () => {
    const lab = await startLeader('lab')
    await lab.cart(0).describe()
    await lab.output('control', 'pause')
    await lab.output('end', 'cart')
    for (const [{ output }, secret] of [
      [lab, 'open-sesame'],
      [await start('solo'), 'only-here'],
    ] as const) {
      await output('start', pathOf('cart.ts'))
      expect(await output('call', 'cart', 'describe')).toContain(secret)
    }
  })

  test('a backup that builds on an earlier one is restored into an empty cluster, with the key of its secrets', LONG, async () => {
    const { expectCarts, output } = await startLeader('empty')
    await output('backup', 'restore', '--from', pathOf('backups'), '--passphrase-file', pathOf('passphrase'), '--yes')
    await expectCarts(['second'], 'south')
    expect(await output('kv', 'get', 'colour')).toBe('red\n')
    expect(await output('history', 'cart')).toMatch(/^1 .*\n2 \(current\)/m)
    await output('control', 'pause')
    await output('end', 'cart')
    await output('start', pathOf('cart.ts'))
    expect(await output('call', 'cart', 'describe')).toContain('open-sesame')
  })
})

// Each guest prints at its boot what was typed into it before, which it has kept on its disk.
describe.runIf(problem === undefined)('machines', () => {
  type Node = Awaited<ReturnType<typeof start>>
  const startHost = (id: string, ...more: readonly string[]): Promise<Node> =>
    start(id, '--group', 'a,b,c', '--machines', pathOf('definitions'), ...more)
  const expectConsole = ({ output }: Node, machine: string, text: string): Promise<void> =>
    expect.poll(() => output('console', machine, '--history'), WAIT).toBe(text)

  test('a keeper boots its copy of a durable machine, with the writes in its journal', LONG, async () => {
    const b = await startHost('b')
    await start('c', '--group', 'a,b,c', '--join', b.address)
    // The owner may have gone on alone, so the keeper waits for it until it is given up.
    await expect.poll(() => b.output('cluster', 'bury', 'a', '--force'), WAIT).toBeDefined()
    await expectConsole(b, 'db', 'one\ntwo\nthree\n')
  })

  test('a former owner keeps a copy again, and the machine of an image boots from its newest disk only', LONG, async () => {
    const a = await startHost('a')
    const b = await startHost('b', '--join', a.address)
    // After a crash of both, the owner leaves the machine to its keeper.
    await expect.poll(() => b.output('ps'), WAIT).toMatch(/db +running.*2\/2 on b, a/)
    await expectConsole(b, 'db', 'one\ntwo\nthree\n')

    expect(await b.output('logs', 'app')).toMatch(/ here\n.* there\n$/)
    expect(await a.dwcp('start', '--machine', 'app', '--on', 'a')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('the newest disks of app are on b'),
    })
    await b.output('start', '--machine', 'app')
    await expectConsole(b, 'app', 'here\nthere\n'.repeat(2))
    expect(await b.output('env', 'list', 'app')).toContain('SHOP')
    expect(await b.output('ps')).toMatch(/app +127\.0\.0\.1:\d+ → 80/)
    // The old copy makes way for the machine.
    await b.output('migrate', 'app', '--to', 'a', '--exceed-downtime')
    await a.output('end', 'app')
    await a.output('start', '--machine', 'app')
    await expectConsole(a, 'app', 'here\nthere\n'.repeat(3))
  })

  test('a backup of the changes since an earlier one brings both machines into an empty cluster', LONG, async () => {
    mkdirSync(pathOf('no-definitions'))
    const node = await start('empty', '--group', 'empty', '--machines', pathOf('no-definitions'))
    await node.prints('leads the group')
    await node.output('backup', 'restore', '--from', pathOf('machine-backups'), '--yes')
    await expectConsole(node, 'db', 'one\ntwo\n')
    await node.output('start', '--machine', 'app')
    await expectConsole(node, 'app', 'here\nthere\n')
  })
})
