// The processors of images: their names, and the best one that some hosts share. QEMU has no models for the levels of the x86-64 psABI.
import { DEFAULT_CPU } from './definition.js'

const BASE = 'x86-64-v2'
/** Each processor with AVX2 has `xsaveopt` too. Under emulation, Linux hangs in its boot if it has `xsave` without that. */
const V3 = ['abm', 'aes', 'avx', 'avx2', 'bmi1', 'bmi2', 'f16c', 'fma', 'movbe', 'pclmulqdq', 'xsave', 'xsaveopt']
/** What each level adds to {@link DEFAULT_CPU}. Stored machines name these levels, so a released one never changes. */
const LEVELS: ReadonlyMap<string, readonly string[]> = new Map([
  [BASE, []],
  ['x86-64-v3', V3],
  ['x86-64-v4', [...V3, 'avx512bw', 'avx512cd', 'avx512dq', 'avx512f', 'avx512vl']],
])
/** What speeds up cryptography and system calls, and belongs to no level of the psABI. No update of microcode is known to remove one. */
const EXTRAS = ['adx', 'aes', 'gfni', 'pcid', 'pclmulqdq', 'rdrand', 'sha-ni', 'vaes', 'vpclmulqdq']

/** All features that {@link bestProcessor} looks at. */
export const CHOSEN_FEATURES: readonly string[] = [...new Set([...[...LEVELS.values()].flat(), ...EXTRAS])]
/** A level or a model, and features to add or to take away. It may come from another node, so it can set no other property. */
export const PROCESSOR_FORM: RegExp = /^[A-Za-z0-9][\w.-]{0,63}(,[+-][a-z0-9][\w.-]{0,31})*$/

/** The value of QEMU's `-cpu` for a processor of {@link PROCESSOR_FORM}. */
export function modelOf(processor: string = BASE): string {
  const [name = '', ...changes] = processor.split(',')
  const added = LEVELS.get(name)?.map((feature) => `+${feature}`)
  return added === undefined ? processor : [DEFAULT_CPU, ...added, ...changes].join(',')
}

/** The highest level that each of these lists of features has, with the extras that each has. */
export function bestProcessor(offers: readonly (readonly string[])[]): string {
  const isShared = (feature: string): boolean => offers.every((offer) => offer.includes(feature))
  const [level, features = []] = [...LEVELS].findLast(([, needed]) => needed.every(isShared)) ?? [BASE]
  return [level, ...EXTRAS.filter((extra) => isShared(extra) && !features.includes(extra)).map((extra) => `+${extra}`)].join(',')
}

/** Whether a processor is the one that an image has if its name says none, which all versions can run. */
export const isBaseProcessor = (processor: string): boolean => processor === BASE

/** Whether a value of `-cpu` takes a feature away. QEMU lets "-feature" win over all else, and otherwise the last word. */
export function isTakenAway(feature: string, cpu: string): boolean {
  const plain = (word: string): string => word.replaceAll(/[_.]/g, '-')
  const words = cpu.split(',').slice(1).map(plain)
  const name = plain(feature)
  if (words.includes(`-${name}`)) return true
  return !words.includes(`+${name}`) && /=(off|false|no|n)$/.test(words.findLast((word) => word.split('=')[0] === name) ?? '')
}
