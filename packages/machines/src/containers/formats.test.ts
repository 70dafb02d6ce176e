import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, expect, test } from 'vitest'
import { imageDefinition, imageName } from '../qemu/image-definition.ts'
import { filesOfTar } from './archive.ts'
import { signalNumber } from './command-script.ts'
import { decompressed } from './compression.ts'
import { writeImageDisk } from './image-disk.ts'
import { openImage } from './open-image.ts'
import { readImage } from './read-image.ts'

const root = mkdtempSync(join(tmpdir(), 'dwcp-formats-'))
afterAll(() => rmSync(root, { recursive: true }))
const sha = (bytes: Uint8Array | string): string => createHash('sha256').update(bytes).digest('hex')
const LAYER = Buffer.from('the host never looks into a layer')
const AMD64 = { os: 'linux', architecture: 'amd64' }
let count = 0

const put = (folder: string, name: string, bytes: Uint8Array | string): void => {
  mkdirSync(dirname(join(folder, name)), { recursive: true })
  writeFileSync(join(folder, name), bytes)
}
const kernel = join(root, 'kernel')
put(kernel, 'vmlinuz', Buffer.alloc(4096).fill('HdrS', 0x202, 0x206))
for (const name of ['initrd', 'tools.tar']) put(kernel, name, name)

const configOf = (more: object = {}): string =>
  JSON.stringify({ ...AMD64, config: { Cmd: ['true'], Env: null }, rootfs: { diff_ids: [`sha256:${sha(LAYER)}`] }, ...more })

type Add = (value: object | Buffer | string) => { digest: string }
const manifestOf = (add: Add, config = configOf(), layer: Buffer = gzipSync(LAYER)) => add({ config: add(config), layers: [add(layer)] })
const tagged = (entry: object, tag: string): object => ({ ...entry, annotations: { 'org.opencontainers.image.ref.name': tag } })

function layout(list: (add: Add) => readonly object[] = (add) => [manifestOf(add)]): string {
  const folder = join(root, `${count++}`)
  const add: Add = (value) => {
    const bytes = typeof value === 'string' || Buffer.isBuffer(value) ? value : JSON.stringify(value)
    put(folder, `blobs/sha256/${sha(bytes)}`, bytes)
    return { digest: `sha256:${sha(bytes)}` }
  }
  put(folder, 'index.json', JSON.stringify({ manifests: list(add) }))
  return folder
}

/** What Docker wrote before version 25, with a layer that is a link to another. */
function saved(layerFolder = 'a'): string {
  const folder = join(root, `${count++}`)
  put(folder, `${sha(configOf())}.json`, configOf())
  put(folder, `${layerFolder}/layer.tar`, LAYER)
  put(folder, 'manifest.json', JSON.stringify([{ Config: `${sha(configOf())}.json`, RepoTags: ['lab/app:1.0'], Layers: ['b/layer.tar'] }]))
  mkdirSync(join(folder, 'b'))
  symlinkSync(`../${layerFolder}/layer.tar`, join(folder, 'b/layer.tar'))
  return folder
}

/** Since version 25, Docker writes a layout with a manifest.json. Its index may name files that it has left out. */
function savedAsLayout(): string {
  const folder = layout((add) => [(manifestOf(add, configOf(), LAYER), { digest: `sha256:${sha('left out')}` })])
  const [Config, ...Layers] = [configOf(), LAYER].map((bytes) => `blobs/sha256/${sha(bytes)}`)
  put(folder, 'manifest.json', JSON.stringify([{ Config, RepoTags: null, Layers }]))
  return folder
}

function tar(folder: string, ...words: string[]): string {
  execFileSync('tar', ['-cf', `${folder}.tar`, ...words, '-C', folder, '.'])
  return `${folder}.tar`
}

const changed = (folder: string, name: string, bytes: Uint8Array | string): string => (put(folder, name, bytes), folder)

