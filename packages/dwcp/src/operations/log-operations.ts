import { MAX_OBJECT_NAME_LENGTH, readDuration } from '@dwcp/interface/internal'
import * as v from 'valibot'
import { Name } from '../links/message-parser.js'
import { LineSchema, LOG_LEVELS, MAX_LINES, PageSchema, readLogs, readPage } from '../logs/read-logs.js'
import { callAsTenant } from '../rulebook.js'
import { DEPLOY, type Operations, operation, operationError, parseArguments } from './entry/operation.js'
import { Amount, Count, Flag, Text } from './entry/schemas.js'

const Filter = {
  object: v.optional(v.pipe(v.string(), v.maxLength(MAX_OBJECT_NAME_LENGTH))),
  level: v.optional(v.picklist(LOG_LEVELS)),
  sinceMs: v.optional(Amount),
}

const Position = v.object({ sinceMs: Amount, positions: v.array(v.tuple([Name, Name, Count])) })
const After = v.object({ after: v.pipe(v.string(), v.parseJson(), Position) })
/** The clients' types leave the position out, since only their transport asks for it. */
const LogEvent: v.GenericSchema<unknown, object> = v.union([v.object({ line: LineSchema }), v.object({ warning: v.string() })])

/** The logs of programs. They may have the data of users, so only those who may deploy can read them. */
export const LOG_OPERATIONS: Operations = {
  'logs.read': operation({
    summary:
      'Gives the last `limit` lines that a program has logged on any node, or all workloads of a spec with `count`. `since` is a duration such as `10m`, and `sinceMs` a time of day. With `follow` each line is an event `{ line }`, and each warning an event `{ warning }`, until the call is cancelled. With `after`, which is empty at first, an event `{ position }` follows each batch of lines, and a later call goes on after that one.',
    ...DEPLOY,
    isChange: false,
    isRead: true,
    tenants: 'confined',
    needsOneWorkload: false,
    args: v.object({
      workload: Name,
      ...Filter,
      since: v.optional(Text),
      limit: v.optional(v.pipe(Count, v.maxValue(MAX_LINES))),
      follow: Flag,
      after: v.optional(v.string()),
    }),
    result: v.object({ lines: v.array(LineSchema), notes: v.array(v.string()) }),
    events: LogEvent,
    handle: ({ workload, since, after, ...options }, { context: { clock }, programs, role, send, signal, tenant }) =>
      callAsTenant(role && tenant, workload, async () => {
        const lastMs = since === undefined ? undefined : readDuration(since)
        if (since !== undefined && lastMs === undefined) throw operationError('"since" must be a duration such as 30s, 10m or 2h')
        const resumed = after ? parseArguments(After, { after }).after : undefined
        const sinceMs = resumed?.sinceMs ?? Math.max(options.sinceMs ?? 0, lastMs === undefined ? 0 : clock.nowMs() - lastMs)
        const notes: string[] = []
        const onWarning = (warning: string): void => void (options.follow ? send({ warning }).catch(() => undefined) : notes.push(warning))
        for await (const { lines, positions } of readLogs(
          programs.logs,
          workload,
          { ...options, sinceMs, onWarning, signal },
          resumed?.positions,
        )) {
          if (!options.follow) return { lines, notes }
          for (const line of lines) await send({ line })
          if (after !== undefined) await send({ position: JSON.stringify({ sinceMs, positions }) })
        }
        return { lines: [], notes }
      }),
  }),
}

export const LOG_PEER_OPERATIONS: Operations = {
  logs: operation({
    summary: 'Gives a page of the lines that a program has logged on this node.',
    right: 'deploy',
    args: v.object({ workload: Name, position: Count, waits: v.boolean(), ...Filter }),
    result: PageSchema,
    handle: (request, { programs, signal }) => readPage(programs.logs, { ...request, kind: 'logs' }, signal),
  }),
}
