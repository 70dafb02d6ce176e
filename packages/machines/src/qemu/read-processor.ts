import * as v from 'valibot'
import type { MachineDefinition } from './definition.js'
import type { Qmp } from './qmp.js'

interface Processor {
  /** Its vendor and its address bits. */
  readonly processor: string
  /** The features of its model, and those that this host cannot give. */
  readonly features: readonly string[]
  readonly lacking: readonly string[]
}

const Model = v.object({ model: v.object({ props: v.record(v.string(), v.unknown()) }) })

/** The answers of {@link readProcessor}, which cannot change while a QEMU runs. */
const processors = new WeakMap<Qmp, Promise<Processor>>()

/** Asks a QEMU once for its processor. That takes it tens of milliseconds, so a machine asks before its first move. */
export function readProcessor(qmp: Qmp, { cpu }: Pick<MachineDefinition, 'cpu'>): Promise<Processor> {
  const ask = async (): Promise<Processor> => {
    const [[first], { model }] = await Promise.all([
      qmp.query(v.array(v.object({ 'qom-path': v.string() })), 'query-cpus-fast'),
      qmp.query(Model, 'query-cpu-model-expansion', { type: 'static', model: { name: cpu.split(',')[0] } }),
    ])
    const path = first?.['qom-path']
    const [lacking, vendor, addressBits] = await Promise.all([
      qmp.query(v.array(v.string()), 'qom-get', { path, property: 'unavailable-features' }),
      qmp.query(v.string(), 'qom-get', { path, property: 'vendor' }),
      qmp.query(v.number(), 'qom-get', { path, property: 'phys-bits' }),
    ])
    const features = Object.keys(model.props).filter((name) => model.props[name] === true)
    return { features, lacking, processor: `${vendor} with ${addressBits} address bits` }
  }
  const known = processors.get(qmp) ?? ask()
  processors.set(qmp, known)
  known.catch(() => processors.delete(qmp))
  return known
}
