import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { copyFile, open, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { start, stop, twoSites } from './off-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

const MIB = 1 << 20
const IMAGE_BYTES = 40 * MIB

/** Moves the machine, which must arrive byte for byte. */
async function move(from: Site, to: Site) {
  const { rawBytes, reusedBytes } = await from.node.migrate('vm', to.node.id)
  execFileSync('cmp', [from.disk, to.disk])
  return { rawMib: rawBytes / MIB, imageMib: (reusedBytes?.disksFromImage ?? 0) / MIB, copyMib: (reusedBytes?.disksFromOldCopy ?? 0) / MIB }
}

async function scribble({ definitions, disk }: Site, ...places: readonly (readonly [offset: string, length: string])[]): Promise<void> {
  const noise = join(definitions, 'noise')
  await writeFile(noise, randomBytes(8 * MIB))
  execFileSync('qemu-io', [...places.flatMap((place) => ['-c', `write -s ${noise} ${place.join(' ')}`]), disk])
}

/** A machine that is off on a, and has begun as an image that both nodes have. */
async function begunAs(...convert: readonly string[]): Promise<readonly [Site, Site]> {
  const [a, b] = await twoSites({ definition: { disks: [{ size: '64MiB', from: 'image' }] } })
  const raw = join(a.definitions, 'image.raw')
  await writeFile(raw, randomBytes(IMAGE_BYTES))
  await qemuImg('convert', ...convert, raw, join(a.definitions, 'image'))
  await copyFile(join(a.definitions, 'image'), join(b.definitions, 'image'))
  await start(a)
  await stop(a)
  return [a, b]
}

describe.skipIf(host.problem !== undefined)('a machine that is off', { timeout: 120_000 }, () => {
  test.for([
    { way: 'a pipe', format: ['-O', 'vmdk'], wrap: {} },
    { way: 'the session', format: ['-O', 'qcow2', '-c'], wrap: { sink: false as never } },
  ])('begins from its image and from its old copy, and sends the rest through $way', async ({ format, wrap }) => {
    const [a, b] = await begunAs(...format)
    for (const { hooks } of [a, b]) hooks.wrap = () => wrap
    // The clusters of the disk now lie in another order in the file, and one has zeros where the image has data.
    await qemuImg('snapshot', '-c', 'before', a.disk)
    await scribble(a, ['50M', '1M'], ['33M', '2M'], ['4k', '4k'])
    execFileSync('qemu-io', ['-c', 'write -P 0 8M 64k', a.disk])
    const there = await move(a, b)
    expect(there.imageMib).toBe(38 - 2 / 16)
    expect(there.rawMib).toBeLessThan(6)

    // What only the snapshot holds is found too.
    await scribble(b, ['20M', '1M'])
    const back = await move(b, a)
    expect(back.copyMib).toBeGreaterThan(43)
    expect(back.rawMib).toBeLessThan(1.5)
    expect(await qemuImg('snapshot', '-l', a.disk)).toContain('before')
  })

  test('takes nothing from an image that differs, and leaves its old copy whole if it does not arrive', async () => {
    const [a, b] = await begunAs('-O', 'raw')
    await using image = await open(join(b.definitions, 'image'), 'r+')
    await image.write(randomBytes(1), 0, 1, 5 * MIB)
    await image.write(randomBytes(MIB), 0, MIB, 9 * MIB)
    await image.truncate(20 * MIB + 512)
    expect((await move(a, b)).imageMib).toBeCloseTo(19, 0)

    const old = await readFile(a.disk)
    await scribble(b, ['0', '8M'])
    a.hooks.wrap = (target) => ({
      import: (chunks) =>
        target
          .import(
            (async function* () {
              for await (const chunk of chunks) yield chunk.kind === 'final' ? { ...chunk, digest: 'xxh3-128:0' as const } : chunk
            })(),
          )
          .then(() => 'xxh3-128:0' as const),
    })
    await expect(move(b, a)).rejects.toThrow(/digest|arrived/)
    expect(old.equals(await readFile(a.disk))).toBe(true)
    a.hooks.wrap = () => ({})
    expect((await move(b, a)).copyMib).toBeGreaterThanOrEqual(32)
  })

  test('leaves out what its guest has trimmed, unless the target takes no notes', async () => {
    const [a, b] = await twoSites({ definition: { disks: [{ size: '1GiB' }] } })
    await start(a)
    for (const command of ['write -P 1 0 256M', 'write -P 2 512M 1M', 'discard 1M 255M', 'flush']) await a.onDisk(command)
    await stop(a)
    expect((await stat(a.disk)).size).toBeGreaterThan(256 * MIB)
    expect((await move(a, b)).rawMib).toBeLessThan(3)
    expect((await stat(b.disk)).blocks * 512).toBeLessThan(3 * MIB)
    a.hooks.wrap = () => ({ extensions: [] })
    expect(await move(b, a)).toMatchObject({ copyMib: 0, rawMib: expect.closeTo(257.4, 0) })
    expect((await stat(a.disk)).blocks * 512).toBeLessThan(3 * MIB)
  })
})
