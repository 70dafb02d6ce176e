import { X509Certificate } from 'node:crypto'
import { isUint8Array } from 'node:util/types'
import { isAbsoluteAnywhere, isRecord, readAddress, similarWord } from '@dwcp/base'
import { readCores, type WorkloadImage } from '@dwcp/interface/internal'
import { whyEnvIsTooLarge, whyNoEnvName } from '@dwcp/program/internal/wire'
import * as v from 'valibot'
import { controlError } from '../errors.js'
import { DriverConfig, driverContradictions } from './driver-specs.js'
import { isMachine, strayImageKeys } from './image-specs.js'
import { bytesIn, millisecondsIn, namesOf, type PeerSpec, type PoolSpec, type Quota, type Spec } from './spec.js'
import { storedBytes, storedDuration } from './stored-amounts.js'

/** A mistake in a list of specs. Its `path` begins with the index of the spec. */
export interface Mistake {
  readonly path: readonly unknown[]
  readonly message: string
}

export const WORKLOADS_MAX = 10_000
const MISTAKES_SHOWN = 10
/** A node takes no more bytes of labels. */
const LABEL_BYTES_MAX = 512
const POOL_LABEL_BYTES_MAX = 400

const must =
  (what: string) =>
  ({ received }: v.BaseIssue<unknown>): string =>
    `must be ${what}, but is ${received === 'null' ? 'empty' : received.slice(0, 60)}`

const textThat = (isRight: (text: string) => boolean, what: string): v.GenericSchema<string> =>
  v.pipe(v.string(must(what)), v.check(isRight, must(what)))
const numberThat = (isRight: (number: number) => boolean, what: string): v.GenericSchema<number> =>
  v.pipe(v.number(must(what)), v.check(isRight, must(what)))
const integer = (min: number, max: number): v.GenericSchema<number> =>
  numberThat((one) => Number.isInteger(one) && one >= min && one <= max, `a whole number from ${min} to ${max}`)
const oneOf = <const Word extends string>(...words: readonly Word[]): v.GenericSchema<Word> => v.picklist(words, must(words.join(' or ')))

const durationThat = (isRight: (ms: number) => boolean, what: string): v.GenericSchema<string> =>
  v.pipe(
    textThat((text) => isRight(millisecondsIn(text)), what),
    v.transform(storedDuration),
  )
const bytesThat = (isRight: (bytes: number) => boolean, what: string): v.GenericSchema<string> =>
  v.pipe(
    textThat((text) => isRight(bytesIn(text)), what),
    v.transform(storedBytes),
  )

function coresFrom(min: number): v.GenericSchema<unknown, number> {
  const message = must('a number of cores such as 2, 0.5 or 500m')
  const coresOf = (given: number | string): number => (typeof given === 'number' ? given : (readCores(given) ?? Number.NaN))
  const isRight = (given: number | string): boolean => coresOf(given) >= min && coresOf(given) <= 1e6
  return v.pipe(v.union([v.number(), v.string()], message), v.check(isRight, message), v.transform(coresOf))
}

/** Ends a sentence about an unknown word, with a guess only if one is close. */
function hintFor(word: string, known: readonly string[]): string {
  const meant = similarWord(word, known)
  return meant === undefined ? '.' : `: did you mean "${meant}"?`
}

/** Unlike `strictObject` of valibot, it refuses a list, and finds each unknown key. */
function fields<const Entries extends v.ObjectEntries>(
  entries: Entries,
): v.GenericSchema<unknown, v.InferOutput<v.ObjectSchema<Entries, undefined>>> {
  const keys = Object.keys(entries)
  return v.pipe(
    v.custom<Record<string, unknown>>(isRecord, must(`a mapping with the keys ${keys.join(', ')}`)),
    v.rawTransform(({ addIssue, dataset: { value: input }, NEVER }) => {
      for (const key of Object.keys(input).filter((one) => !keys.includes(one))) {
        const message = `is unknown${hintFor(key, keys)} The keys are ${keys.join(', ')}`
        addIssue({ message, path: [{ type: 'object', origin: 'key', input, key, value: input[key] }] })
      }
      const result = v.safeParse(v.object(entries, 'is missing'), input)
      for (const { message, path } of result.issues ?? []) addIssue({ message, path })
      return result.success ? result.output : NEVER
    }),
    v.metadata({ entries }),
  )
}

