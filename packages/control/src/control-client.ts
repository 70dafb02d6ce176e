import { checkArray, checkBoolean, checkFunction, checkObject, checkSignal, checkString, codeOf, messageOf } from '@dwcp/base'
import type { WorkloadImage } from '@dwcp/interface'
import type { RollbackReport, SpecHistory } from './operations/history.js'
import type { Explanation, SpecStatus } from './operations/read-status.js'
import type { AwaitedSpec } from './operations/wait-for-specs.js'
import type { ApplyReport, SpecChange } from './operations/write-specs.js'
import { checkSpecs, refusal } from './specs/check-specs.js'
import { imagesIn, withImages } from './specs/image-specs.js'
import { digestOf, digestOfImage, PROGRAM_BYTES_MAX, requireModule, sendParts } from './specs/modules.js'
import type { Spec } from './specs/spec.js'
import type { AuditRecord, AuditReport } from './store/audit-log.js'

/** A program or an image that the group may lack. */
interface Upload {
  /** The code of the refusal that names its digest then. */
  readonly code: string
  readonly send: () => Promise<void>
}

/** Calls an operation of a node, as `node.operations.call` does. */
export type CallOperation = (
  name: string,
  args: Readonly<Record<string, unknown>>,
  options: { readonly signal?: AbortSignal; readonly onEvent?: (event: object) => void },
) => Promise<unknown>

/** How to wait for the loop. */
export interface WaitOptions {
  /** Waits until the specs are fulfilled. It rejects with `ERR_CONTROL_FAILED` if the loop halts or gives up. @defaultValue false */
  readonly wait?: boolean | undefined
  /** Gets each change of a state while the call waits. */
  readonly onProgress?: ((status: Omit<SpecStatus, 'spec'>) => void) | undefined
  /** Ends the wait. The loop goes on. */
  readonly signal?: AbortSignal | undefined
}

/** The options of `apply`. */
export interface ApplyOptions extends WaitOptions {
  /** Only says what would happen. @defaultValue false */
  readonly dryRun?: boolean | undefined
  /** Lets the loop try again where it has halted or given up, although the spec is the same. @defaultValue false */
  readonly retry?: boolean | undefined
  /** Hears after each piece how far the upload of an image has come. */
  readonly onUpload?: ((sentBytes: number, lengthBytes: number) => void) | undefined
}

/** The specs, the node that leads the loop, and whether that is paused. */
export interface SpecList {
  readonly specs: readonly SpecStatus[]
  readonly leader?: string | undefined
  readonly isPaused: boolean
}

/** The options of `delete`. */
export interface DeleteOptions extends WaitOptions {
  /** @defaultValue 'workload' */
  readonly kind?: string
  /** The `basis` of a dry run of `spec.delete`. Nothing is deleted if what that has shown has changed. */
  readonly basis?: string | undefined
  /** Gets a sentence about what the deletion does not reach, such as the backups of a schedule. */
  readonly onStays?: ((what: string) => void) | undefined
  /** Gets the workloads whose state the deletion destroys, with their nodes. */
  readonly onDestroys?: ((what: string) => void) | undefined
}

/** The options of `rollback`. */
export interface RollbackOptions extends Omit<ApplyOptions, 'onUpload' | 'retry'> {
  /** @defaultValue 'workload' */
  readonly kind?: string | undefined
  /** The number of a revision. @defaultValue the newest that differs from the current one and has not halted */
  readonly to?: number | undefined
}

/** The typed face of the control plane's operations, over any way to call them. */
export class ControlClient {
  readonly #operations: CallOperation

  constructor(call: CallOperation) {
    checkFunction('call', call)
    this.#operations = call
  }

