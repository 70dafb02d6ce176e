// Two rules, for each drive of a machine that moves while it is off. The guest finds the same bytes, or the order is refused. What its
// user has added is kept, or the move is refused before anything changes.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { StateChunk } from '@dwcp/interface'
import { expect, onTestFinished, test } from 'vitest'
import { byteOf, DISK, expectOff, runAndWrite, start, stop, twoSites } from './off-sites.ts'
import { host, qemuImg, type Site } from './tiny-machines.ts'

interface Case {
  /** What both definitions say. They may name the files `image` and `flash`, which are the same on both nodes at first. */
  readonly definition?: Record<string, unknown>
  /** Whether b has an old copy. */
  readonly hasCopy?: boolean
  /** What happens while the machine is off on a. */
  readonly change: (a: Site, b: Site) => unknown
  readonly refusal?: RegExp
  readonly check?: (a: Site, b: Site) => Promise<void>
}

const fill = (site: Site, name: string, byte: number) => writeFile(join(site.definitions, name), Buffer.alloc(65536, byte))
const firstByte = async (site: Site, name: string) => (await readFile(join(site.definitions, name)))[0]
const write = (path: string, byte: number) => execFileSync('qemu-io', ['-c', `write -P ${byte} 0 1M`, path])
const OVER_BASE = { disks: [{ ...DISK, base: 'image' }] }
const CDROM = { args: ['-drive', 'file=image,format=raw,if=virtio,readonly=on'] }
const FLASH = { args: ['-drive', 'if=pflash,format=raw,readonly=on,file=rom', '-drive', 'if=pflash,format=raw,file=flash'] }

const CASES: Record<string, Case> = {
  'a disk that its user has written to': {
    change: (a) => write(a.disk, 7),
    check: async (_a, b) => expect(byteOf(b)).toBe(7),
  },
  'a snapshot and a bitmap': {
    change: (a) => qemuImg('snapshot', '-c', 'before', a.disk).then(() => qemuImg('bitmap', '--add', a.disk, 'backup')),
    check: async (_a, b) => expect(await qemuImg('info', '-U', b.disk)).toMatch(/before.*backup/s),
  },
  'a base under another path': {
    definition: OVER_BASE,
    change: () => undefined,
    check: async (_a, b) => expect(await qemuImg('info', '-U', b.disk)).toContain(`backing file: ${join(b.definitions, 'image')}`),
  },
  'another base on the target': { definition: OVER_BASE, change: (_a, b) => fill(b, 'image', 9), refusal: /base image .* is another one/ },
  'a base that has changed on both nodes': {
    definition: OVER_BASE,
    change: (a, b) => Promise.all([fill(a, 'image', 9), fill(b, 'image', 9)]),
    refusal: /has changed/,
  },
  'a disk over a base that its definition does not name': {
    change: (a) => qemuImg('rebase', '-u', '-b', join(a.definitions, 'image'), '-F', 'raw', a.disk),
    refusal: /builds on .*image/,
  },
  'the same read-only drive': { definition: CDROM, change: () => undefined },
  'another read-only drive on the target': {
    definition: CDROM,
    change: (_a, b) => fill(b, 'image', 9),
    refusal: /other bytes from a read-only drive/,
  },
  'a writable drive that is none of its disks': {
    definition: { args: ['-drive', 'file=image,format=raw,if=virtio'] },
    change: () => undefined,
    refusal: /would stay behind/,
  },
  'the variables of UEFI in a file of its user': {
    definition: FLASH,
    change: (a) => fill(a, 'flash', 9),
    check: async (_a, b) => expect(await firstByte(b, 'flash')).toBe(9),
  },
  'a target whose definition lacks those variables': {
    definition: FLASH,
    change: (_a, b) => b.define({ disks: [DISK], args: FLASH.args.slice(0, 2) }),
    refusal: /differs from the source/,
  },
  'a disk that was taken out of the definition': {
    definition: { disks: [DISK, DISK] },
    change: (a, b) => Promise.all([a, b].map((site) => site.define({ disks: [DISK] }))),
    refusal: /disk-1.qcow2 is not among/,
  },
  'a disk that another program has open': {
    async change(a) {
      const user = spawn('qemu-io', [a.disk])
      onTestFinished(() => void user.kill())
      await once(user.stdout, 'data')
    },
    refusal: /in use/,
  },
  'a disk that is written to during the move': {
    hasCopy: true,
    change(a, b) {
      b.hooks.wrap = (target) => ({ prepare: (manifest) => target.prepare(manifest).then(() => void write(a.disk, 2)) })
    },
    refusal: /has changed while it was sent/,
  },
  'a byte that changes on its way': {
    hasCopy: true,
    change(_a, b) {
      async function* spoil(chunks: AsyncIterable<StateChunk>): AsyncGenerator<StateChunk> {
        for await (const chunk of chunks) {
          if (chunk.kind !== 'pages') yield chunk
          // Of the pages that a pipe has written, the target sees only the hashes.
          else if (chunk.placed !== undefined) yield { ...chunk, placed: chunk.placed.map((byte) => ~byte) }
          else yield { ...chunk, bytes: Buffer.from(chunk.bytes).fill(3, 4000, 4001) }
        }
      }
      b.hooks.wrap = (target) => ({ import: (chunks) => target.import(spoil(chunks)) })
    },
    refusal: /arrived as/,
  },
  'an old copy that its user has written to': { hasCopy: true, change: (_a, b) => write(b.disk, 7), refusal: /written to since/ },
  'a file of its user beside the old copy': {
    hasCopy: true,
    change: (_a, b) => writeFile(join(b.directory, 'notes.txt'), 'mine'),
    check: async (_a, b) => expect([byteOf(b), await readFile(join(b.directory, 'notes.txt'), 'utf8')]).toEqual([2, 'mine']),
  },
}

test.for(Object.entries(CASES))('%s', { timeout: 240_000, skip: host.problem !== undefined }, async ([, one]) => {
  const [a, b] = await twoSites({ definition: one.definition ?? {} })
  for (const site of [a, b]) for (const name of ['image', 'flash']) await fill(site, name, 5)
  if (one.hasCopy) {
    await runAndWrite(b, 1)
    await stop(b)
    await b.node.migrate('vm', 'a')
  }
  await runAndWrite(a, 2)
  await stop(a)
  await one.change(a, b)
  const filesOf = async (site: Site) => [
    await readdir(dirname(site.directory)),
    await readFile(site.disk).catch(() => undefined),
    await firstByte(site, 'flash'),
  ]
  const before = await filesOf(b)
  const move = a.node.migrate('vm', 'b')
  if (one.refusal === undefined) {
    await move
    expect(await qemuImg('compare', a.disk, b.disk)).toContain('identical')
    expect(await start(a)).toMatchObject({ owner: 'b' })
    return one.check?.(a, b)
  }
  await expect(move).rejects.toThrow(one.refusal)
  await expectOff([a, b], 'a')
  await expect.poll(async () => JSON.stringify(await filesOf(b)) === JSON.stringify(before), { timeout: 20_000 }).toBe(true)
  expect(byteOf(a)).toBe(2)
})