const Name = textThat((text) => /^[A-Za-z0-9][\w./-]{0,127}$/.test(text), 'a text of up to 128 letters, digits and . _ - /')
const Flag = v.optional(v.boolean(must('true or false')))
const Duration = v.optional(durationThat((ms) => ms >= 0, 'a duration such as 30s or 10min'))
const Cores = v.optional(coresFrom(0))
const Bytes = v.optional(bytesThat((bytes) => bytes >= 0, 'an amount such as 256MiB or 2GiB'))
const Resources = v.optional(fields({ cpu: Cores, memory: Bytes }))
const TenantName = textThat((text) => /^[A-Za-z0-9][\w.-]{0,62}$/.test(text), 'a text of up to 63 letters, digits and . _ -')
const listOf = (item: v.GenericSchema<string>, example: string, min = 0): v.GenericSchema<string[] | undefined> =>
  v.optional(v.pipe(v.array(item, must(`a list such as [${example}]`)), v.minLength(min, 'is empty'), v.maxLength(256, 'is too long')))
const Jurisdictions = listOf(Name, 'eu, ch', 1)
const QuotaSchema: v.GenericSchema<unknown, Quota> = fields({
  cpu: Cores,
  memory: Bytes,
  workloads: v.optional(integer(0, WORKLOADS_MAX)),
  store: Bytes,
  requestsPerSecond: v.optional(integer(1, 1e7)),
})
const Labels = v.pipe(
  v.custom<Record<string, unknown>>(isRecord, must('a mapping such as { region: eu }')),
  v.record(
    textThat((text) => /^.{1,256}$/.test(text), 'a name'),
    v.string(must('a text (write it in quotes)')),
  ),
  v.check((labels) => Buffer.byteLength(JSON.stringify(labels)) <= LABEL_BYTES_MAX, `has more than ${LABEL_BYTES_MAX} bytes`),
)
/** No message repeats a value, which may be a secret in the wrong place. YAML reads `1.10` as 1.1, so a number needs quotes too. */
const Env = v.pipe(
  v.custom<Record<string, unknown>>(isRecord, 'must be a mapping such as { GREETING: hello }'),
  v.rawCheck(({ addIssue, dataset: { typed, value } }) => {
    const entries = Object.entries(typed ? value : {}).map(([name, one]) => [name, String(one)] as const)
    const why = entries.map(([name]) => whyNoEnvName(name)).find(Boolean) ?? whyEnvIsTooLarge('settings', entries)
    if (why !== undefined) addIssue({ message: `cannot be used: ${why}` })
  }),
  v.record(v.string(), v.string('must be a text (write it in quotes)')),
)
const Usd = numberThat((usd) => usd >= 0 && usd <= 1e6, 'an amount of dollars such as 0.11, without a currency')
/** These become words of a command line or parts of a URL. */
const Word = textThat((text) => /^[A-Za-z0-9/][\w./:()-]{0,511}$/.test(text), 'a text of letters, digits and . _ - / : ( )')
const PoolMachines = v.pipe(
  v.array(
    fields({
      type: Word,
      cpu: coresFrom(0.001),
      memory: bytesThat((bytes) => bytes > 0, 'an amount such as 8GiB'),
      usdPerHour: Usd,
      spot: Flag,
    }),
    must('a list such as [{ type: m6i.large, cpu: 2, memory: 8GiB, usdPerHour: 0.11 }]'),
  ),
  v.minLength(1, 'is empty'),
  v.maxLength(32, 'has more than 32 types'),
)
const SITE_KEYS = {
  aws: ['region', 'image', 'subnet'],
  azure: ['region', 'project', 'image', 'subnet', 'sshKey'],
  gcp: ['region', 'project', 'image', 'subnet'],
  local: [],
} as const
const ClusterName = textThat((text) => /^[A-Za-z0-9][\w-]{0,63}$/.test(text), 'the name of a cluster, which has no dot')
const PeerQuota = fields({ workloads: v.optional(integer(0, WORKLOADS_MAX)), cpu: Cores, memory: Bytes })
const mappingOf = <T>(
  key: v.GenericSchema<string>,
  value: v.GenericSchema<unknown, T>,
  example: string,
  most: number,
): v.GenericSchema<unknown, Record<string, T>> =>
  v.pipe(
    v.custom<Record<string, unknown>>(isRecord, must(`a mapping such as { ${example} }`)),
    v.record(key, value),
    v.minEntries(1, 'is empty'),
    v.maxEntries(most, `has more than ${most} entries`),
  )
