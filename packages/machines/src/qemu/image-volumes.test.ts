import { expect, test } from 'vitest'
import { imageDefinition, imageName } from './image-definition.ts'
import { mergeVolumes, mountsOf, parseVolumes, placeVolumes, planVolumes, splitVolumes, volumesText } from './image-volumes.ts'

const merged = (former: string[], given: string[], declared: string[] = []): string[] =>
  mergeVolumes(parseVolumes(former), parseVolumes(given), declared).map(({ name, path, size }) => `${name}:${path}:${size}`)
const many = (count: number): string[] => Array.from({ length: count }, (_, index) => `v${index}:/${index}:2TiB`)

test('each VOLUME gets a volume with a name of its own, unless it lies in one', () => {
  const declared = ['/b/data/', 'a/data', '/srv/inner', '/srv2', '/dev/shm', '/', '/ü']
  expect(merged([], ['own:/srv/'], declared)).toEqual([
    'own:/srv:8GiB',
    'data:/a/data:8GiB',
    'data-2:/b/data:8GiB',
    'srv2:/srv2:8GiB',
    'volume:/ü:8GiB',
  ])
})

test('volumes keep their disks and never shrink, whatever a later start names', () => {
  const former = ['a:/a:1GiB', 'b:/b:20GiB', 'c:/c:1GiB']
  expect(merged(former, [])).toEqual(former)
  expect(merged(former, ['new:/n', 'c:/c:2 GiB', 'b:/moved:1GiB', 'a:/a'])).toEqual([
    'a:/a:1GiB',
    'b:/moved:20GiB',
    'c:/c:2GiB',
    'new:/n:8GiB',
  ])
  expect(() => merged(former, ['other:/a'])).toThrow('where a is mounted')
})

test('the volumes of an earlier start can be named again, also if another has taken a path since', () => {
  const later = merged(['data:/data:1GiB'], ['data:/moved', 'extra:/data:2GiB'])
  expect(merged(later, ['data:/data'])).toEqual(['data:/data:1GiB', 'extra:/volumes/extra:2GiB'])
})

test('a deleted volume leaves a free disk, which only a later start gives to a new volume', () => {
  const former = parseVolumes(['a:/a:1GiB', 'b:/b:1GiB', 'c:/c:1GiB'])
  const disks = (volumes: typeof former) => placeVolumes(volumes).map(({ disk, name }) => `${name} ${disk}`)
  const order = parseVolumes(['b:delete', 'unknown:delete'])
  const first = mergeVolumes(former, order, ['/b'])
  expect(disks(first)).toEqual(['a 2', 'c 4', 'b-2 5'])
  expect(mergeVolumes(first, order, ['/b'])).toEqual(first)
  expect(disks(mergeVolumes(first, parseVolumes(['d:/d', 'e:/e']), []))).toEqual(['a 2', 'd 3', 'c 4', 'b-2 5', 'e 6'])
  const name = imageName({}) + volumesText(first)
  expect([splitVolumes(name).volumes, imageDefinition('/', name).disks.length]).toEqual([first, 6])
  expect(() => merged(many(8), ['v0:delete', 'new:/new'])).toThrow('8 at most')
  expect(() => parseVolumes(['a:delete', 'a:/a'])).toThrow('a name twice')
})

test('a version that was rolled back to passes on its own mounts, and gets another volume only if it asks for that', () => {
  const mounts = mountsOf(parseVolumes(['data:/data']))
  const ofFailed = parseVolumes(['data:/moved:1GiB', 'extra:/data:1GiB', 'uploads:/uploads:1GiB'])
  const paths = (given: string[], declared: string[]) => {
    const plan = planVolumes(ofFailed, mounts, parseVolumes(given), declared)
    return placeVolumes(plan.volumes, plan.mounts).map(({ path }) => path)
  }
  expect(paths([], ['/data'])).toEqual(['/data', '', ''])
  expect(paths([], ['/data', '/uploads', '/new'])).toEqual(['/data', '', '/uploads', '/new'])
  expect(paths(['extra:/extra', 'data:delete'], [])).toEqual(['/extra', ''])
})

test.each([
  ['/host:/data', 'A folder of the host cannot be mounted'],
  ['data:relative', 'NAME:PATH'],
  ['data:/data:ro', 'a size from'],
  ['data:/data:31MiB', 'a size from'],
  ['data:/data:3TiB', 'a size from'],
  ['data:/data/..', 'cannot be at'],
  ['data:/proc/x', 'cannot be at'],
  ['data:/a\nb', 'control character'],
])('refuses the volume %j', (text, message) => expect(() => parseVolumes([text])).toThrow(message))

test('refuses too many volumes, too much room, and a name twice', () => {
  expect(merged(many(8), [])).toHaveLength(8)
  expect(() => merged(many(8), [], ['/more'])).toThrow('8 at most')
  expect(() => parseVolumes(['a:/a', 'a:/b'])).toThrow('a name twice')
  expect(() => imageDefinition('/', imageName({}) + volumesText(parseVolumes(many(8))))).toThrow('15 TiB')
})

test('the name of a definition holds any path, and gives each volume a disk after the two roots', () => {
  const volumes = parseVolumes(['odd:/a,port=1,roots=2 %41ü:1GiB'])
  const name = imageName({ disk: '2GiB' }) + volumesText(volumes)
  expect(splitVolumes(name).volumes).toEqual(volumes)
  expect(imageDefinition('/', name)).toMatchObject({ ports: [], disks: [{ size: 2 ** 31 }, { size: 2 ** 31 }, { size: 2 ** 30 }] })
  expect(() => imageDefinition('/', `${name},later=1`)).toThrow('does not know all options')
})
