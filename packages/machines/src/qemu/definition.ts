import { readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { codeOf, messageOf, parseJsonText, readFileLimited, similarWord } from '@dwcp/base'
import { decodeFile } from '@dwcp/base/text'
import type { DurableSettings } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import { ALLOW_FORMS, allowsNothing, PORT_FORMS, parseAllowed, parsePort } from '../network/addresses.js'
import { PAGE_BYTES } from './stream/stream-format.js'

/** What a file in the folder of definitions says, with its defaults filled in. Sizes are in bytes, and paths are absolute. */
export interface MachineDefinition {
  readonly name: string
  readonly file: string
  readonly memory: number
  readonly cpus: number
  readonly type: string
  readonly cpu: string
  readonly accelerator: 'auto' | 'kvm' | 'tcg'
  /** The disks that the file lists, and then the drives that its other keys ask for, each with its `role`. */
  readonly disks: readonly {
    /** Its file has this in the place of its index, and so stays its own when other disks are taken out. */
    readonly name?: string
    readonly size: number
    /** Present if the disk has grown beyond that. */
    readonly sizeInFile?: number
    readonly base?: string
    readonly from?: string
    /** The format of `from`, if QEMU must not guess it. */
    readonly format?: string
    readonly role?: DriveRole
    /** These two say how this host reaches the disk's file. The guest does not see them, so hosts may differ in them. */
    readonly cache?: 'writeback' | 'none'
    readonly io?: 'threads' | 'native' | 'io_uring'
  }[]
  readonly cloudInit?: { readonly hostname?: string; readonly userData?: string; readonly networkConfig?: string }
  /** Present if the guest has a network card whose cable ends in its node. */
  readonly ports?: readonly string[]
  readonly allow?: readonly string[]
  /** Present if the guest has a network card on this bridge of its host. It then has no `ports`. */
  readonly bridge?: string
  /** The address of that card. The machine gets it at its first boot on a bridge and keeps it, so it does not come from the file. */
  readonly mac?: string
  readonly args: readonly string[]
  /** Present while the machine has keepers. It comes from its start, and not from the file. */
  readonly durable?: DurableSettings | undefined
  /** Present if `auto` has fallen back to emulation, with the reason. It comes from the host, and not from the file. */
  readonly whyEmulated?: string | undefined
  /** Set if the bases that the file names were copied into the disks, which then have them as `from`. */
  readonly isFlat?: boolean
  /** Set if the guest runs without the padding that `memory` includes. It comes from its boot. */
  readonly isUnpadded?: boolean
}

/** A drive that is a disk of the machine without being among the `disks` of its file. */
export type DriveRole = 'firmware' | 'cloud-init'

export const BUILT_IN_BYTES: Readonly<Record<DriveRole, number>> = { firmware: 4 << 20, 'cloud-init': 1440 << 10 }
/** The level x86-64-v2, which RHEL 9 and its like need. It boots on the processors of Intel and AMD alike. */
export const DEFAULT_CPU = 'qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt'
const MAX_FILE_BYTES = 1 << 20
export const MAX_DISKS = 16
/** The guest reads the name of a disk as its serial number, which has 20 characters. */
export const DISK_NAME: RegExp = /^[a-z][a-z0-9-]{0,19}$/
const MAX_PORTS = 64
const MAX_ALLOWED = 256
/** The codec numbers the pages of memory and disks with 32 bits. */
export const MAX_TOTAL_BYTES: number = 15 * 1024 ** 4
/** QEMU rounds the memory up to this. */
const MEMORY_STEP_BYTES = 8192
const NAME = /^\w[\w.-]{0,63}$/
const SIZE = /^\s*(\d+(?:\.\d+)?)\s*([kmgt])i?b?\s*$/i
/** Options of QEMU that the driver sets itself or cannot work with, and what to use instead. */
const RESERVED: Readonly<Record<string, string>> = {
  m: 'use the key "memory"',
  smp: 'use the key "cpus"',
  cpu: 'use the key "cpu"',
  accel: 'use the key "accelerator"',
  'enable-kvm': 'use the key "accelerator"',
  daemonize: 'leave it out, since QEMU is detached anyway',
  pidfile: 'leave it out, since the node keeps one',
  snapshot: 'give the image as the "base" of a disk',
}

/** Reads a size such as `20GiB`. It is NaN for any other text. */
export function bytesOf(text: string): number {
  const [, amount, unit = ''] = SIZE.exec(text) ?? []
  return Number(amount) * 1024 ** (1 + 'kmgt'.indexOf(unit.toLowerCase()))
}

function sizeIn(stepBytes: number): v.GenericSchema<string, number> {
  const expected = 'must be a size with its unit, such as "512MiB" or "20GiB"'
  const toBytes = (text: string): number => Math.ceil(bytesOf(text) / stepBytes) * stepBytes
  return v.pipe(v.string(expected), v.regex(SIZE, expected), v.transform(toBytes), v.minValue(1, 'must be more than 0'))
}

const text = (what: string): v.GenericSchema<string> => v.pipe(v.string(`must be ${what}`), v.regex(/^[^\0]+$/, `must be ${what}`))
const reservedBy = (argument: string): string | undefined =>
  Object.entries(RESERVED).find(([name]) => argument.replace(/^--/, '-') === `-${name}`)?.[1]
const CPUS = 'must be a whole number from 1 to 255'
const DISK_NAMES = 'must be up to 20 small letters, digits and hyphens, or the index that the disk has had, such as "2"'

const DISK_KEYS = {
  name: v.exactOptional(
    v.pipe(
      v.string(DISK_NAMES),
      v.check((name) => DISK_NAME.test(name) || /^1?\d$/.test(name), DISK_NAMES),
    ),
  ),
  size: sizeIn(PAGE_BYTES),
  base: v.exactOptional(text('a path')),
  from: v.exactOptional(text('a path')),
  cache: v.exactOptional(v.picklist(['writeback', 'none'], 'must be "writeback" or "none"')),
  io: v.exactOptional(v.picklist(['threads', 'native', 'io_uring'], 'must be "threads", "native" or "io_uring"')),
}
const CLOUD_INIT_KEYS = {
  hostname: v.exactOptional(text('a name')),
  userData: v.exactOptional(text('the path of a file')),
  networkConfig: v.exactOptional(text('the path of a file')),
}
const Port = v.pipe(
  v.string(`must be a string: ${PORT_FORMS}`),
  v.check((port) => parsePort(port) !== undefined, `must be ${PORT_FORMS}`),
)
const Allowed = v.pipe(
  v.string(`must be ${ALLOW_FORMS}`),
  v.check((entry) => parseAllowed(entry) !== undefined, `must be ${ALLOW_FORMS}`),
  v.check((entry) => !allowsNothing(parseAllowed(entry) ?? {}), 'is a loopback, link-local or multicast address, which no guest may reach'),
)
const BRIDGE = 'must be the name of a bridge, such as "br0": up to 15 letters, digits, dots, hyphens and underscores'
/** The name of a bridge. It becomes part of an argument of QEMU. */
export const Bridge: v.GenericSchema<string> = v.pipe(v.string(BRIDGE), v.regex(/^\w[\w.-]{0,14}$/, BRIDGE))
export const BRIDGE_OR_PORTS = 'a machine on a "bridge" has its own address in that LAN, and so takes neither "ports" nor "allow"'
export const isEachOnce = (ports: string[]): boolean => {
  const taken = ports.flatMap((entry) => parsePort(entry) ?? []).flatMap(({ host, port }) => (port === 0 ? [] : [`${host} ${port}`]))
  return new Set(taken).size === taken.length
}
const KEYS = {
  memory: sizeIn(MEMORY_STEP_BYTES),
  cpus: v.optional(v.pipe(v.number(CPUS), v.integer(CPUS), v.minValue(1, CPUS), v.maxValue(255, CPUS)), 1),
  type: v.optional(text('a machine type such as "pc" or "q35"'), 'pc'),
  cpu: v.optional(text('a processor model such as "qemu64"'), DEFAULT_CPU),
  firmware: v.optional(v.picklist(['bios', 'uefi'], 'must be "bios" or "uefi"'), 'bios'),
  cloudInit: v.exactOptional(v.strictObject(CLOUD_INIT_KEYS, 'must be an object such as { "userData": "db.yaml" }')),
  accelerator: v.optional(v.picklist(['auto', 'kvm', 'tcg'], 'must be "auto", "kvm" or "tcg"'), 'auto'),
  disks: v.optional(
    v.pipe(
      v.array(
        v.pipe(
          v.strictObject(DISK_KEYS, 'must be an object such as { "size": "20GiB" }'),
          v.check(({ base, from }) => base === undefined || from === undefined, 'may have "base" or "from", but not both'),
          v.check(({ cache, io }) => io !== 'native' || cache === 'none', 'has "io": "native", which needs "cache": "none"'),
        ),
        'must be a list',
      ),
      v.maxLength(MAX_DISKS, `may have ${MAX_DISKS} entries at most`),
      v.check(
        (disks) => new Set(disks.map(({ name }, index) => name ?? `${index}`)).size === disks.length,
        'have a name twice; one without a name is called by its index',
      ),
      v.check((disks) => disks.reduce((sum, { size }) => sum + size, 0) <= MAX_TOTAL_BYTES, 'may have 15 TiB in all at most'),
    ),
    [],
  ),
  ports: v.exactOptional(
    v.pipe(
      v.array(Port, 'must be a list such as ["6379"]'),
      v.maxLength(MAX_PORTS, `may have ${MAX_PORTS} entries at most`),
      v.check(isEachOnce, 'names a port of the host twice'),
    ),
  ),
  allow: v.exactOptional(
    v.pipe(
      v.array(Allowed, 'must be a list such as ["example.com:443"]'),
      v.maxLength(MAX_ALLOWED, `may have ${MAX_ALLOWED} entries at most`),
    ),
  ),
  bridge: v.exactOptional(Bridge),
  args: v.optional(
    v.array(
      v.pipe(
        text('a string'),
        v.check(
          (argument) => reservedBy(argument) === undefined,
          ({ input }) => `is ${input}: ${reservedBy(input)}`,
        ),
      ),
      'must be a list of strings, one for each word',
    ),
    [],
  ),
}

/** Reads `<folder>/<name>.json`. `name` may come from another node, so it cannot lead out of the folder. */
export async function readDefinition(folder: string, name: unknown): Promise<MachineDefinition> {
  if (typeof name !== 'string' || !NAME.test(name))
    throw refusal('a machine is named as its definition is, without ".json": by up to 64 letters, digits, dots, hyphens and underscores')
  const file = join(folder, `${name}.json`)
  const bytes = await readFileLimited(file, { maxBytes: MAX_FILE_BYTES }).catch(async (error: unknown) => {
    throw refusal(codeOf(error) === 'ENOENT' ? await whyMissing(folder, name) : `${file} cannot be read: ${messageOf(error)}`, error)
  })
  const value = parseJsonText(await decodeFile(bytes, file, refusal), (reason, cause) => refusal(`${file} is not JSON: ${reason}`, cause))
  const result = v.safeParse(v.strictObject(KEYS, 'must be an object such as { "memory": "512MiB" }'), value)
  if (!result.success) throw refusal(`${file}: ${explain(result.issues)}`)
  const { cloudInit, firmware, ...keys } = result.output
  if (keys.bridge !== undefined && (keys.ports ?? keys.allow) !== undefined) throw refusal(`${file}: ${BRIDGE_OR_PORTS}`)
  if (keys.allow !== undefined && keys.ports === undefined)
    throw refusal(`${file}: "allow" holds only for the network of "ports": add that key, if need be as "ports": []`)
  if (firmware === 'uefi' && keys.args.some((argument) => /^--?(bios|pflash)$|(^|,)(if=pflash|pflash0=)/.test(argument)))
    throw refusal(`${file}: "firmware" is "uefi", and "args" name a firmware too: leave one of them out`)
  const disks: MachineDefinition['disks'][number][] = keys.disks.map(({ base, from, ...disk }) => ({
    ...disk,
    ...(base && { base: resolve(folder, base) }),
    ...(from && { from: resolve(folder, from) }),
  }))
  if (firmware === 'uefi') disks.push({ role: 'firmware', size: BUILT_IN_BYTES.firmware })
  if (cloudInit === undefined) return { ...keys, name, file, disks }
  disks.push({ role: 'cloud-init', size: BUILT_IN_BYTES['cloud-init'] })
  const { networkConfig, userData } = cloudInit
  const paths = {
    ...(userData && { userData: resolve(folder, userData) }),
    ...(networkConfig && { networkConfig: resolve(folder, networkConfig) }),
  }
  return { ...keys, name, file, disks, cloudInit: { ...cloudInit, ...paths } }
}

/** Whether the arguments of a definition lead the serial port elsewhere. */
export const hasOwnSerial = ({ args }: MachineDefinition): boolean => args.includes('-serial') || args.includes('-nographic')

function explain(issues: readonly [v.BaseIssue<unknown>, ...v.BaseIssue<unknown>[]]): string {
  // A mistyped key is also a missing one, and the mistake says more.
  const unknown = issues.find(({ expected }) => expected === 'never')
  const issue = unknown ?? issues[0]
  const path = v.getDotPath(issue)?.replaceAll(/\.(\d+)/g, '[$1]')
  if (unknown !== undefined) {
    const known = Object.keys(unknown.path?.length === 1 ? KEYS : unknown.path?.[0].key === 'disks' ? DISK_KEYS : CLOUD_INIT_KEYS)
    const meant = similarWord(String(unknown.input), known)
    return `there is no key ${JSON.stringify(path)}; ${meant === undefined ? `the keys are ${known.join(', ')}` : `did you mean "${meant}"?`}`
  }
  if (path === undefined) return `the file ${issue.message}`
  return `"${path}" ${issue.path?.at(-1)?.origin === 'key' ? 'is missing' : issue.message}`
}

async function whyMissing(folder: string, name: string): Promise<string> {
  const files = await readdir(folder).catch(() => undefined)
  const names = files?.filter((file) => file.endsWith('.json')).map((file) => file.slice(0, -'.json'.length))
  if (names === undefined) return `there is no definition ${name}, since the folder ${folder} does not exist`
  const meant = similarWord(name, names)
  return `there is no definition ${name}.json in ${folder}${meant === undefined ? '' : `; did you mean "${meant}"?`}`
}

function refusal(message: string, cause?: unknown): Error {
  return machineError('ERR_MACHINE_DEFINITION', message, cause)
}
