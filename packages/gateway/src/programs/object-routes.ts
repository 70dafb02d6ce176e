import type { IncomingMessage } from 'node:http'
import type { ProgramCalls, ProgramRequest, ProgramResponse, WorkloadRequestOptions } from '@dwcp/core'
import { isDwcpError, type Logger, MAX_OBJECT_NAME_LENGTH } from '@dwcp/interface/internal'
import { gatewayError } from '../errors.js'
import { startOf } from './feeds.js'

/** What a URL names. The main object has the empty name. */
export interface ObjectRoute {
  readonly object: string
  readonly feed: string | undefined
  /** The position of the first event that a reader of that feed wants, if it has named one. */
  readonly from: number | undefined
}

const ROUTE = /^\/objects\/([^/]+)(.*)$/
/** The status with which a class lets a reader go on to a feed. No `Response` can have it. */
const CONTINUE = 100

/** The routes of a class whose objects have URLs. Each request passes the class's own check first. */
export class ObjectRoutes {
  readonly #programs: ProgramCalls
  readonly #options
  #hasWarned = false
  #hasToldOfMain = false

  constructor(
    programs: ProgramCalls,
    options: {
      readonly workload: string
      readonly check: string
      readonly publicMain: boolean
      readonly feedsByPath: ReadonlyMap<string, string>
      readonly logger: Logger
    },
  ) {
    this.#programs = programs
    this.#options = options
  }

  /** Gives nothing for a URL of the main object, if that is public. @throws `ERR_GATEWAY_REQUEST` */
  find(request: IncomingMessage, feedOfMain: string | undefined): ObjectRoute | undefined {
    // The class sees the URL without its dot segments, and must find the same name in it.
    const [, name, rest = ''] = ROUTE.exec(new URL(`http://host${request.url}`).pathname) ?? []
    if (name === undefined && this.#options.publicMain) return undefined
    const feed = name === undefined ? feedOfMain : request.method === 'GET' ? this.#options.feedsByPath.get(rest) : undefined
    const start = feed === undefined ? undefined : startOf(request)
    return { object: decodeName(name ?? ''), feed, from: typeof start === 'number' ? start : undefined }
  }

  /** Gives the response of the check or of `fetch`, or nothing if the visitor may read the feed. */
  async visit(
    { object, ...wanted }: ObjectRoute,
    request: ProgramRequest,
    options: WorkloadRequestOptions,
  ): Promise<ProgramResponse | undefined> {
    const { workload, check, logger } = this.#options
    try {
      const response = await this.#programs.fetch({ workload, object }, { ...request, visit: { check, ...wanted } }, options)
      if (object === '' && (response.status === 401 || response.status === 403) && !this.#hasToldOfMain) {
        this.#hasToldOfMain = true
        const remedy = `if everybody may reach that object without ${check}, give --public-main, or "publicMain" to serveProgram`
        logger.warn({ workload, check }, `the main object of ${workload} has refused a visitor: ${remedy}`)
      }
      return response.status === CONTINUE ? undefined : response
    } catch (error) {
      const lacksCheck = isDwcpError(error, 'ERR_PROGRAM_NO_MEMBER') && error.details['what'] === 'method'
      const isOlder = isDwcpError(error, 'ERR_PROGRAM_BAD_REQUEST') && error.details['isFull'] !== true
      if (!this.#hasWarned && (lacksCheck || isOlder)) {
        this.#hasWarned = true
        const why = lacksCheck ? error.message : 'it was built by an older DWCP, so upgrade it to a new build of its class'
        logger.warn({ workload, check }, `no visitor can reach an object of ${workload}: ${why}`)
      }
      throw error
    }
  }
}

export function decodeName(part: string): string {
  let name: string
  try {
    name = decodeURIComponent(part)
  } catch {
    throw gatewayError('ERR_GATEWAY_REQUEST', 'the name of the object has a % that begins no character of UTF-8')
  }
  if (name.length <= MAX_OBJECT_NAME_LENGTH) return name
  throw gatewayError('ERR_GATEWAY_REQUEST', `the name of an object has at most ${MAX_OBJECT_NAME_LENGTH} characters`)
}
