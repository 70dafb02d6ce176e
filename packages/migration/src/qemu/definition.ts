import { readdir } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { codeOf, messageOf, nearestWord, parseJsonText, readFileLimited } from '@dwcp/base'
import { decodeText } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from './errors.js'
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
  readonly disks: readonly { readonly size: number; readonly base?: string; readonly from?: string }[]
  readonly args: readonly string[]
}

const MAX_FILE_BYTES = 1 << 20
const MAX_DISKS = 16
/** The codec numbers the pages of memory and disks with 32 bits. */
const MAX_TOTAL_BYTES = 15 * 1024 ** 4
/** QEMU rounds the memory up to this. */
const MEMORY_STEP_BYTES = 8192
const NAME = /^\w[\w.-]{0,63}$/
const SIZE = /^\s*(\d+(?:\.\d+)?)\s*([kmgt])(?:i?b)?\s*$/i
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

function sizeIn(stepBytes: number): v.GenericSchema<string, number> {
  const expected = 'must be a size with its unit, such as "512MiB" or "20GiB"'
  const toBytes = (text: string): number => {
    const [, amount, unit = ''] = SIZE.exec(text) ?? []
    return Math.ceil((Number(amount) * 1024 ** (1 + 'kmgt'.indexOf(unit.toLowerCase()))) / stepBytes) * stepBytes
  }
  return v.pipe(v.string(expected), v.regex(SIZE, expected), v.transform(toBytes), v.minValue(1, 'must be more than 0'))
}

const text = (what: string): v.GenericSchema<string> => v.pipe(v.string(`must be ${what}`), v.regex(/^[^\0]+$/, `must be ${what}`))
const reservedBy = (argument: string): string | undefined =>
  Object.entries(RESERVED).find(([name]) => argument.replace(/^--/, '-') === `-${name}`)?.[1]
const CPUS = 'must be a whole number from 1 to 255'

const DISK_KEYS = { size: sizeIn(PAGE_BYTES), base: v.exactOptional(text('a path')), from: v.exactOptional(text('a path')) }
const KEYS = {
  memory: sizeIn(MEMORY_STEP_BYTES),
  cpus: v.optional(v.pipe(v.number(CPUS), v.integer(CPUS), v.minValue(1, CPUS), v.maxValue(255, CPUS)), 1),
  type: v.optional(text('a machine type such as "pc" or "q35"'), 'pc'),
  cpu: v.optional(text('a processor model such as "qemu64"'), 'qemu64'),
  accelerator: v.optional(v.picklist(['auto', 'kvm', 'tcg'], 'must be "auto", "kvm" or "tcg"'), 'auto'),
  disks: v.optional(
    v.pipe(
      v.array(
        v.pipe(
          v.strictObject(DISK_KEYS, 'must be an object such as { "size": "20GiB" }'),
          v.check(({ base, from }) => base === undefined || from === undefined, 'may have "base" or "from", but not both'),
        ),
        'must be a list',
      ),
      v.maxLength(MAX_DISKS, `may have ${MAX_DISKS} entries at most`),
      v.check((disks) => disks.reduce((sum, { size }) => sum + size, 0) <= MAX_TOTAL_BYTES, 'may have 15 TiB in all at most'),
    ),
    [],
  ),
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
  const value = parseJsonText(decodeText(bytes), (reason, cause) => refusal(`${file} is not JSON: ${reason}`, cause))
  const result = v.safeParse(v.strictObject(KEYS, 'must be an object such as { "memory": "512MiB" }'), value)
  if (!result.success) throw refusal(`${file}: ${explain(result.issues)}`)
  const disks = result.output.disks.map(({ size, base, from }) => ({
    size,
    ...(base && { base: resolve(folder, base) }),
    ...(from && { from: resolve(folder, from) }),
  }))
  return { ...result.output, name, file, disks }
}

/** Whether the arguments of a definition lead the serial port elsewhere. */
export const hasOwnSerial = ({ args }: MachineDefinition): boolean => args.includes('-serial') || args.includes('-nographic')

function explain(issues: readonly [v.BaseIssue<unknown>, ...v.BaseIssue<unknown>[]]): string {
  // A mistyped key is also a missing one, and the mistake says more.
  const unknown = issues.find(({ expected }) => expected === 'never')
  const issue = unknown ?? issues[0]
  const path = v.getDotPath(issue)?.replaceAll(/\.(\d+)/g, '[$1]')
  if (unknown !== undefined) {
    const known = Object.keys(unknown.path?.length === 1 ? KEYS : DISK_KEYS)
    return `there is no key ${JSON.stringify(path)}; did you mean "${nearestWord(String(unknown.input), known)}"?`
  }
  if (path === undefined) return `the file ${issue.message}`
  return `"${path}" ${issue.path?.at(-1)?.origin === 'key' ? 'is missing' : issue.message}`
}

async function whyMissing(folder: string, name: string): Promise<string> {
  const files = await readdir(folder).catch(() => undefined)
  const names = files?.filter((file) => file.endsWith('.json')).map((file) => file.slice(0, -'.json'.length))
  if (names === undefined) return `there is no definition ${name}, since the folder ${folder} does not exist`
  return `there is no definition ${name}.json in ${folder}${names.length > 0 ? `; did you mean "${nearestWord(name, names)}"?` : ''}`
}

function refusal(message: string, cause?: unknown): Error {
  return machineError('ERR_MACHINE_DEFINITION', message, cause)
}
