// The loop of `dwcp dev`: it builds the class, gives it to the node, and waits for the next save.
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { errorRecord, withoutUndefined } from '@dwcp/base'
import type { DwcpNode } from '@dwcp/core'
import { isDwcpError, type UpgradeReport } from '@dwcp/interface'
import { buildProgram } from '@dwcp/program'
import type { LogLevel, NodeLog } from '../../terminal/node-log.js'
import { type EnvFlags, readEnv } from '../settings/env-flags.js'
import { upgradeLines } from '../workloads/upgrade-text.js'
import { WatchedFiles } from './watched-files.js'

type Settings = Readonly<Record<string, string>>

interface DevelopOptions extends EnvFlags {
  readonly file: string
  readonly id: string
  readonly shards?: number
  /** Whether the state of former runs is deleted. */
  readonly isFresh?: boolean
  readonly log: NodeLog
  readonly signal: AbortSignal
}

const DEFAULT_ENV_FILE = '.env'
/** A build may have failed for want of a file or a package, which nobody can watch. So it is repeated, after this time at the least. */
const RETRY_MS = 1000
/** The pause after a failed build is this many times as long as the build, so that a slow one does not keep a core busy. */
const RETRY_FACTOR = 10

/** Resolves when the workload exists, or `signal` aborts. It then upgrades the workload at each save, until the result is disposed of. */
export async function develop(node: DwcpNode, options: DevelopOptions): Promise<AsyncDisposable> {
  const disposal = new AbortController()
  const loop = new DevLoop(node, { ...options, signal: AbortSignal.any([options.signal, disposal.signal]) })
  if (options.isFresh && loop.exists) await node.end(options.id, 'deleted by --fresh')
  await loop.runWhile(() => !loop.exists || !loop.hasBuilt)
  const running = loop.runWhile(() => true)
  return {
    [Symbol.asyncDispose]() {
      disposal.abort()
      return running
    },
  }
}

class DevLoop {
  readonly #node: DwcpNode
  readonly #options: DevelopOptions
  #files: WatchedFiles | undefined
  #retryMs = Infinity
  /** The message of the last attempt, if that has failed. */
  #failure: string | undefined
  #warnings: readonly string[] = []
  /** The settings that the workload has got last. */
  #env: Settings | undefined
  #lines = 0

  constructor(node: DwcpNode, options: DevelopOptions) {
    this.#node = node
    this.#options = options
  }

  get hasBuilt(): boolean {
    return this.#files !== undefined
  }

