// The image of a spec, its command, its settings and the options of its machine are released together, under one name: its version.
import { digestOf } from './modules.js'
import { digestOfSettings } from './settings.js'
import type { WorkloadSpec } from './spec.js'

type Keys = Partial<Readonly<Record<keyof WorkloadSpec, unknown>>>

/** The keys that a machine takes only when it starts. */
const MACHINE_KEYS = ['ports', 'memory', 'cpus', 'cpu', 'disk', 'volumes', 'restart', 'allow'] as const
const PREFIX = 'image:'

/** The version of a machine that no spec has started. */
export const UNKNOWN_VERSION: string = `${PREFIX}unknown`

/** Whether a spec declares a virtual machine, by a definition or by an image. */
export const isMachine = ({ image, machine }: Keys): boolean => machine !== undefined || image !== undefined

export const isImageVersion = (program: string): boolean => program.startsWith(PREFIX)

/** The options of `run` that size the machine of an image. */
export const machineOptionsOf = (spec: Keys): Readonly<Record<string, unknown>> =>
  Object.fromEntries(MACHINE_KEYS.flatMap((key) => (spec[key] === undefined ? [] : [[key, spec[key]]])))

/** What the rollouts release for a spec: the digest of its program, or the version of its image. */
export function programIn(spec: Keys): string | undefined {
  const { command, env, image, program } = spec
  if (typeof image !== 'string') return typeof program === 'string' ? program : undefined
  return PREFIX + digestOf(JSON.stringify([image, command, digestOfSettings(env), machineOptionsOf(spec)])).slice(-24)
}

/** The keys of a spec that need `image`, if it lacks that. */
export const strayImageKeys = (spec: WorkloadSpec): readonly string[] =>
  spec.image === undefined ? [...MACHINE_KEYS, 'command' as const].filter((key) => spec[key] !== undefined) : []