/** Takes an image the whole way from its path to the first content of a disk. */
async function diskOf(source: string, sizeBytes = 1 << 30): Promise<Buffer> {
  const archive = join(root, 'sent.tar')
  const disk = join(root, 'disk.raw')
  await writeFile(archive, decompressed(await openImage(source), 'its file'))
  const image = await readImage(await filesOfTar(archive))
  const settings = { id: image.id, hostname: 'app', config: image.config, settings: {}, secrets: {} }
  await writeImageDisk(disk, { image, kernel, settings, sizeBytes })
  return readFileSync(disk)
}

const arm = (add: Add): object => ({
  ...manifestOf(add, configOf({ architecture: 'arm64' })),
  platform: { ...AMD64, architecture: 'arm64' },
})
/** What Docker writes on a host with arm64: its manifest.json has only that platform. */
function savedOnArm(amd64: (add: Add) => object): string {
  const folder = layout((add) => [tagged(add({ manifests: [arm(add), { ...amd64(add), platform: AMD64 }] }), '1.0')])
  const [Config, ...Layers] = [configOf({ architecture: 'arm64' }), gzipSync(LAYER)].map((bytes) => `blobs/sha256/${sha(bytes)}`)
  return changed(folder, 'manifest.json', JSON.stringify([{ Config, RepoTags: ['app:1.0'], Layers }]))
}
const two = (): string => layout((add) => [tagged(manifestOf(add, configOf({ os: 'windows' })), 'old'), tagged(manifestOf(add), 'new')])

test.each<[string, () => string]>([
  ['a layout', () => layout()],
  ['a layout whose layer is not compressed', () => layout((add) => [manifestOf(add, configOf(), LAYER)])],
  ['a layout of several platforms', () => layout((add) => [add({ manifests: [arm(add), { ...manifestOf(add), platform: AMD64 }] })])],
  ['one image under two tags', () => layout((add) => [tagged(manifestOf(add), '1'), tagged(manifestOf(add), 'latest')])],
  ['one of two images', () => `${two()}:new`],
  ['the tar file of a layout', () => tar(layout())],
  ['what docker save writes', () => tar(saved())],
  ['the same by its tag', () => `${tar(saved())}:app:1.0`],
  ['the same through gzip', () => tar(saved(), '-z')],
  ['what docker save writes since version 25', () => tar(savedAsLayout())],
  ['that through gzip', () => tar(savedAsLayout(), '-z')],
  ['what docker save writes on arm64', () => tar(savedOnArm(manifestOf))],
  ['long names of GNU tar', () => tar(saved('a'.repeat(120)), '--format=gnu')],
  ['long names of pax', () => tar(saved('a'.repeat(120)), '--format=pax')],
])('reads %s', async (_name, make) => {
  const disk = await diskOf(make())
  expect(disk.subarray(-LAYER.length)).toEqual(LAYER)
  expect(disk.includes(sha(configOf()))).toBe(true)
})

test.skipIf(spawnSync('zstd', ['--version']).status !== 0)('reads a layer in zstd, and refuses one that is cut off', async () => {
  const packed = execFileSync('zstd', { input: LAYER })
  expect((await diskOf(layout((add) => [manifestOf(add, configOf(), packed)]))).subarray(-LAYER.length)).toEqual(LAYER)
  await expect(diskOf(layout((add) => [manifestOf(add, configOf(), packed.subarray(0, 20))]))).rejects.toThrow('its layer 1 is damaged')
})

