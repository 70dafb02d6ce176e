import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readDefinition } from './definition.ts'

const folder = await mkdtemp(join(tmpdir(), 'dwcp-definitions-'))
afterAll(() => rm(folder, { recursive: true }))

async function read(content: string | object) {
  await writeFile(join(folder, 'db.json'), typeof content === 'string' || Buffer.isBuffer(content) ? content : JSON.stringify(content))
  return readDefinition(folder, 'db')
}

test('fills in defaults, and takes paths from the folder of the definition', async () => {
  expect(await read({ memory: '1.5GiB', disks: [{ size: '10 gb', base: 'images/base.qcow2' }] })).toEqual({
    name: 'db',
    file: join(folder, 'db.json'),
    memory: 1536 << 20,
    cpus: 1,
    type: 'pc',
    cpu: 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt',
    accelerator: 'auto',
    disks: [{ size: 10 * 2 ** 30, base: join(folder, 'images/base.qcow2') }],
    args: [],
  })
})

test.each(['utf8', 'utf16le'] as const)('reads a file that Windows has saved as %s', async (encoding) => {
  expect(await read(Buffer.from('\uFEFF{\r\n  "memory": "512M"\r\n}\r\n', encoding))).toMatchObject({ memory: 512 << 20 })
})

test.each([
  [{ memroy: '1G' }, 'db.json: there is no key "memroy"; did you mean "memory"?'],
  [{ memory: '128Mi', remarks: 'x' }, 'there is no key "remarks"; the keys are memory, '],
  [{ Memory: '1G' }, 'did you mean "memory"?'],
  [{ memory: '1G', disks: [{ size: '1G', bse: 'x' }] }, 'there is no key "disks[0].bse"; did you mean "base"?'],
  [{}, '"memory" is missing'],
  [{ memory: 512 }, '"memory" must be a size with its unit'],
  [{ memory: '0G' }, '"memory" must be more than 0'],
  [{ memory: '1G', disks: [{ size: '1G', cache: 'unsafe' }] }, '"disks[0].cache" must be "writeback" or "none"'],
  [{ memory: '1G', disks: [{ size: '1G', io: 'native' }] }, 'needs "cache": "none"'],
  [{ memory: '1G', cpus: 1.5 }, '"cpus" must be a whole number'],
  [{ memory: '1G', disks: [{}] }, '"disks[0].size" is missing'],
  [{ memory: '1G', disks: [{ size: '16T' }] }, '"disks" may have 15 TiB in all at most'],
  [{ memory: '1G', disks: [{ size: '1G', base: 'a', from: 'b' }] }, 'but not both'],
  [{ memory: '1G', args: '-nodefaults' }, '"args" must be a list of strings'],
  [{ memory: '1G', args: ['-m', '2G'] }, '"args[0]" is -m: use the key "memory"'],
  [{ memory: '1G', firmware: 'efi' }, '"firmware" must be "bios" or "uefi"'],
  [{ memory: '1G', firmware: 'uefi', args: ['-drive', 'if=pflash,file=x'] }, '"args" name a firmware too'],
  [{ memory: '1G', cloudInit: { 'user-data': 'x' } }, 'did you mean "userData"?'],
  [{ memory: '1G', cloudInit: 'x' }, '"cloudInit" must be an object'],
  [{ memory: '1G', ports: [6379] }, '"ports[0]" must be a string'],
  [{ memory: '1G', ports: ['53/udp'] }, '"ports[0]" must be a TCP port'],
  [{ memory: '1G', ports: ['65536'] }, '"ports[0]" must be a TCP port'],
  [{ memory: '1G', ports: ['80', 'LocalHost:80:81/TCP'] }, 'names a port of the host twice'],
  [{ memory: '1G', ports: Array(65).fill('0:80') }, 'may have 64 entries at most'],
  [{ memory: '1G', bridge: 'br0,helper=/bin/sh' }, '"bridge" must be the name of a bridge'],
  [{ memory: '1G', bridge: 'a-name-of-16-let' }, '"bridge" must be the name of a bridge'],
  [{ memory: '1G', bridge: 'br0', ports: [] }, 'takes neither "ports" nor "allow"'],
  [{ memory: '1G', allow: ['a.example:443'] }, 'add that key, if need be as "ports": []'],
  [{ memory: '1G', ports: [], allow: ['https://a.example'] }, '"allow[0]" must be a host and a TCP port'],
  [{ memory: '1G', ports: [], allow: ['LOCALHOST:80'] }, 'which no guest may reach'],
  [{ memory: '1G', ports: [], allow: ['127.0.0.0/9:*'] }, 'which no guest may reach'],
  ['null', 'the file must be an object'],
  ['{\n"memory": "1G",\n}', 'is not JSON'],
  [' '.repeat(2 << 20), 'larger than the limit of 1 MiB'],
])('refuses a mistake with its cause (%#)', async (content, message) => {
  await expect(read(content)).rejects.toMatchObject({ code: 'ERR_MACHINE_DEFINITION', message: expect.stringContaining(message) })
})

test('names the nearest definition, and takes no name that leads out of the folder', async () => {
  await read({ memory: '1G' })
  await expect(readDefinition(folder, 'DB')).rejects.toThrow('did you mean "db"?')
  await expect(readDefinition(join(folder, 'nowhere'), 'db')).rejects.toThrow('does not exist')
  for (const name of ['../db', join(folder, 'db'), '', 7])
    await expect(readDefinition(folder, name)).rejects.toThrow('is named as its definition')
})