const Url = textThat(
  (text) => /^https?:\/\/[!-~]{1,500}$/.test(text) && !/[@?#]/.test(text) && URL.canParse(text),
  'a URL such as https://example.com',
)
const PeerSchema = fields({
  kind: v.literal('peer'),
  name: ClusterName,
  authority: textThat((text) => text.length <= 16_384, 'the certificates that dwcp peer card prints'),
  nodes: mappingOf(
    textThat((text) => /^[A-Za-z0-9][\w.-]{0,63}$/.test(text), 'the name of a node'),
    textThat((text) => text.length <= 300 && (readAddress(text)?.port ?? 0) > 0, 'an address such as 192.0.2.1:7420'),
    "east: '192.0.2.1:7420'",
    16,
  ),
  gateway: v.optional(Url),
  sites: v.optional(mappingOf(Name, Url, 'cart: https://cart.example.com', 256)),
  quota: v.optional(PeerQuota),
  tenants: v.optional(mappingOf(TenantName, fields({ quota: PeerQuota }), 'shop: { quota: { cpu: 2 } }', 64)),
  prices: v.optional(fields({ usdPerCoreHour: v.optional(Usd), usdPerGibHour: v.optional(Usd) })),
})
const isProgram = (value: unknown): boolean => isUint8Array(value) || (typeof value === 'string' && value !== '')
const isImage = (value: unknown): boolean =>
  isRecord(value) ? typeof value['stream'] === 'function' : typeof value === 'string' && value !== ''
/** The node checks the options of an image. YAML reads a port alone as a number. */
const Option = textThat((text) => text.length <= 300, 'a short text')
const Bridge = textThat((text) => /^\w[\w.-]{0,14}$/.test(text), 'the name of a bridge, such as br0')
const Port = v.pipe(v.union([Option, integer(1, 65_535)], must("a port such as 5432 or '8080:80'")), v.transform(String))
const Argument = textThat((text) => text.length <= 8192 && !text.includes('\0'), 'a text of up to 8192 characters (write it in quotes)')
/** No message repeats the data. */
const SeedPart = v.optional(v.string('must be a text, or in a file a path'))
const SEED_KEYS = { userData: SeedPart, networkConfig: SeedPart }
const CloudInit = v.pipe(
  v.custom<unknown>(isRecord, 'must be a mapping such as { userData: db.yaml }'),
  fields(SEED_KEYS),
  v.check(({ networkConfig = '', userData = '' }) => userData.length + networkConfig.length <= 65_000, 'has more than 65,000 characters'),
  v.metadata({ entries: SEED_KEYS }),
)

/** What a spec declares. */
export type SpecKind = Spec['kind']

const DISK_IMAGES = must('the files of disk images by the names of their disks, such as { data: ./data.qcow2 }')
const DiskImages = v.pipe(
  // A record drops these keys without a word.
  v.custom<Record<string, WorkloadImage | string>>(
    (given) => isRecord(given) && ['constructor', 'prototype'].every((key) => !Object.hasOwn(given, key)),
    DISK_IMAGES,
  ),
  v.record(v.string(), v.custom<WorkloadImage | string>(isImage, must('the file of a disk image')), DISK_IMAGES),
)

/** The schema of each kind of spec. */
export const KINDS: Readonly<Record<SpecKind, v.GenericSchema<unknown, Spec>>> = {
  workload: fields({
    kind: v.literal('workload'),
    name: Name,
    program: v.optional(v.custom<Uint8Array | string>(isProgram, must('the name or the file of a program'))),
    machine: v.optional(Name),
    image: v.optional(v.custom<WorkloadImage | string>(isImage, must('the file or the folder of an image'))),
    diskImage: v.optional(v.custom<WorkloadImage | string>(isImage, must('the file of a disk image'))),
    diskImages: v.optional(DiskImages),
    disks: listOf(Option, '"data:100GiB"'),
    firmware: v.optional(oneOf('bios', 'uefi')),
    bridge: v.optional(Bridge),
    cloudInit: v.optional(CloudInit),
    ports: v.optional(v.pipe(v.array(Port, must('a list such as [5432]')), v.maxLength(256, 'is too long'))),
    allow: listOf(Option, '"example.com:443"'),
    command: listOf(Argument, 'redis-server, --appendonly, "yes"'),
    volumes: listOf(Option, '"data:/data"'),
    restart: v.optional(Option),
    memory: Bytes,
    cpus: v.optional(integer(1, 255)),
    cpu: v.optional(Option),
    disk: Bytes,
    driver: v.optional(Name),
    config: v.optional(DriverConfig),
    count: v.optional(integer(1, WORKLOADS_MAX)),
    shards: v.optional(integer(1, 256)),
    durable: Flag,
    stopped: Flag,
    replicas: v.optional(integer(0, 8)),
    whenFewer: v.optional(oneOf('go on', 'wait')),
    demand: Resources,
    env: v.optional(Env),
    nodeLabels: v.optional(Labels),
    domain: v.optional(oneOf('trusted', 'any')),
    jurisdictions: Jurisdictions,
    peers: listOf(ClusterName, 'paris'),
    export: Flag,
    upgradePause: Duration,
    health: v.optional(
      fields({
        method: v.optional(
          textThat(
            (text) => /^[\p{L}$][\p{L}\d_$]{0,127}$/u.test(text) && text !== 'fetch',
            'the name of a public method other than fetch',
          ),
        ),
        port: v.optional(integer(1, 65_535)),
        timeout: v.optional(durationThat((ms) => ms >= 100 && ms <= 600_000, 'a duration from 100ms to 10min')),
        grace: Duration,
        start: v.optional(durationThat((ms) => ms >= 1000 && ms <= 86_400_000, 'a duration from 1s to 24h')),
        watch: Duration,
      }),
    ),
  }),
  peer: PeerSchema,
  backup: fields({
    kind: v.literal('backup'),
    name: Name,
    to: textThat(
      (text) => isAbsoluteAnywhere(text) || /^restic:(\/|\\\\|\w+:)/.test(text),
      'an absolute path, or restic: and a repository',
    ),
    every: durationThat((ms) => ms >= 1000, 'a duration of a second or more, such as 30m or 1h'),
    node: v.optional(Name),
    keep: v.optional(integer(1, 1e6)),
    passphraseFile: v.optional(textThat(isAbsoluteAnywhere, 'an absolute path')),
    jurisdiction: v.optional(Name),
    tenant: v.optional(TenantName),
  }),
  node: fields({
    kind: v.literal('node'),
    name: Name,
    drain: Flag,
    reserved: Resources,
    replaceAfter: Duration,
    jurisdiction: v.optional(Name),
    price: v.optional(numberThat((price) => price >= 0 && price <= 1e9, 'the price of an hour such as 0.12, without a currency')),
    tenant: v.optional(TenantName),
  }),
  pool: fields({
    kind: v.literal('pool'),
    name: textThat((text) => /^[a-z][a-z0-9-]{0,39}$/.test(text), 'a text of up to 40 small letters, digits and dashes'),
    provider: oneOf('aws', 'azure', 'gcp', 'local'),
    region: v.optional(textThat((text) => /^[a-z][a-z0-9-]{0,62}$/.test(text), 'a name such as eu-west-1')),
    project: v.optional(Word),
    image: v.optional(Word),
    subnet: v.optional(Word),
    securityGroup: v.optional(Word),
    // The message must not repeat the text, which may be a private key.
    sshKey: v.optional(v.pipe(v.string('must be a text'), v.regex(/^ssh-\S+ .{1,2000}$/, 'must be a public key: ssh-ed25519 AAAA…'))),
    securityType: v.optional(oneOf('Standard', 'TrustedLaunch')),
    jurisdiction: v.optional(Name),
    tenant: v.optional(TenantName),
    labels: v.optional(Labels),
    machines: PoolMachines,
    limits: fields({ nodes: integer(0, 100), usdPerHour: Usd }),
    wait: Duration,
    idle: Duration,
  }),
  tenant: fields({
    kind: v.literal('tenant'),
    name: TenantName,
    quota: v.optional(QuotaSchema),
    jurisdictions: Jurisdictions,
    dedicated: Flag,
    allowFetch: listOf(v.string(must('a host')), 'api.example.com'),
    effects: listOf(v.string(must('the name of a function')), 'mail'),
    machines: listOf(Name, 'db'),
    bridges: listOf(Bridge, 'br0'),
  }),
}

/** Gives the spec, or what is wrong with it by itself. */
export function parseSpec(value: unknown): { readonly spec?: Spec; readonly mistakes: readonly Mistake[] } {
  const schema = isRecord(value) ? Object.entries(KINDS).find(([kind]) => kind === value['kind'])?.[1] : undefined
  if (schema === undefined) return { mistakes: [wrongKind(value)] }
  const { issues, output, success } = v.safeParse(schema, value)
  const mistakes = success
    ? contradictions(output)
    : issues.map(({ message, path = [] }) => {
        const keys = path.map(({ key }) => key)
        return { path: keys, message: `"${keys.join('.').slice(0, 80)}" ${message}` }
      })
  return success && mistakes.length === 0 ? { spec: output, mistakes } : { mistakes }
}

/**
 * Checks specs that are applied together.
 * @param placeOf - Says where a mistake is.
 * @throws `ERR_CONTROL_SPEC`, which lists the mistakes.
 */
export function checkSpecs(values: readonly unknown[], placeOf: (path: Mistake['path']) => string = numbered): readonly Spec[] {
  const specs: Spec[] = []
  const found: Mistake[] = []
  const declared = new Map<string, number>()
  for (const [index, value] of values.entries()) {
    const { mistakes, spec } = parseSpec(value)
    found.push(...mistakes.map(({ message, path }) => ({ message, path: [index, ...path] })))
    if (spec === undefined) continue
    specs.push(spec)
    for (const name of new Set([spec.name, ...namesOf(spec)])) {
      const first = declared.get(`${spec.kind} ${name}`)
      declared.set(`${spec.kind} ${name}`, index)
      if (first === undefined) continue
      found.push({ path: [index, 'name'], message: `the ${spec.kind} ${name} is declared twice; see ${placeOf([first, 'name'])}` })
      break
    }
    if (declared.size > 2 * WORKLOADS_MAX) throw refusal([`${placeOf([index])}: at most ${WORKLOADS_MAX} workloads can be declared`])
  }
  if (found.length > 0) throw refusal(found.map(({ message, path }) => `${placeOf(path)}: ${message}`))
  return specs
}

export function refusal(mistakes: readonly string[]): Error {
  const more = mistakes.length > MISTAKES_SHOWN ? [`and ${mistakes.length - MISTAKES_SHOWN} more`] : []
  return controlError('ERR_CONTROL_SPEC', [...mistakes.slice(0, MISTAKES_SHOWN), ...more].join('\n'))
}

const numbered = ([index]: Mistake['path']): string => `spec ${Number(index) + 1}`

function wrongKind(value: unknown): Mistake {
  const kinds = Object.keys(KINDS)
  if (!isRecord(value)) return { path: [], message: 'a spec must be a mapping that begins like "kind: workload"' }
  const { kind } = value
  const key = similarWord('kind', Object.keys(value))
  if (typeof kind !== 'string') return { path: [key], message: `"kind" is missing: write kind: ${kinds.join(' or ')}` }
  return { path: [key], message: `there is no kind "${kind.slice(0, 40)}"${hintFor(kind, kinds)} The kinds are ${kinds.join(', ')}` }
}

const mistakeAt = (key: string, message: string): readonly Mistake[] => [{ path: [key], message }]

function poolContradictions(spec: PoolSpec): readonly Mistake[] {
  const { labels = {}, project = '/', provider } = spec
  const missing = SITE_KEYS[provider].filter((key) => spec[key] === undefined)
  if (provider === 'azure' && project.split('/').length !== 2)
    return mistakeAt('project', '"project" must be <subscription>/<resource group> for azure')
  if (JSON.stringify(labels).length > POOL_LABEL_BYTES_MAX || !Object.entries(labels).every((pair) => pair.every(isPlainLabel)))
    return mistakeAt('labels', `"labels" may have letters, digits and . _ - /, and at most ${POOL_LABEL_BYTES_MAX} bytes`)
  return missing.map((key) => ({ path: ['provider'], message: `"${key}" is missing, which ${provider} needs` }))
}

/** The labels of a pool pass through a command line, and leave room for those that DWCP adds. */
const isPlainLabel = (text: string): boolean => /^(?!dwcp\.)[\w./-]+$/.test(text)

function contradictions(spec: Spec): readonly Mistake[] {
  if (spec.kind === 'peer' && !hasOwnAuthority(spec))
    return mistakeAt('authority', `"authority" is not that of a cluster ${spec.name}: keep it and the name as dwcp peer card prints them`)
  if (spec.kind === 'pool') return poolContradictions(spec)
  if (spec.kind === 'backup' && /:\/\/[^/@]*:[^/]*@/.test(spec.to))
    return mistakeAt('to', '"to" must not have a password, since every viewer can read a spec: give it to the node as a variable')
  if (spec.kind === 'backup' && spec.node === undefined && /^(restic:)?\//.test(spec.to))
    return mistakeAt('to', '"node" is missing: say on which machine this directory is')
  if (spec.kind !== 'workload') return []
  if (spec.driver !== undefined || spec.config !== undefined) return driverContradictions(spec)
  const { diskImage, image, machine, program, durable = !isMachine(spec) } = spec
  if (program === undefined && !isMachine(spec)) return [{ path: [], message: '"program" or "machine" is missing, or "image"' }]
  if (image !== undefined && (program ?? machine) !== undefined) return mistakeAt('image', 'give one of "program", "machine" and "image"')
  if (diskImage !== undefined && (program ?? machine ?? image) !== undefined)
    return mistakeAt('diskImage', '"diskImage" takes the place of "program", "machine" and "image"')
  const stray = strayImageKeys(spec).flatMap(([key, needs]) => mistakeAt(key, `"${key}" is only for a workload with ${needs}`))
  if (stray.length > 0) return stray
  if (spec.health?.start !== undefined && image === undefined) return mistakeAt('health', '"health.start" is only for images')
  if (machine !== undefined && program !== undefined) return mistakeAt('machine', 'give "program" or "machine", not both')
  if (spec.count !== undefined && spec.shards !== undefined) return mistakeAt('shards', 'give "count" or "shards", not both')
  if (spec.peers !== undefined && (spec.shards ?? 1) > 1)
    return mistakeAt('peers', '"peers" is not for shards, which only a command hands over')
  if (spec.health?.method !== undefined && program === undefined) return mistakeAt('health', '"health.method" is only for classes')
  if (spec.health?.port !== undefined && !isMachine(spec)) return mistakeAt('health', '"health.port" is only for machines')
  const onlyFor = (key: string): string => {
    if (key === 'stopped') return 'durable programs and machines, since others would lose their state'
    if (['count', 'shards', 'env'].includes(key)) return 'programs'
    return isMachine(spec) && ['replicas', 'whenFewer'].includes(key) ? 'durable machines' : 'durable programs'
  }
  const unfit = [
    ...(durable ? [] : ['replicas', 'whenFewer', 'peers']),
    ...(durable || isMachine(spec) ? [] : ['stopped', 'upgradePause']),
    ...(isMachine(spec) ? ['count', 'shards', 'peers'] : []),
    ...((machine ?? diskImage) === undefined ? [] : ['env', 'upgradePause']),
  ]
  return Object.entries(spec)
    .filter(([key, value]) => unfit.includes(key) && value !== undefined)
    .flatMap(([key]) => mistakeAt(key, `"${key}" is only for ${onlyFor(key)}`))
}

/** Whether each certificate of a card is that of an authority of the cluster which the card names. */
function hasOwnAuthority({ authority, name }: PeerSpec): boolean {
  const pems = authority.split(/(?<=-----END CERTIFICATE-----)/).filter((pem) => pem.trim() !== '')
  try {
    const certificates = pems.map((pem) => new X509Certificate(pem))
    const isOwn = (one: X509Certificate): boolean =>
      one.ca && one.publicKey.asymmetricKeyType === 'ed25519' && one.verify(one.publicKey) && one.subjectAltName === `URI:dwcp://${name}`
    return certificates.length > 0 && certificates.every(isOwn)
  } catch {
    return false
  }
}