  get exists(): boolean {
    return [...this.#node.workloads(), ...this.#node.fleet.workloads()].some(({ id, durable }) => id === this.#options.id && durable)
  }

  async runWhile(isWanted: () => boolean): Promise<void> {
    const { signal } = this.#options
    while (!signal.aborted && isWanted()) {
      const isSaved = (await this.#files?.changed(signal, this.#retryMs)) ?? true
      if (!signal.aborted) await this.#attempt(isSaved)
    }
  }

  async #attempt(isSaved: boolean): Promise<void> {
    const { file, signal } = this.#options
    const files = new WatchedFiles()
    const startMs = performance.now()
    const warnings: string[] = []
    let module: Uint8Array | undefined
    this.#files = files
    this.#retryMs = Infinity
    files.add(resolve(file))
    try {
      const env = await this.#readEnv(files)
      module = await buildProgram(file, { signal, onFile: (path) => files.add(path), onWarning: (text) => warnings.push(text) })
      // A file that was half written could lack a field, and the upgrade would drop its data.
      if (files.hasChanged()) return
      for (const text of warnings) if (!this.#warnings.includes(text)) this.#tell('warn', text.split('\n'), { event: 'log', message: text })
      this.#warnings = warnings
      await this.#deploy(module, env, startMs)
      this.#failure = undefined
    } catch (error) {
      if (module === undefined) this.#retryMs = Math.max(RETRY_MS, RETRY_FACTOR * (performance.now() - startMs))
      if (!signal.aborted && !files.hasChanged()) this.#report(error, { isSaved, isBuilt: module !== undefined })
    }
  }

  async #readEnv(files: WatchedFiles): Promise<Settings> {
    const { env = [], envFile } = this.#options
    for (const path of envFile ?? [DEFAULT_ENV_FILE]) files.add(resolve(path))
    return (await readEnv({ env, envFile: envFile ?? [DEFAULT_ENV_FILE].filter(existsSync) })) ?? {}
  }

  async #deploy(module: Uint8Array, env: Settings, startMs: number): Promise<void> {
    const { file, id, signal } = this.#options
    const { outcome, upgrade } = await this.#runOrUpgrade(module, env)
    const isOtherEnv = outcome !== 'started' && !isDeepStrictEqual(env, this.#env)
    if (isOtherEnv) await this.#node.env.set(id, env, { replace: true, signal })
    const text = {
      started: `has started from ${file}; save to upgrade it`,
      unchanged: isOtherEnv && this.#env ? 'has the new settings' : `is up to date with ${file}; save to upgrade it`,
      upgraded: 'runs the new code, with its state',
    }[outcome]
    this.#env = env
    // What was kept is the same at nearly every save, and would hide what was dropped.
    const changes = upgradeLines(upgrade && { ...upgrade, kept: [], transient: [], keptSchedules: [] }).slice(1)
    const tookMs = Math.round(performance.now() - startMs)
    this.#tell('info', [`${id} ${text} (${tookMs} ms)`, ...changes], { event: 'dev', outcome, workload: id, tookMs, upgrade })
  }

  async #runOrUpgrade(
    module: Uint8Array,
    env: Settings,
  ): Promise<{ outcome: 'started' | 'unchanged' | 'upgraded'; upgrade?: UpgradeReport | undefined }> {
    const { id, shards, signal } = this.#options
    try {
      const { isNew } = await this.#node.run(module, {
        id,
        durable: true,
        signal,
        ...withoutUndefined({ shards }),
        ...(!this.exists && { env }),
      })
      if (isNew) await this.#requireMade()
      return { outcome: isNew ? 'started' : 'unchanged' }
    } catch (error) {
      if (!isDwcpError(error, 'ERR_CORE_OTHER_PROGRAM') || 'shards' in error.details) throw error
      return { outcome: 'upgraded', upgrade: (await this.#node.fleet.upgrade(id, module, { env, signal })).upgrade }
    }
  }

  /** Ends a new workload whose constructor has thrown. It has no state yet, and no upgrade could mend it. */
  async #requireMade(): Promise<void> {
    const { id } = this.#options
    try {
      await this.#node.program<{ 'dwcp dev'(): void }>(id)['dwcp dev']()
    } catch (error) {
      if (!isDwcpError(error, 'ERR_WORKLOAD_TRAPPED')) return
      await this.#node.end(id, 'its constructor has failed')
      throw error
    }
  }

  #report(error: unknown, { isSaved, isBuilt }: { readonly isSaved: boolean; readonly isBuilt: boolean }): void {
    const record = errorRecord(error)
    if (!isSaved && record.message === this.#failure) return
    this.#failure = record.message
    const { id } = this.#options
    const outcome = this.exists ? `${id} runs on with its former code` : `${id} starts when that is fixed`
    const remedy = isBuilt && this.exists ? '; to begin with an empty state instead, start again with --fresh' : ''
    this.#tell('error', [...record.message.trimEnd().split('\n'), `  ${outcome}${remedy}`], {
      event: 'dev',
      outcome: 'failed',
      workload: id,
      error: record,
    })
  }

  #tell(level: LogLevel, [text = '', ...details]: readonly string[], record: object): void {
    this.#options.log.tell(`dev ${this.#lines++}`, level, text, record, details)
  }
}
