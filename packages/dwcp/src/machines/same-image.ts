import { randomUUID } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { isRecord } from '@dwcp/base'
import { isDwcpError, type Principal } from '@dwcp/interface'
import * as v from 'valibot'
import { parseSpec, type Runnable } from '../kinds/run-spec.js'
import { otherOptions } from '../scheduling/kept-options.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import type { InlineParts } from './inline-machines.js'

const COMPARED = ['ports', 'allow', 'command', 'memory', 'cpus', 'cpu', 'disk', 'volumes', 'restart', 'label']
const Compared = v.object({ unlike: v.array(v.string()) })

/** Refuses the start of a container image that has found its machine running with another image, or with other options. */
export class SameImage {
  readonly #parts: Pick<InlineParts, 'call' | 'rules'>
  readonly #directory: string
  /** Settles when what a crash has left of an archive is removed. */
  #cleared: Promise<void> | undefined

  constructor(dataDirectory: string, parts: Pick<InlineParts, 'call' | 'rules'>) {
    this.#parts = parts
    this.#directory = join(dataDirectory, 'compared-images')
  }

  /** @throws `ERR_CORE_OTHER_OPTIONS` */
  async require(
    found: StartedWorkload,
    what: Runnable,
    options: RunOptions & { readonly onBehalfOf?: Principal },
  ): Promise<StartedWorkload> {
    const { call, rules } = this.#parts
    const { id } = found
    const { image } = parseSpec(what)
    if (!isRecord(what) || what['isImage'] !== true || image === undefined || rules.declaredOf(id) !== undefined) return found
    const { idOfImage } = await import('@dwcp/machines/internal')
    await (this.#cleared ??= rm(this.#directory, { recursive: true, force: true }))
    const given = Object.fromEntries(COMPARED.flatMap((name) => (what[name] === undefined ? [] : [[name, what[name]]])))
    const inline = { ...given, image: await idOfImage(image, join(this.#directory, randomUUID())) }
    // A start script must work while the machine moves or fails over, and while its owner has 3.4.0.
    const answer = await call('change-machine', { workload: id, inline }, { principal: options.onBehalfOf, signal: options.signal }).catch(
      (error: unknown) => (isDwcpError(error) && (error.retryable || CANNOT_TELL.includes(error.code)) ? undefined : Promise.reject(error)),
    )
    if (!v.is(Compared, answer))
      return {
        ...found,
        ignored: `${id} keeps the image and the options that it has, and its node cannot say now whether those are the same`,
      }
    if (answer.unlike.length === 0) return found
    const upgrade = answer.unlike.includes('image') ? `run "dwcp upgrade ${id} --image PATH", or ` : ''
    throw otherOptions(id, `with another ${answer.unlike.join(', ')}`, `${upgrade}stop it first`)
  }
}

const CANNOT_TELL = ['ERR_CORE_UNSUPPORTED', 'ERR_CORE_NO_ANSWER', 'ERR_CORE_UNKNOWN_WORKLOAD', 'ERR_MIGRATION_IN_PROGRESS']
