// What a node does for its programs beside running them: it gives them their env, and keeps their logs.
import { join } from 'node:path'
import { types } from 'node:util'
import {
  checkBoolean,
  checkFields,
  checkFunction,
  checkObject,
  checkSignal,
  checkString,
  guarded,
  integerIn,
  isRecord,
  numberIn,
  oneOf,
  refuseUnknown,
} from '@dwcp/base'
import { type Clock, type Logger, silentLogger } from '@dwcp/interface'
import { decodeLogLine } from '@dwcp/program/internal/wire'
import { membersOf } from '../certificates/group-members.js'
import { HeldImages } from '../kinds/held-images.js'
import type { Runnable } from '../kinds/run-spec.js'
import { LogBook } from '../logs/log-book.js'
import { LOG_LEVELS, type LogParts, MAX_LINES, readLogs } from '../logs/read-logs.js'
import type { MachineHooks } from '../machines/driver.js'
import { ExecSessions } from '../machines/exec-sessions.js'
import { logFollower } from '../machines/image-logs.js'
import { KeptImages } from '../machines/kept-images.js'
import type { Own } from '../owned.js'
import { FieldWarnings } from '../programs/calls/field-warnings.js'
import { type ProgramHooks, programLogger } from '../programs/hooks.js'
import { ClassEnv } from '../programs/settings/class-env.js'
import type { EnvReport } from '../programs/settings/env-types.js'
import { checkEnv, withSettings } from '../programs/settings/module-settings.js'
import { Secrets } from '../programs/settings/secrets.js'
import type { RunOptions, StartedWorkload } from '../scheduling/run-options.js'
import { traitsOf } from '../workloads/owned-programs.js'
import type { FleetParts } from './node-fleet.js'
import type { DwcpNode, NodeOptions } from './node-options.js'
import type { NodeOperations } from './operation-types.js'
import type { NodeContext, Runtime } from './runtime.js'

/** One for each disk of a machine. */
const MAX_UPLOADS = 16
/** Modules are small, and an application may start many at once. */
const MAX_MODULES = 256

export interface ProgramParts {
  readonly env: ClassEnv
  readonly secrets: Secrets
  readonly logs: LogParts
  readonly uploads: HeldImages
  /** The modules that were uploaded in pieces. */
  readonly modules: HeldImages
  readonly images: KeptImages
  readonly execs: ExecSessions
}

/** The drivers need their `hooks` before the runtime and the fleet exist, with which `open` makes the rest. */
export function prepareProgramParts(
  options: NodeOptions,
  { clock, logger, own }: { readonly clock: Clock; readonly logger: Logger; readonly own: Own },
): {
  readonly hooks: ProgramHooks & MachineHooks
  readonly open: (context: NodeContext, runtime: Runtime, fleet: FleetParts) => ProgramParts
} {
  const { id: self, dataDirectory } = options
  const book = own(new LogBook({ self, directory: join(dataDirectory, 'logs'), clock, logger }))
  let env: ClassEnv | undefined
  let hasOlderPeers = (): boolean => false
  let programOf = (_workload: string): string | undefined => undefined
  const fields = new FieldWarnings((workload) => programOf(workload))
  return {
    hooks: {
      onLog(workload, line) {
        const novelty = line.isFailure ? 'other' : fields.take(workload, decodeLogLine(line.text))
        if (novelty === 'repeated') return
        const text = book.take(workload, line)
        if (!line.isFailure) (programLogger(options) ?? logger)[novelty === 'new' ? 'warn' : 'info']({ workload }, text)
      },
      warningsOf: (workload) => fields.of(workload),
      firstPartOf: async (workload, module) => env?.firstPartOf(workload, module),
      firstRequestOf: async (workload, module) => env?.firstRequestOf(workload, module),
      hasSecrets: async (workload) => env?.hasSecrets(workload),
      hasOlderPeers: () => hasOlderPeers(),
      sleepNoteOf: (workload) => env?.sleepNoteOf(workload),
      secretsOf: async (workload, known) => (await env?.secretsFor(workload, known)) ?? {},
    },
    open({ changes, closing, counter, group, kinds, network, rules, warnings }, { ownership, table }, { calls, view }) {
      const secrets = new Secrets({ self, dataDirectory, group, calls, view, rules })
      const complain = (workload: string, text: string): void => void book.take(workload, { text, timeMs: clock.nowMs(), isFailure: true })
      const onDeclared = (workload: string): void => counter.meters.beginRelease(table.find(workload))
      const opened = new ClassEnv({ secrets, store: group?.kv, table, rules, complain, onDeclared, closing, clock })
      own(warnings.add(() => [...opened.problems.values()]))
      env = opened
      programOf = (workload) => traitsOf(table.find(workload) ?? {}).source
      changes.follow((change) => change.kind === 'workload' && fields.review(change.workload))
      // A member may keep a copy, and any live node may get a workload with its log.
      hasOlderPeers = () =>
        [...view.alive(), ...(group ? membersOf(group.group) : [])].some(
          (node) => node !== self && view.knows(node) && !view.supports(node, 'clock-steps'),
        )
      own(table.programs.attend((program) => opened.attend(program)))
      changes.follow((change) => change.kind === 'workload' && opened.review(change.workload))
      const follow = logFollower(
        (workload, text) => logger.info({ workload }, book.take(workload, { text, timeMs: clock.nowMs(), isFailure: false })),
        { closing, logger },
      )
      changes.follow((change) => change.kind === 'workload' && follow(table.find(change.workload)))
      for (const workload of table.names()) follow(table.find(workload))
      const uploads = own(new HeldImages(join(dataDirectory, 'uploads'), clock, MAX_UPLOADS))
      const modules = own(new HeldImages(join(dataDirectory, 'uploaded-modules'), clock, MAX_MODULES))
      const directory = join(dataDirectory, 'kept-images')
      const images = own(new KeptImages({ directory, uploads, modules, transport: network.transport, calls, kinds, clock }))
      const isOutsideGroup = (node: string): boolean => node !== self && group !== undefined && !membersOf(group.group).includes(node)
      return {
        env: opened,
        secrets,
        uploads,
        modules,
        images,
        execs: own(new ExecSessions(self, clock)),
        logs: { self, book, calls, view, ownership, isOutsideGroup, workloadsOf: rules.workloadsOf, closing, clock },
      }
    },
  }
}

