import { execFileSync, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, describe, expect, test } from 'vitest'
import { rangeOf } from '../containers/archive.js'
import { inspectHost } from '../qemu/host.js'
import { openDiskImage, receiveDiskImage } from './disk-image.js'

const folder = mkdtempSync(join(tmpdir(), 'dwcp-image-'))
afterAll(() => rmSync(folder, { recursive: true }))

function create(name: string, format: string, ...options: string[]): string {
  execFileSync('qemu-img', ['create', '-q', '-f', format, ...options, name, '4M'], { cwd: folder })
  return join(folder, name)
}

function edit(path: string, change: (bytes: Buffer) => Uint8Array): string {
  writeFileSync(path, change(readFileSync(path)))
  return path
}

const receive = (path: string) => receiveDiskImage(rangeOf(path, 0, statSync(path).size), mkdtempSync(join(folder, 'node-')))
const over = (format: string): string[] => ['-u', '-b', join(folder, 'other'), '-F', format]

describe.runIf((await inspectHost()).problem === undefined)('a disk image', () => {
  test.each(['raw', 'qcow2', 'vmdk', 'vdi', 'vpc', 'vhdx'])('of %s is taken, also when it is compressed', async (format) => {
    expect(await receive(edit(create(format, format), (bytes) => gzipSync(bytes, { level: 1 })))).toMatchObject({ format })
  })

  test.each(['qcow2', 'qcow2 -c', 'vmdk', 'vdi', 'vpc', 'vhdx'])('of %s is refused if its end is missing', async (form) => {
    const data = join(folder, 'data')
    const path = join(folder, 'converted')
    writeFileSync(data, randomBytes(8 << 20))
    execFileSync('qemu-img', ['convert', '-f', 'raw', '-O', ...form.split(' '), data, path])
    await receive(path)
    for (const missingBytes of [3000, 1_500_000]) {
      truncateSync(path, statSync(path).size - missingBytes)
      await expect(receive(path)).rejects.toMatchObject({ code: 'ERR_MACHINE_IMAGE', message: expect.stringContaining('damaged') })
    }
  })

  test.for(['pzstd -p 2', 'zstd --long=28', 'xz -T 2', 'xz --format=lzma', 'bzip2', 'lz4', 'lz4 -l'])(
    'from %s has its bytes',
    async (command, { skip }) => {
      const [program = '', ...words] = command.split(' ')
      const input = randomBytes(8192)
      const { error, stdout } = spawnSync(program, [...words, '-c'], { input })
      if (error) skip()
      const { filename } = await receive(edit(create('packed', 'raw'), () => stdout))
      expect(readFileSync(filename).equals(input)).toBe(true)
    },
  )

  test('from an lzma file that states its size has its bytes', async ({ skip }) => {
    const input = randomBytes(8192)
    const { error, stdout } = spawnSync('xz', ['--format=lzma', '-c'], { input })
    if (error) skip()
    stdout.writeBigUInt64LE(BigInt(input.length), 5)
    expect(readFileSync((await receive(edit(create('sized', 'raw'), () => stdout))).filename).equals(input)).toBe(true)
  })

  test('of a fixed VHD loses its footer, and the upload keeps it', async () => {
    const path = create('fixed.vhd', 'vpc', '-o', 'subformat=fixed,force_size=on')
    const upload = { ...rangeOf(path, 0, statSync(path).size), path }
    expect(await receiveDiskImage(upload, join(folder, 'linked'))).toMatchObject({ 'virtual-size': 4 << 20 })
    expect(statSync(path).size).toBe((4 << 20) + 512)
  })

  test.each(['disk.z02', 'disk.7z.002'])('is refused as the middle part %s of an archive', async (name) => {
    await expect(openDiskImage(create(name, 'raw'))).rejects.toThrow('a part of a split archive')
  })

  // Few hosts have these programs. Each sample is their output for 512 bytes of 7.
  test.for([
    ['lzop', 'iUxaTwANChoKEEAgoAlAAQUDAAANAAAAAGs8F9oAAAAAACq8AwgAAAIAAAAAHgnSDgECBwcHBwcgAMwQAAwHBwcHBwcHBwcHBwcHBwcRAAAAAAAA'],
    ['lzip', 'TFpJUAEMAAPv+7624Lv///3PAADtb0QkAAIAAAAAAAAoAAAAAAAAAA=='],
  ])('from %s is read, or refused for lack of that program', async ([program = '', sample = '']) => {
    const received = receive(edit(create('sample', 'raw'), () => Buffer.from(sample, 'base64')))
    if (spawnSync(program, ['--version']).error) await expect(received).rejects.toThrow(`compressed with ${program}, and this node lacks`)
    else expect(readFileSync((await received).filename)).toEqual(Buffer.alloc(512, 7))
  })

  test('with lazy_refcounts is taken after a crash, unless its end is missing', async () => {
    const path = create('lazy', 'qcow2', '-o', 'lazy_refcounts=on')
    spawnSync('qemu-io', ['-c', 'write -P 7 0 1M', '-c', 'flush', '-c', 'sigraise 9', path])
    expect(spawnSync('qemu-img', ['check', path]).status).toBe(2)
    await receive(path)
    // The second cut takes the table of the data away too.
    for (const size of [1 << 20, 4 << 16]) {
      truncateSync(path, size)
      await expect(receive(path)).rejects.toThrow('damaged')
    }
  })

  test.each<[string, () => string]>([
    ['a zip file', () => edit(create('zip', 'raw'), (bytes) => bytes.fill('PK\x03\x04', 0, 4))],
    ['a part of a zip file', () => edit(create('z01', 'raw'), (bytes) => bytes.fill('PK\x07\x08', 0, 4))],
    ['the end of a zip file', () => edit(create('last', 'raw'), (bytes) => bytes.fill('PK\x05\x06', bytes.length - 22, bytes.length - 18))],
    [
      'a tar file',
      () => edit(create('v7', 'raw'), () => execFileSync('tar', ['--format=v7', '-cf', '-', 'v7'], { cwd: folder, maxBuffer: 8 << 20 })),
    ],
    ['a web page', () => edit(create('page', 'raw'), () => Buffer.from('<!DOCTYPE html>'.padEnd(900)))],
    ['compressed twice', () => edit(create('twice', 'raw'), (bytes) => gzipSync(gzipSync(bytes)))],
    ['with gunzip first', () => edit(create('signed', 'raw'), (bytes) => Buffer.concat([gzipSync(bytes), Buffer.from('# signature')]))],
    ['as a backing file', () => create('backed', 'qcow2', ...over('raw'))],
    ['as a backing file', () => edit(create('packed', 'qcow2', ...over('raw')), (bytes) => gzipSync(bytes))],
    ['as a data file', () => create('split', 'qcow2', '-o', 'data_file=data')],
    ['as an extent', () => create('flat.vmdk', 'vmdk', '-o', 'subformat=monolithicFlat')],
    ['as an extent', () => edit(create('empty.vmdk', 'vmdk'), (bytes) => bytes.fill(0, 12, 20))],
    ['as a parent', () => create('child.vmdk', 'vmdk', '-b', create('parent.vmdk', 'vmdk'), '-F', 'vmdk')],
    ['as a parent', () => edit(create('child.vhd', 'vpc'), (bytes) => bytes.fill(4, 63, 64))],
    ['only one extent', () => create('parts.vmdk', 'vmdk', '-o', 'subformat=twoGbMaxExtentSparse').replace('.vmdk', '-s001.vmdk')],
    ['its format is none', () => create('old', 'qed', ...over('raw'))],
    ['damaged', () => edit(create('cut', 'qcow2'), (bytes) => bytes.fill(255, 20, 24))],
  ])('is refused: %s', async (why, make) => {
    await expect(receive(make())).rejects.toMatchObject({ code: 'ERR_MACHINE_IMAGE', message: expect.stringContaining(why) })
  })
})
