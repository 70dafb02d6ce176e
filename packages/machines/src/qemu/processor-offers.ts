// What each host tells the fleet of its processor and its QEMU, and what follows from that for a new image.
import type { HostTraits } from '@dwcp/interface'
import * as v from 'valibot'
import { type MachineHost, qemuProgram, runTool } from './host.js'
import { bestProcessor, CHOSEN_FEATURES } from './processor-models.js'

/** What a new image would get on one host, and where it could go from there. */
export interface ImageReach {
  /** Its processor, as `cpu` would name it. */
  readonly cpu: string
  /** Says why it could not move to a host while it runs. Undefined if it could. */
  whyNotTo(this: void, target: HostTraits): string | undefined
}

const Expansion = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({ return: v.object({ model: v.object({ props: v.record(v.string(), v.unknown()) }) }) }),
)
const QUESTIONS = [
  { execute: 'qmp_capabilities' },
  { execute: 'query-cpu-model-expansion', arguments: { type: 'static', model: { name: 'max' } } },
  { execute: 'quit' },
]
const Hosts = v.fallback(v.array(v.record(v.string(), v.string())), [])

/**
 * Asks QEMU what it can give a guest here. `kvm` and `tcg` list the features under each, and `types` the versions of the machine type, of
 * which `type` is the newest. `qemu` is its version. It never rejects.
 */
export async function readOffer({ accelerator, problem, types, version = '0' }: MachineHost): Promise<HostTraits> {
  if (problem !== undefined) return { problem }
  const [tcg, kvm] = await Promise.all([askProcessor('tcg'), accelerator === 'kvm' ? askProcessor('kvm') : undefined])
  const featuresIn = (props: Readonly<Record<string, unknown>>): string => CHOSEN_FEATURES.filter((name) => props[name] === true).join(' ')
  return {
    tcg: featuresIn(tcg),
    ...(kvm && { kvm: featuresIn(kvm), vendor: typeof kvm['vendor'] === 'string' ? kvm['vendor'] : 'unknown' }),
    qemu: version,
    type: types['pc'] ?? '',
    types: [...new Set(Object.values(types))].filter((type) => type.startsWith('pc-i440fx')).join(' '),
  }
}

/** A QEMU that does not answer offers no feature. The start of a machine then says what is wrong with it. */
async function askProcessor(accelerator: string): Promise<Readonly<Record<string, unknown>>> {
  const values = ['-machine', 'none', '-accel', accelerator, '-nodefaults', '-no-user-config', '-display', 'none', '-qmp', 'stdio']
  const printed = await runTool(qemuProgram(), values, QUESTIONS.map((each) => JSON.stringify(each)).join('')).catch(() => '')
  const answers = printed.split('\n').map((line) => v.safeParse(Expansion, line))
  return answers.find((answer) => answer.success)?.output.return.model.props ?? {}
}

/**
 * Works out what a new image gets on the host `own`.
 *
 * @param others - The traits of the other hosts that may get it. Those of a host that tells none are empty.
 */
export function imageReach(own: HostTraits, others: readonly HostTraits[]): ImageReach {
  const hosts = [own, ...others].filter(({ problem }) => problem === undefined)
  // A boot takes the accelerator of its host, and a guest that runs keeps its own.
  const lists = hosts.flatMap(({ kvm, tcg = '' }) => (kvm === undefined ? [tcg] : own['kvm'] === undefined ? [kvm, tcg] : [kvm]))
  return {
    cpu: bestProcessor(lists.map((list) => list.split(' '))),
    whyNotTo({ kvm, problem, types = '', vendor }) {
      if (problem !== undefined) return problem
      if (own['kvm'] !== undefined && kvm === undefined) return 'it has no KVM'
      if (own['kvm'] !== undefined && vendor !== own['vendor']) return `its processor is ${vendor}, not ${own['vendor']}`
      return types.split(' ').includes(own['type'] ?? '') ? undefined : `its QEMU lacks the machine type ${own['type']}`
    },
  }
}

/** Reads the field `hosts` that a node adds to a spec. */
export const hostsIn = (hosts: unknown): readonly HostTraits[] => v.parse(Hosts, hosts)