  /** Uploads the programs and images that the group lacks, and stores the specs. One mistake refuses them all. @throws `ERR_CONTROL_SPEC`, `ERR_CONTROL_NO_STORE` */
  async apply(given: readonly Spec[], options: ApplyOptions = {}): Promise<ApplyReport> {
    checkArray('specs', given)
    checkOptions(options)
    const { dryRun, retry, signal } = options
    const digests = new Map<unknown, string>()
    const uploads = new Map<string, Upload>()
    const checked = checkSpecs(given)
    for (const spec of checked) {
      const module = spec.kind === 'workload' ? spec.program : undefined
      if (typeof module !== 'object' || digests.has(module)) continue
      if (module.length > PROGRAM_BYTES_MAX)
        throw refusal([`the program of ${spec.name} is larger than ${PROGRAM_BYTES_MAX >> 20} MiB: it has ${module.length} bytes`])
      const digest = digestOf(requireModule(module, `the program of ${spec.name}`))
      digests.set(module, digest)
      if (!dryRun) uploads.set(digest, { code: 'ERR_CONTROL_SPEC', send: () => this.#sendProgram(module, spec.name, options) })
    }
    const specs: Spec[] = []
    for (const spec of checked) {
      if (spec.kind === 'workload' && imagesIn(spec).length > 0) {
        const name = async (image: string | WorkloadImage): Promise<string> => {
          if (typeof image === 'string') return image
          const digest = await digestOfImage(image)
          uploads.set(digest, { code: 'ERR_CORE_NO_IMAGE', send: () => this.#sendImage(image, spec.diskImage !== undefined, options) })
          return `sha256:${digest}`
        }
        specs.push(await withImages(spec, name))
      } else specs.push(spec.kind === 'workload' ? { ...spec, program: digests.get(spec.program) ?? spec.program } : spec)
    }
    const report = await withUploads(uploads, () => this.#call<ApplyReport>('spec.apply', { specs, dryRun, retry }, { signal }))
    if (options.wait && !dryRun) await this.wait(report.changes, options)
    return report
  }

  /** Says how specs differ from the stored ones. It refuses what `apply` would, and stores nothing. @throws `ERR_CONTROL_SPEC` */
  async diff(specs: readonly Spec[]): Promise<readonly SpecChange[]> {
    return (await this.apply(specs, { dryRun: true })).changes
  }

  /** The kept revisions of a spec. `kind` is `workload` by default. @throws `ERR_CONTROL_UNKNOWN` */
  async history(name: string, options: { readonly kind?: string | undefined } = {}): Promise<SpecHistory> {
    checkString('name', name)
    checkObject('options', options)
    return this.#call('spec.history', { kind: options.kind, name })
  }

  /** Applies a former revision again. Workloads keep their state. @throws `ERR_CONTROL_UNKNOWN`, `ERR_CONTROL_SPEC`, `ERR_CONTROL_REPLACED` */
  async rollback(name: string, options: RollbackOptions = {}): Promise<RollbackReport> {
    checkString('name', name)
    checkOptions(options)
    const { dryRun, kind, signal, to } = options
    const report = await this.#call<RollbackReport>('spec.rollback', { kind, name, to, dryRun }, { signal })
    if (options.wait && !dryRun) await this.wait(report.changes, options)
    return report
  }

  /** Deletes a spec. The loop then ends its workloads, and deletes their state. @throws `ERR_CONTROL_UNKNOWN` */
  async delete(name: string, options: DeleteOptions = {}): Promise<void> {
    checkString('name', name)
    checkOptions(options)
    if ('dryRun' in options && options.dryRun) throw new TypeError('delete has no option dryRun: call the operation spec.delete with it')
    const { basis, kind = 'workload', signal } = options
    const { destroys, stays } = await this.#call<{ readonly stays?: string; readonly destroys?: string }>(
      'spec.delete',
      { kind, name, ...(basis !== undefined && { basis }) },
      { signal },
    )
    if (destroys !== undefined) options.onDestroys?.(destroys)
    if (stays !== undefined) options.onStays?.(stays)
    if (options.wait) await this.wait([{ kind, name, isDeleted: true }], options)
  }

  /** Waits until these specs are fulfilled or gone. The `changes` of `apply` name exactly what it stored. @throws `ERR_CONTROL_FAILED`, `ERR_CONTROL_REPLACED` */
  async wait(specs: readonly AwaitedSpec[], options: Omit<WaitOptions, 'wait'> = {}): Promise<void> {
    checkArray('specs', specs)
    checkOptions(options)
    await this.#call('spec.wait', { specs: specs.map(({ digest, isDeleted, kind, name }) => ({ kind, name, digest, isDeleted })) }, options)
  }

  /** Lists the specs, or those of a kind or a name. */
  get(filter: { readonly kind?: string | undefined; readonly name?: string | undefined } = {}): Promise<SpecList> {
    return this.#call('spec.list', filter)
  }

  /** Explains a workload, a spec or a node. @throws `ERR_CONTROL_UNKNOWN` */
  explain(name: string): Promise<Explanation> {
    return this.#call('explain', { name })
  }

  /** The newest records of the audit log, oldest first. `limit` is 50 by default. */
  async records(
    filter: { readonly subject?: string | undefined; readonly limit?: number | undefined } = {},
  ): Promise<readonly AuditRecord[]> {
    return (await this.#call<{ readonly records: readonly AuditRecord[] }>('audit.list', filter)).records
  }

  /** Checks the chain of the audit log. With the `head` of an earlier report, it also finds a log that was cut or written anew. */
  verify(head?: string): Promise<AuditReport> {
    return this.#call('audit.verify', { head })
  }

  /** Stops the loop of the whole group, or lets it go on. Orders that are under way are finished. */
  async setPaused(isPaused: boolean): Promise<void> {
    await this.#call('control.pause', { isPaused })
  }

  async #sendProgram(module: Uint8Array, name: string, { signal }: ApplyOptions): Promise<void> {
    await sendParts(module, async ({ bytes, ...part }) => {
      const args = { ...part, bytes: Buffer.from(bytes).toString('base64') }
      const put = (named?: object): Promise<{ readonly isStored: boolean }> => this.#call('program.put', { ...args, ...named }, { signal })
      // Only a deployer of several tenants must name the spec, and an older node would warn of that argument.
      const { isStored } = await put().catch((error: unknown) =>
        codeOf(error) === 'ERR_GATEWAY_FORBIDDEN' ? put({ name }) : Promise.reject(error),
      )
      return isStored
    })
  }

  async #sendImage(image: WorkloadImage, isDisk: boolean, { onUpload, signal }: ApplyOptions): Promise<void> {
    const call = async (args: Record<string, unknown>): Promise<unknown> => {
      const answer = await this.#call<{ readonly receivedBytes: number }>('image.upload', args, { signal })
      onUpload?.(answer.receivedBytes, image.lengthBytes)
      return answer
    }
    await (await import('@dwcp/core/internal/machines')).uploadImage(image, call, { isDisk })
  }

  #call<Result>(name: string, args: object, options?: WaitOptions): Promise<Result>
  async #call(name: string, args: object, { onProgress, signal }: WaitOptions = {}): Promise<unknown> {
    checkObject('filter', args)
    return this.#operations(name, { ...args }, { ...(signal && { signal }), onEvent: (event) => isStatus(event) && onProgress?.(event) })
  }
}

/** Uploads only what a refusal of `apply` names, since the group has most programs and images already. */
async function withUploads(uploads: Map<string, Upload>, apply: () => Promise<ApplyReport>): Promise<ApplyReport> {
  // Bounded by the uploads, since each turn takes at least one out.
  for (;;) {
    try {
      return await apply()
    } catch (error) {
      const lacking = [...uploads].filter(([digest, { code }]) => codeOf(error) === code && messageOf(error).includes(digest))
      if (lacking.length === 0) throw error
      for (const [digest, { send }] of lacking) {
        uploads.delete(digest)
        await send()
      }
    }
  }
}

const isStatus = (event: object): event is SpecStatus => 'state' in event

function checkOptions(options: ApplyOptions): void {
  checkObject('options', options)
  checkSignal(options.signal)
  if (options.onProgress !== undefined) checkFunction('onProgress', options.onProgress)
  for (const flag of ['wait', 'dryRun', 'retry'] as const) checkBoolean(flag, options[flag] ?? false)
}