/** The typed face of the operations on `env` and logs. */
export function envAndLogs(operations: NodeOperations, { env, logs, secrets: stored }: ProgramParts): Pick<DwcpNode, 'env' | 'logs'> {
  /** The dispatcher's handlers give this type. */
  function command(name: string, workload: string, options: { readonly signal?: AbortSignal }, args?: object): Promise<EnvReport>
  async function command(name: string, workload: string, options: { readonly signal?: AbortSignal }, args?: object): Promise<unknown> {
    checkString('workload', workload)
    checkObject('options', options)
    logs.closing.throwIfAborted()
    const { signal, ...others } = options
    return operations.call(name, { ...others, ...args, workload }, { signal })
  }
  return {
    env: {
      async set(workload, settings, options = {}) {
        checkEnv('settings', settings, true)
        return command('env.set', workload, options, { settings })
      },
      async setSecrets(workload, values, options = {}) {
        checkEnv('secrets', values, true)
        const names = Object.keys(values).filter((name) => values[name] === null)
        const secrets = Object.entries(values).filter(([, value]) => value !== null)
        const deleted = names.length > 0 ? await command('secret.delete', workload, options, { names }) : undefined
        return deleted && secrets.length === 0
          ? deleted
          : command('secret.set', workload, options, { secrets: Object.fromEntries(secrets) })
      },
      list: (workload, options = {}) => command('env.list', workload, options),
      async hasSecret(workload, name, value, signal) {
        const sealed = (await stored.shelf.read(workload, signal))[name]
        // One that cannot be opened has to be set again.
        return sealed !== undefined && (await stored.open(workload, name, sealed, signal).catch(() => undefined))?.value === value
      },
      hasDeclared: (workload, settings) => env.hasDeclared(workload, settings),
    },
    async *logs(workload, options = {}) {
      checkString('workload', workload)
      const numbers = { sinceMs: numberIn({ min: 0 }), limit: integerIn({ min: 0, max: MAX_LINES }) }
      checkFields(
        'options',
        options,
        {},
        { follow: checkBoolean, object: checkString, level: oneOf(LOG_LEVELS), onWarning: checkFunction, ...numbers },
      )
      checkSignal(options.signal)
      refuseUnknown('logs', options, ['follow object level sinceMs limit onWarning signal'])
      const onWarning = guarded(silentLogger, 'onWarning', options.onWarning)
      for await (const { lines } of readLogs(logs, workload, { ...options, onWarning })) yield* lines
    },
  }
}

/** Starts a class or an image with the settings of `options`, or merges them into a durable one that exists. */
export async function runWithEnv(
  what: Runnable,
  { env, ...options }: RunOptions,
  node: Pick<DwcpNode, 'env'> & { readonly run: (what: Runnable, options: RunOptions) => Promise<StartedWorkload> },
): Promise<StartedWorkload> {
  checkEnv('settings', env ?? {})
  if (!env || Object.keys(env).length === 0) return node.run(what, options)
  const module = types.isAnyArrayBuffer(what) ? new Uint8Array(what) : types.isUint8Array(what) ? what : undefined
  const given =
    isRecord(what) && 'kind' in what && what['isImage'] === true
      ? { ...what, env }
      : withSettings(options.id ?? 'the workload', module, env)
  const started = await node.run(given, options)
  // A start script must work while the owner is down or the program has failed.
  if (started.isNew === false && started.reason === undefined && started.state !== 'waiting')
    await node.env.set(started.id, env, options.signal ? { signal: options.signal } : {})
  return started
}
