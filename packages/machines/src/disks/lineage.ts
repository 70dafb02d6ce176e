// Which disks a directory has. The mark beside this says whether they are the machine's own or a copy.
import { randomBytes, randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { codeOf, KeyedSerialQueue, replaceFile, withoutUndefined } from '@dwcp/base'
import { DwcpError, type WorkloadDisks, type WorkloadManifest } from '@dwcp/interface'
import * as v from 'valibot'
import { machineError } from '../errors.js'
import type { MachineFiles } from '../qemu/machine-files.js'

/** The identity and the generation of a machine's disks, and the name of the definition that it last had. */
export interface Lineage extends Pick<WorkloadDisks, 'id' | 'identity' | 'generation' | 'replaces' | 'note'> {
  readonly machine: string
  /** The name of the definition that a machine without a file gets at its next start, if that differs. */
  readonly next?: string | undefined
  /** Why its last start has failed. */
  readonly failure?: string | undefined
  /** The failure for which its guest has shut down. */
  readonly fault?: string | undefined
}

type Generation = Pick<Lineage, 'identity' | 'generation' | 'replaces'>

const FILE = 'lineage.json'
/** The identities must fit into one value of a manifest. */
const MAX_REPLACED = 20
const amendments = new KeyedSerialQueue<string>()

const Identity = v.pipe(v.string(), v.minLength(1), v.maxLength(40))
const TRAVELLING = {
  identity: Identity,
  generation: v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(2 ** 48)),
  replaces: v.pipe(v.array(Identity), v.maxLength(MAX_REPLACED)),
}
const Travelling = v.pipe(v.string(), v.parseJson(), v.object(TRAVELLING))
const Stored = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    id: v.string(),
    machine: v.string(),
    next: v.optional(v.string()),
    ...TRAVELLING,
    note: v.exactOptional(v.string()),
    failure: v.optional(v.string()),
    fault: v.optional(v.string()),
  }),
)

/** A directory of 3.0.0 has no such file. Its last run then serves as the identity. Undefined if that is missing too. */
export async function readLineage(files: MachineFiles): Promise<Lineage | undefined> {
  const text = await files.readText(FILE).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return undefined
    throw machineError('ERR_MACHINE_DISKS', `${join(files.directory, FILE)} cannot be read`, error)
  })
  const stored = v.safeParse(Stored, text)
  if (stored.success) return stored.output
  return files.readRecord().then(
    ({ definition, id, run }) => ({ id, machine: definition.name, identity: run, generation: 0, replaces: [] }),
    () => undefined,
  )
}

export function writeLineage(files: MachineFiles, lineage: Lineage): Promise<void> {
  return replaceFile(join(files.directory, FILE), (file) => file.writeFile(JSON.stringify(lineage)))
}

/** Changes some fields. Two changes of a machine that runs may come at once, and neither must undo the other. @throws `ERR_MACHINE_DISKS` */
export function amendLineage(files: MachineFiles, change: Partial<Lineage>): Promise<void> {
  return amendments.run(files.directory, async () => {
    const lineage = await readLineage(files)
    if (lineage === undefined) throw machineError('ERR_MACHINE_DISKS', `${join(files.directory, FILE)} is gone`)
    await writeLineage(files, { ...lineage, ...change })
  })
}

/** The generation after `former`, or the first one of a new identity. That begins with `uid` if the machine has existed before. */
export function nextGeneration(former: Generation | undefined, replaces: readonly string[] = [], uid?: string): Generation {
  if (former !== undefined && replaces.length === 0)
    return { identity: former.identity, generation: former.generation + 1, replaces: former.replaces }
  const draw = (): string => (uid === undefined ? randomUUID() : uid + randomBytes(3).toString('base64url'))
  let identity = draw()
  while (replaces.includes(identity)) identity = draw()
  return { identity, generation: 1, replaces: replaces.slice(0, MAX_REPLACED) }
}

/** What a manifest says of the lineage. */
export async function lineageRequirements(files: MachineFiles): Promise<Readonly<Record<string, string>>> {
  const lineage = await readLineage(files)
  if (lineage === undefined) return {}
  const { generation, identity, next, note, replaces } = lineage
  return { lineage: JSON.stringify({ identity, generation, replaces }), ...withoutUndefined({ next, note }) }
}

/** The lineage that arriving disks get. Those from a node of 3.0.0 come without one, and begin a new identity. */
export function arrivingLineage({ requires, workload: id }: WorkloadManifest): Lineage {
  const { definition: machine = '', lineage, next, note } = requires
  const theirs = v.safeParse(v.optional(Travelling), lineage)
  if (!theirs.success) throw new DwcpError('ERR_MIGRATION_STATE_INVALID', 'the arriving machine is refused: its lineage is malformed')
  return { id, machine, ...nextGeneration(theirs.output), ...withoutUndefined({ next, note }) }
}
