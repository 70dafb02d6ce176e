// The one parser for each kind of amount that people type, in flags, specs and the definitions of machines.

const NUMBER = String.raw`(\d{1,15}(?:\.\d{1,9})?|\.\d{1,9})`
const BYTES = new RegExp(String.raw`^${NUMBER}\s?(?:([kmgt])(i?))?(b?)$`, 'i')
const CORES = /^(\d{1,15}(?:\.\d+)?|\.\d+)(m?)$/
const TIME_PART = new RegExp(String.raw`${NUMBER}\s?([a-zµ]+)\s?`, 'gy')
const TIME_UNITS: readonly (readonly [RegExp, number])[] = [
  [/^[uµ]s$/, 1e-3],
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/, 1e3],
  [/^(m|mins?|minutes?)$/, 60e3],
  [/^(h|hrs?|hours?)$/, 3600e3],
  [/^(d|days?)$/, 86_400e3],
  [/^(w|weeks?)$/, 604_800e3],
]

const unlessTooLarge = (amount: number): number | undefined => (amount <= Number.MAX_SAFE_INTEGER ? amount : undefined)

/**
 * Reads bytes: `128MiB` or `128Mi` in powers of 1024, `10MB` in powers of 1000, `4096B` or `4096`. It does not read `1G` or `512m`, which
 * mean one thing to Docker and another to Kubernetes, nor `10Mb`, which may be bits.
 *
 * @param options - With `isBinary`, every unit is a power of 1024, as in QEMU, and those forms are read too.
 * @returns bytes, which may have a fraction, or undefined if the text is no such amount.
 */
export function readBytes(text: string, options: { readonly isBinary?: boolean } = {}): number | undefined {
  const [, number, prefix, binary, b] = BYTES.exec(text.trim()) ?? []
  if (number === undefined) return undefined
  const isBinary = options.isBinary === true || Boolean(binary)
  if (!isBinary && (prefix === undefined ? b === 'b' : b !== 'B')) return undefined
  const power = prefix === undefined ? 0 : 1 + 'kmgt'.indexOf(prefix.toLowerCase())
  return unlessTooLarge(Number(number) * (isBinary ? 1024 : 1000) ** power)
}

/**
 * Reads a duration: `100ms`, `1.5s`, `30m` or `30min`, `12h`, `7d`, `2w`, or several parts from the largest down, as in `1h30m`.
 *
 * @returns milliseconds, or undefined if the text is no duration. A number without a unit is none.
 */
export function readDuration(text: string): number | undefined {
  const trimmed = text.trim()
  let sumMs = 0
  let length = 0
  let formerMs = Number.POSITIVE_INFINITY
  for (const [part, number, unit = ''] of trimmed.matchAll(TIME_PART)) {
    const [, unitMs] = TIME_UNITS.find(([names]) => names.test(unit)) ?? []
    if (unitMs === undefined || unitMs >= formerMs) return undefined
    sumMs += Number(number) * unitMs
    length += part.length
    formerMs = unitMs
  }
  return length > 0 && length === trimmed.length ? unlessTooLarge(sumMs) : undefined
}

/** Reads a number of cores: `2`, `0.5`, or `500m` in thousandths. Undefined if the text is none. */
export function readCores(text: string): number | undefined {
  const [, number, milli] = CORES.exec(text.trim()) ?? []
  return number === undefined ? undefined : Number(number) / (milli ? 1000 : 1)
}
