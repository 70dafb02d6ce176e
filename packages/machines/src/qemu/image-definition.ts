// The machine of an image has no file. The name of its definition says all that a file would, such as
// "image:memory=256MiB,cpus=1,disk=8GiB,port=6379". So it travels wherever the name does, and it can hold no path of the host and no argument of QEMU.

import { join } from 'node:path'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { PORT_FORMS, parsePort } from '../network/addresses.js'
import { Allow } from '../network/call-limits.js'
import { bytesOf, isEachOnce, MAX_TOTAL_BYTES, type MachineDefinition, readDefinition } from './definition.js'
import { ROOTS, splitVolumes, volumesText } from './image-volumes.js'
import { PADDING_BYTES } from './memory-padding.js'
import { isBaseProcessor, modelOf, PROCESSOR_FORM } from './processor-models.js'

const PREFIX = 'image:'
const MIB = 1 << 20
/** The name must fit into one value of a manifest. */
const MAX_NAME_LENGTH = 1000
const MAX_PORTS = 32

const size = (least: string, most: string): v.GenericSchema<string> => {
  const expected = `must be a size from ${least} to ${most}, with its unit`
  const fits = (text: string): boolean => bytesOf(text) >= bytesOf(least) && bytesOf(text) <= bytesOf(most)
  return v.pipe(v.string(expected), v.check(fits, expected))
}
const CPUS = 'must be a whole number from 1 to 255'
const CPU = 'must be a level such as x86-64-v3 or a model of QEMU, and may be followed by features, as in "host,-avx512f"'
const Port = v.pipe(
  v.string(`must each be ${PORT_FORMS}`),
  v.check(
    (text) => parsePort(text) !== undefined,
    ({ input }) => `must each be ${PORT_FORMS}, and ${JSON.stringify(input.slice(0, 60))} is none`,
  ),
)
const RESTART = 'must be no, always, unless-stopped, on-failure, or on-failure with the most restarts, as in on-failure:5'
const Options = v.object({
  restart: v.optional(v.pipe(v.string(RESTART), v.regex(/^(no|always|unless-stopped|on-failure(:[1-9]\d{0,8})?)$/, RESTART)), 'no'),
  memory: v.optional(size('128MiB', '1TiB'), '256MiB'),
  cpus: v.optional(v.pipe(v.number(CPUS), v.integer(CPUS), v.minValue(1, CPUS), v.maxValue(255, CPUS)), 1),
  cpu: v.optional(v.pipe(v.string(CPU), v.regex(PROCESSOR_FORM, CPU))),
  disk: v.optional(size('128MiB', '2TiB'), '8GiB'),
  ports: v.optional(
    v.pipe(
      v.array(Port, 'must be a list'),
      v.maxLength(MAX_PORTS, `may be ${MAX_PORTS} at most`),
      v.check(isEachOnce, 'name a port of the host twice'),
    ),
    [],
  ),
  allow: Allow,
})

export const isImageName = (name: unknown): name is string => typeof name === 'string' && name.startsWith(PREFIX)

/** The name of the definition with the options of an image, but for its volumes. @throws `ERR_MACHINE_DEFINITION` */
export function imageName(options: object): string {
  const { allow, cpu, cpus, disk, memory, ports, restart } = checked(options)
  const pairs = [`memory=${memory}`, `cpus=${cpus}`, `disk=${disk}`, ...ports.map((port) => `port=${port}`)]
  if (restart !== 'no') pairs.push(`restart=${restart}`)
  if (cpu !== undefined && !isBaseProcessor(cpu)) pairs.push(`cpu=${cpu.replaceAll(',', ':')}`)
  pairs.push(...allow.map((entry) => `allow=${entry}`))
  return PREFIX + pairs.join(',').replaceAll(/\s/g, '')
}

/** A name of {@link imageName} with other ports and hosts. */
export function imageNameWith(name: string, { allow = [], ports = [] }: Pick<MachineDefinition, 'allow' | 'ports'>): string {
  const { rest, volumes } = splitVolumes(name.slice(PREFIX.length))
  const [memory, cpus, disk, ...others] = rest.split(',').filter((pair) => !/^(port|allow)=/.test(pair))
  const pairs = [memory, cpus, disk, ...ports.map((port) => `port=${port}`), ...others, ...allow.map((entry) => `allow=${entry}`)]
  return PREFIX + pairs.join(',') + volumesText(volumes)
}

/** When the command is started again, by the name of the machine's definition. */
export const restartOf = (name: string): string => /,restart=([^,]*)/.exec(name)?.[1] ?? 'no'

/** The `cpu` of a name of {@link imageName}. Undefined for the base level, which has no pair, so that 3.1.0 can read such a name. */
export const processorIn = (name: string): string | undefined => /,cpu=([^,]*)/.exec(name)?.[1]?.replaceAll(':', ',')

/** The definition of a name, whether that is of an image or of a file in `folder`. */
export async function definitionOf(folder: string, name: unknown): Promise<MachineDefinition> {
  return isImageName(name) ? imageDefinition(folder, name) : readDefinition(folder, name)
}

/** Reads a name of {@link imageName}, which may come from another node. QEMU runs in `folder`. @throws `ERR_MACHINE_DEFINITION` */
export function imageDefinition(folder: string, name: string): MachineDefinition {
  if (name.length > MAX_NAME_LENGTH)
    throw machineError(
      'ERR_MACHINE_DEFINITION',
      `the options of an image may have ${MAX_NAME_LENGTH} characters together, so name fewer ports, hosts or volumes`,
    )
  const { rest, volumes } = splitVolumes(name.slice(PREFIX.length))
  const pairs = rest.split(',')
  const all = (key: string): string[] => pairs.flatMap((pair) => (pair.startsWith(`${key}=`) ? pair.slice(key.length + 1) : []))
  const options = checked({
    memory: all('memory')[0],
    cpu: processorIn(name),
    cpus: Number(all('cpus')[0]),
    disk: all('disk')[0],
    ports: all('port'),
    allow: all('allow'),
    restart: restartOf(name),
  })
  // A later version may say more, which must not be dropped.
  if (imageName(options) + volumesText(volumes) !== name)
    throw machineError('ERR_MACHINE_DEFINITION', 'this node does not know all options of the image: upgrade it')
  const rounded = (text: string): number => Math.ceil(bytesOf(text) / MIB) * MIB
  const sizes =
    volumes === undefined ? [options.disk] : [...Array.from({ length: ROOTS }, () => options.disk), ...volumes.map((volume) => volume.size)]
  const disks = sizes.map((text) => ({ size: rounded(text) }))
  if (disks.reduce((sum, disk) => sum + disk.size, 0) > MAX_TOTAL_BYTES)
    throw machineError('ERR_MACHINE_DEFINITION', 'the "volumes" of an image and twice its "disk" may have 15 TiB in all at most')
  return {
    name,
    file: join(folder, '(image)'),
    memory: rounded(options.memory) + PADDING_BYTES,
    cpus: options.cpus,
    type: 'pc',
    cpu: modelOf(options.cpu),
    accelerator: 'auto',
    disks,
    ports: options.ports,
    ...(options.allow.length > 0 && { allow: options.allow }),
    args: ['-nodefaults', '-device', 'virtio-rng-pci'],
  }
}

function checked(options: object): v.InferOutput<typeof Options> {
  const result = v.safeParse(Options, options, { abortEarly: true })
  if (result.success) return result.output
  const [{ message, path }] = result.issues
  throw machineError('ERR_MACHINE_DEFINITION', `the "${String(path?.[0].key)}" of an image ${message}`)
}
