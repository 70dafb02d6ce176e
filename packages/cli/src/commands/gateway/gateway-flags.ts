import { withoutUndefined } from '@dwcp/base'
import type { ApiOptions, GatewayCertificate, ProgramGatewayOptions } from '@dwcp/gateway'
import type { Address } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { usageError } from '../../errors.js'
import { readText } from '../../files/text-files.js'
import { parseAddress } from '../../terminal/flag-values.js'
import { parseBytes, wholeNumber } from '../../terminal/units.js'

export interface GatewayFlags {
  readonly http?: Address
  readonly serve?: string
  readonly feed?: readonly string[]
  readonly objects?: string
  readonly publicMain?: boolean
  readonly socket?: string
  readonly socketOrigin?: readonly string[]
  readonly socketRate?: number
  readonly socketSize?: number
  readonly socketBuffer?: number
  readonly maxSockets?: number
  readonly api?: Address
  readonly apiRate?: number
  readonly metricsWorkloads?: number
  readonly publicMetrics?: boolean
  readonly oidcIssuer?: string
  readonly oidcAudience?: string
  readonly oidcRolesClaim?: string
  readonly httpsCert?: string
  readonly httpsKey?: string
  readonly httpHost?: readonly string[]
}

/** The ports that a node serves over HTTP. */
export interface Gateways {
  readonly http?: ProgramGatewayOptions & { readonly workload: string }
  readonly api?: ApiOptions
  /** How many workloads `/metrics` lists. */
  readonly metricsWorkloads?: number
}

/** Each flag means something only beside one of these. */
const NEEDS: Readonly<Partial<Record<keyof GatewayFlags, readonly (keyof GatewayFlags)[]>>> = {
  serve: ['http'],
  feed: ['http'],
  objects: ['http'],
  publicMain: ['objects'],
  socket: ['http'],
  socketOrigin: ['socket'],
  socketRate: ['socket'],
  socketSize: ['socket'],
  socketBuffer: ['socket'],
  maxSockets: ['socket'],
  apiRate: ['api'],
  metricsWorkloads: ['api'],
  publicMetrics: ['api'],
  oidcIssuer: ['api'],
  oidcAudience: ['oidcIssuer'],
  oidcRolesClaim: ['oidcIssuer'],
  httpsKey: ['httpsCert'],
  httpsCert: ['http', 'api'],
  httpHost: ['http', 'api'],
}

export function addGatewayFlags(command: Command): Command {
  const names = (text: string): readonly string[] => text.split(',')
  return command
    .parsed('--http <[host:]port>', 'serve the fetch method of a class here; a port alone is on 127.0.0.1', parsePort)
    .option('--serve <workload>', 'the workload that --http serves, wherever it runs (default: the one of dwcp run)')
    .repeated('--feed <name>', 'let --http serve this feed as server-sent events at /feeds/<name>; can be repeated', names)
    .option('--objects <method>', 'let --http serve named objects at /objects/<name>, to the visitors that this method lets in')
    .option('--public-main', 'with --objects: let every visitor reach the main object, without that method')
    .option('--socket <method>', 'let --http serve WebSockets at /sockets/<name>; this method returns the session of each client')
    .repeated('--socket-origin <origin>', 'another site whose pages may open sockets, or *; can be repeated', names)
    .parsed('--socket-rate <count>', 'how many messages a second are read from each socket (default: 1000)', wholeNumber(1, 999_999_999))
    .parsed('--socket-size <size>', 'the largest message of a client, up to 160KiB (default: 128KiB)', parseBytes)
    .parsed('--socket-buffer <size>', 'how much may wait for a slow reader of a socket (default: 1MiB)', parseBytes)
    .parsed('--max-sockets <count>', 'how many sockets --http holds (default: 20000)', wholeNumber(1, 9_999_999))
    .parsed('--api <[host:]port>', 'serve the HTTP API, /metrics, /healthz and /readyz here', parsePort)
    .parsed('--api-rate <count>', 'how many requests a second each token may send to --api (default: 10000)', wholeNumber(1, 999_999_999))
    .parsed('--metrics-workloads <count>', 'how many workloads /metrics lists, the busiest first (default: 100)', wholeNumber(0, 100_000))
    .option('--public-metrics', 'let every user of this host read /metrics without a token, if --api is on loopback')
    .option('--oidc-issuer <url>', 'let --api accept the tokens of this OpenID Connect provider')
    .option('--oidc-audience <name>', 'the audience that those tokens must have')
    .option('--oidc-roles-claim <claim>', 'the claim of those tokens with roles such as dwcp:deployer (default: roles)')
    .option('--https-cert <file>', 'the certificate (PEM) of --http and --api, read again when it changes; --api needs one beyond loopback')
    .option('--https-key <file>', 'the private key (PEM) of that certificate')
    .repeated('--http-host <name>', 'a name under which a proxy passes requests on to --http or --api on loopback; can be repeated', names)
}

/** @param ownWorkload - The workload that the command starts. @throws `ERR_CLI_USAGE` */
export async function readGateways(flags: GatewayFlags, ownWorkload: string | undefined): Promise<Gateways> {
  const flagOf = (name: string): string => `--${name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`
  for (const [name, needed] of Object.entries(NEEDS))
    if (name in flags && !needed.some((other) => other in flags))
      throw usageError(`${flagOf(name)} needs ${needed.map(flagOf).join(' or ')}`)
  const { http, serve: workload = ownWorkload, api, httpsCert, httpsKey, oidcIssuer: issuer, oidcAudience: audience } = flags
  if (http && workload === undefined) throw usageError('--http needs --serve with the name of a workload')
  if (httpsCert !== undefined && httpsKey === undefined) throw usageError('--https-cert needs --https-key')
  if (issuer !== undefined && audience === undefined) throw usageError('--oidc-issuer needs --oidc-audience')
  const tls = httpsCert && httpsKey ? await followCertificate(httpsCert, httpsKey) : undefined
  const oidc =
    issuer === undefined ? undefined : { issuer, audience: audience ?? '', ...withoutUndefined({ rolesClaim: flags.oidcRolesClaim }) }
  const { socket: method, socketOrigin: origins, socketRate: messagesPerSecond, maxSockets } = flags
  const sizes = { maxMessageBytes: flags.socketSize, maxBufferedBytes: flags.socketBuffer }
  const sockets = method === undefined ? undefined : { method, ...withoutUndefined({ origins, messagesPerSecond, maxSockets, ...sizes }) }
  const both = { tls, hosts: flags.httpHost }
  return withoutUndefined({
    http: http && {
      listen: http,
      workload: workload ?? '',
      ...withoutUndefined({ ...both, feeds: flags.feed, objects: flags.objects, publicMain: flags.publicMain, sockets }),
    },
    metricsWorkloads: flags.metricsWorkloads,
    api: api && {
      listen: api,
      ...withoutUndefined({ ...both, oidc, requestsPerSecond: flags.apiRate, publicMetrics: flags.publicMetrics }),
    },
  })
}

async function followCertificate(certPath: string, keyPath: string): Promise<GatewayCertificate> {
  const { followCredentials } = await import('../../files/credential-files.js')
  const read = async (): Promise<GatewayCertificate> => ({
    cert: await readText(certPath, '--https-cert'),
    key: await readText(keyPath, '--https-key'),
  })
  const files = await followCredentials([certPath, keyPath], read)
  return { ...files.credentials(), rotations: () => files.rotations() }
}

const parsePort = (text: string, flag: string): Address => parseAddress(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text, flag)