test.each<[string, () => string, string]>([
  ['the name of a registry', () => 'docker.io/library/redis:7', 'write docker://NAME'],
  ['a folder of other files', () => kernel, 'neither the index.json'],
  ['a file that is no tar', () => join(kernel, 'initrd'), 'it is no tar file'],
  ['a tar file that is cut off', (path = tar(saved())) => (truncateSync(path, 2100), path), 'cut off'],
  ['two images without a tag', two, 'Its tags are: old, new'],
  ['a tag that is not there', () => `${two()}:newer`, 'no image with the tag newer'],
  ['another system', () => `${two()}:old`, 'it is for windows/amd64'],
  ['another processor', () => layout((add) => [add({ manifests: [arm(add)] })]), 'it is for linux/arm64'],
  [
    'what docker save writes on arm64 without the files of amd64',
    () => savedOnArm(() => ({ digest: `sha256:${sha('')}` })),
    'it is for linux/arm64',
  ],
  [
    'a missing layer',
    () => layout((add) => [add({ config: add(configOf()), layers: [{ digest: `sha256:${sha('')}` }] })]),
    'lacks its file',
  ],
  ['a digest that is a path', () => layout(() => [{ digest: 'sha256:../../index.json' }]), 'must be a digest'],
  ['a changed configuration', () => changed(layout(), `blobs/sha256/${sha(configOf())}`, configOf({ config: {} })), 'is damaged'],
  ['a changed configuration of Docker', () => changed(saved(), `${sha(configOf())}.json`, configOf({ config: {} })), 'is damaged'],
  [
    'a changed layer',
    () => changed(layout(), `blobs/sha256/${sha(gzipSync(LAYER))}`, gzipSync(LAYER, { level: 1 })),
    'its layer 1 is damaged',
  ],
  ['a changed layer of Docker', () => changed(saved(), 'a/layer.tar', 'other'), 'the content of its layer 1 is damaged'],
  [
    'a layer that gzip cannot read',
    () => layout((add) => [manifestOf(add, configOf(), gzipSync(LAYER).subarray(0, 20))]),
    'layer 1 is damaged',
  ],
  ['a layer of another image', () => layout((add) => [manifestOf(add, configOf(), gzipSync('other'))]), 'the content of its layer 1'],
  ['an image without a command', () => layout((add) => [manifestOf(add, configOf({ config: null }))]), 'names no command'],
])('refuses %s', async (_name, make, message) => {
  await expect(diskOf(make())).rejects.toMatchObject({ code: 'ERR_MACHINE_IMAGE', message: expect.stringContaining(message) })
})

test('refuses a changed manifest', async () => {
  let digest = ''
  const folder = layout((add) => [{ digest: (digest = manifestOf(add).digest) }])
  await expect(diskOf(changed(folder, `blobs/${digest.replace(':', '/')}`, '{}'))).rejects.toThrow(`should have ${digest}`)
})

test('reads no file outside of the image', async () => {
  const manifest = JSON.stringify([{ Config: `${sha(configOf())}.json`, Layers: ['../kernel/initrd'] }])
  const folder = changed(saved(), 'manifest.json', manifest)
  expect(existsSync(join(folder, '../kernel/initrd'))).toBe(true)
  await expect(diskOf(folder)).rejects.toThrow('lacks its file')
})

test('refuses a disk that cannot hold the layers twice', async () => {
  await expect(diskOf(layout(), 48 << 20)).rejects.toMatchObject({ code: 'ERR_MACHINE_NO_ROOM' })
})

test('the name of a definition says all of it', () => {
  const name = imageName({ memory: '1 GiB', ports: ['[::1]:8080:80', '443'] })
  expect(name).toBe('image:memory=1GiB,cpus=1,disk=8GiB,port=[::1]:8080:80,port=443')
  expect(imageDefinition('/', name)).toMatchObject({ memory: 2 ** 30 + 8192, disks: [{ size: 2 ** 33 }], ports: ['[::1]:8080:80', '443'] })
  for (const more of [',args=-cdrom', ',from=/etc/passwd', ',memory=2GiB'])
    expect(() => imageDefinition('/', name + more)).toThrow('does not know all options')
})

test.each([
  { memory: '127MiB' },
  { memory: '512' },
  { cpus: 0 },
  { disk: '3TiB' },
  { ports: ['53/udp'] },
  { ports: ['80,cpus=9'] },
  { ports: ['80', '80:81'] },
])('refuses the option %j', (options) => expect(() => imageName(options)).toThrow(`the "${Object.keys(options)[0]}" of an image`))

test.each(Object.entries({ SIGQUIT: 3, usr1: 10, 9: 9, SIGSYS: 31, SIGRTMIN: 34, 'SIGRTMIN+3': 37, 'RTMAX-2': 62 }))(
  'the stop signal %s has the number %i',
  (text, number) => expect(signalNumber(text)).toBe(number),
)

test.each(['', '0', '65', 'SIGNONE', 'SIGINT+1', 'SIGRTMIN+31'])('the stop signal "%s" stands for SIGTERM', (text) =>
  expect(signalNumber(text)).toBe(15),
)
