// The specs say `stopped`, so no guest boots, and any bytes serve as an image.
import { createHash, randomBytes } from 'node:crypto'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '@dwcp/compliance'
import { IS_WHOLE } from '@dwcp/sim'
import { expect, test } from 'vitest'
import type { Spec } from '../src/index.ts'
import { OPTIONS, startHost } from './machine-hosts.ts'
import { Members } from './members.ts'

function randomImage() {
  const bytes = randomBytes(1_500_000)
  const image = { lengthBytes: bytes.length, stream: () => new Blob([bytes]).stream() }
  return { image, digest: createHash('sha256').update(bytes).digest('hex') }
}

test.runIf(IS_WHOLE)('three members keep the newest images of a spec, and delete them with it', OPTIONS, async () => {
  const members = new Members('a', 'b', 'c')
  const a = await startHost(members, 'a')
  const b = await members.start('b')
  const c = await members.start('c')
  const spec = (keys: object): Spec[] => [{ kind: 'workload', name: 'db', stopped: true, ...keys }]
  const allHave = (...images: readonly { digest: string }[]) =>
    eventually(async () => {
      for (const { node } of [a, b, c]) expect([...(await node.images.list()).keys()]).toEqual(images.map(({ digest }) => digest).sort())
    })
  const first = randomImage()
  const second = randomImage()
  const third = randomImage()
  const fourth = randomImage()

  await expect(a.control.apply(spec({ image: `sha256:${first.digest}` }))).rejects.toMatchObject({ code: 'ERR_CORE_NO_IMAGE' })
  await expect(a.node.operations.call('spec.apply', { specs: spec({ image: './app' }) })).rejects.toThrow('a node reads no file')
  for (const keys of [{ restart: 'often' }, { memory: '1MiB' }, { ports: ['x'] }, { volumes: ['/data'] }])
    await expect(a.control.apply(spec({ image: first.image, ...keys }))).rejects.toThrow(`db: the "${Object.keys(keys)[0]}" of an image`)
  const ofTenant = [{ kind: 'tenant', name: 'shop' } as const, ...spec({ name: 'shop/db', image: first.image })]
  await expect(a.control.apply(ofTenant)).rejects.toThrow('a tenant cannot run images')
  await a.control.apply(spec({ image: first.image }), { dryRun: true })
  expect(readdirSync(join(members.home, 'a'))).not.toContain('uploads')

  for (const { image } of [first, second, third, fourth]) await a.control.apply(spec({ image }))
  // This member takes no upload, and needs none.
  expect((await b.control.apply(spec({ image: fourth.image }))).changes).toMatchObject([{ change: 'unchanged' }])
  await eventually(async () => expect((await c.node.images.list()).has(second.digest)).toBe(true))
  members.skip(3_600_000)
  await allHave(second, third, fourth)
  // The members note a moment later that they have deleted it.
  await eventually(async () => expect((await a.control.history('db')).revisions[0]).toMatchObject({ number: 1, isProgramGone: true }))
  await expect(a.control.rollback('db', { to: 1 })).rejects.toThrow('the image of revision 1 is no longer stored')
  expect(await c.control.rollback('db')).toMatchObject({ to: 3 })

  writeFileSync(join(members.home, 'b/kept-images', third.digest), 'damaged')
  const read = () =>
    b.node.images.read(third.digest, async (image) => (await new Response(ReadableStream.from(image.stream())).blob()).size)
  await expect(read()).rejects.toThrow('is damaged')
  await eventually(async () => expect(await read()).toBe(third.image.lengthBytes))

  for (const volumes of [['data:delete', 'logs:/logs'], ['data:/data']]) await a.control.apply(spec({ image: third.image, volumes }))
  const { changes } = await a.control.apply(spec({ image: third.image, volumes: ['data:delete'] }), { dryRun: true })
  expect(changes).toMatchObject([{ note: 'deleted with all files, even if this release is rolled back: data' }])
  await a.control.rollback('db')
  expect((await a.control.history('db')).revisions.at(-1)?.spec['volumes']).toEqual(['logs:/logs'])

  await a.control.delete('db', { wait: true })
  members.skip(3_600_000)
  await allHave()
})
