import { isRecord } from '@dwcp/base'
import { DwcpError, isDwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { printDryRun } from '../../connection/dry-run.js'
import { addDirectoryFlag } from '../../connection/node-flags.js'
import { cliError, versionMismatch } from '../../errors.js'
import { readInput } from '../../files/text-files.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { bytesRecord, bytesText } from '../../terminal/text-of-bytes.js'
import { formatBytes, formatCount, parseBytes, parseDuration, wholeNumber } from '../../terminal/units.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { refuseAlteredArguments } from '../state/typed-value.js'
import { runLocked } from './lock-command.js'
import { addMemberFlags, ask, type MemberFlags, withMember, withQuestions } from './members.js'

interface KeyFlags extends MemberFlags {
  readonly prefix?: boolean
}

/** A key as the control socket sends it. A deleted key has no value. */
interface Entry {
  readonly key: string
  readonly revision: number
  readonly value?: string
}

const DEFAULT_TTL_MS = 10_000
const VALUE_BYTES_MAX = 2 ** 20

interface SettingsFlags extends MemberFlags {
  readonly storeBytes?: number
  readonly revisionsKept?: number
}

interface StoreStatus {
  readonly revision: number
  readonly keptRevision: number
  readonly storeBytes: number
  readonly storeBytesMax: number
  readonly revisionsKept: number
}

export function addKvCommand(program: Command): void {
  const kv = program
    .command('kv')
    .summary('use the key-value store of a replicated group')
    .description('Reads and writes the key-value store of a replicated group, through the running nodes of this user.')
    .hook('preAction', refuseAlteredArguments)
  const withPrefix = (command: Command): Command => addMemberFlags(command).option('--prefix', 'use all keys with this prefix')
  withPrefix(kv.command('get'))
    .description('Prints the value of a key as text, or in hexadecimal if it is not text.')
    .argument('<key>')
    .option('--raw', 'write the bytes of the value as they are, without a line end')
    .conflicts('json', 'prefix')
    .action(get)
  addMemberFlags(kv.command('put'))
    .description('Writes a value.')
    .argument('<key>')
    .argument('<value>', 'the value, or - to read it from standard input')
    .action(put)
  withPrefix(kv.command('del'))
    .description('Deletes a key, or all keys with a prefix.')
    .argument('<key>')
    .yes()
    .dryRun()
    .action((key: string, flags: KeyFlags & ConfirmFlags) =>
      withQuestions(flags, async (question, output) => {
        const preview = (): Promise<unknown> => question('kv.delete', { ...selectionOf(key, flags), dryRun: true })
        if (flags.dryRun) return printDryRun(await preview(), output)
        await confirmLoss(flags, { preview, question: `Delete ${flags.prefix ? 'all keys that begin with' : 'the key'} "${key}"?` })
        const deleted = numberIn(await question('kv.delete', selectionOf(key, flags)), 'deleted')
        output.tell(`${deleted} deleted`, { deleted })
      }),
    )
  withPrefix(kv.command('watch'))
    .description('Prints every change of a key until it is interrupted.')
    .argument('<key>')
    .parsed(
      '--from <revision>',
      'start with the changes of that revision, if the store still has them (default: only new changes)',
      wholeNumber(1),
    )
    .action(watch)
  addStoreCommands(kv)
  addDirectoryFlag(kv.command('lock'))
    .description(
      'Runs a command while holding a lock of the group, and returns its exit status. Waiting callers get the lock in the order in which they asked. $DWCP_LOCK_TOKEN is a number that grows with each holder. If the lock is lost, the command is stopped.',
    )
    .usage('[options] <name> -- <command...>')
    .argument('<name>')
    .argument('<command...>')
    .parsed('--ttl <duration>', 'how soon another caller gets the lock if this host fails or is cut off', parseDuration, DEFAULT_TTL_MS)
    .action((name: string, command: readonly string[], flags: Pick<MemberFlags, 'dir'> & { readonly ttl: number }) =>
      withMember(flags, async ({ caller }) => {
        process.exitCode = await runLocked(caller, { name, ttlMs: flags.ttl }, command)
      }),
    )
}

async function get(key: string, flags: KeyFlags & { readonly raw?: boolean }): Promise<void> {
  await withQuestions(flags, async (question, output) => {
    const selection = selectionOf(key, flags)
    let page = pageOf(await question('kv.range', selection))
    const [first] = page.entries
    if (!flags.prefix) {
      if (first === undefined) throw cliError('ERR_CLI_NO_KEY', `there is no key ${key}; --prefix lists those that start with it`)
      if (flags.raw) process.stdout.write(bytesOf(first))
      else output.value(valueText(first))
      return output.record(recordOf(first))
    }
    const { revision } = page
    // The loop ends with the last page.
    for (let count = 0; ;) {
      for (const entry of page.entries) {
        output.tell(`${entry.key}\t${valueText(entry)}`, { event: 'key', ...recordOf(entry) })
      }
      count += page.entries.length
      if (!page.isMore) return output.record({ keys: count, revision })
      page = pageOf(await question('kv.range', { ...selection, after: page.entries.at(-1)?.key, revision }))
    }
  })
}

async function put(key: string, value: string, flags: MemberFlags): Promise<void> {
  const bytes = value === '-' ? await readInput(VALUE_BYTES_MAX) : Buffer.from(value)
  await withQuestions(flags, async (question, output) => {
    const answer = await question('kv.put', { key, value: bytes.toString('base64') }).catch((error: unknown) => {
      if (!isDwcpError(error, 'ERR_KV_FULL')) throw error
      throw new DwcpError(error.code, `${error.message} (dwcp kv del, dwcp kv compact, dwcp kv settings --store-bytes)`, { cause: error })
    })
    const revision = numberIn(answer, 'revision')
    output.tell(`written in revision ${revision}`, { key, revision })
  })
}

async function watch(key: string, flags: KeyFlags & { readonly from?: number }, { output }: Command): Promise<void> {
  using signal = listenForInterruption({ isWatching: true })
  const selection = selectionOf(key, flags)
  await withMember(flags, async (member) => {
    try {
      let from = flags.from ?? pageOf(await ask(member, 'kv.changes', selection, { signal, timeout: flags.timeout })).revision + 1
      output.record({ event: 'watching', from })
      // The loop runs until the command is interrupted.
      while (!signal.aborted) {
        const { changes, revision } = pageOf(await member.caller.call('kv.changes', { ...selection, from }, { signal }))
        for (const change of changes) {
          output.line(`${change.key}\t${change.value === undefined ? '(deleted)' : valueText(change)}`)
          output.record({ event: change.value === undefined ? 'deleted' : 'written', ...recordOf(change) })
        }
        from = revision + 1
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  })
}

const selectionOf = (key: string, { prefix = false }: KeyFlags): { readonly key: string } | { readonly prefix: string } =>
  prefix ? { prefix: key } : { key }

const bytesOf = ({ value = '' }: Entry): Buffer => Buffer.from(value, 'base64')

const valueText = (entry: Entry): string => bytesText(bytesOf(entry))

const recordOf = ({ value, ...entry }: Entry): object => ({
  ...entry,
  ...(value !== undefined && bytesRecord(Buffer.from(value, 'base64'))),
})

interface Page {
  readonly revision: number
  readonly entries: readonly Entry[]
  readonly changes: readonly Entry[]
  readonly isMore: boolean
}

function pageOf(answer: unknown): Page {
  const { entries = [], changes = [], isMore = false } = isRecord(answer) ? answer : {}
  return { revision: numberIn(answer, 'revision'), entries: entriesIn(entries), changes: entriesIn(changes), isMore: isMore === true }
}

function entriesIn(list: unknown): readonly Entry[] {
  if (Array.isArray(list) && list.every(isEntry)) return list
  throw versionMismatch()
}

const isEntry = (value: unknown): value is Entry => isRecord(value) && typeof value['key'] === 'string'

function numberIn(answer: unknown, name: string): number {
  const value = isRecord(answer) ? answer[name] : undefined
  if (typeof value === 'number') return value
  throw versionMismatch()
}

/** Adds the commands that make room in a full store. */
function addStoreCommands(kv: Command): void {
  addMemberFlags(kv.command('compact'))
    .description('Frees space by deleting all old values. Watches and reads of earlier revisions then fail.')
    .yes()
    .dryRun()
    .action((flags: MemberFlags & ConfirmFlags) =>
      withQuestions(flags, async (question, output) => {
        const before = statusIn(await question('kv.settings', {}))
        const preview = (): Promise<unknown> => question('kv.compact', { revision: before.revision, dryRun: true })
        if (flags.dryRun) return printDryRun(await preview(), output)
        await confirmLoss(flags, { preview, question: 'Delete the earlier values of all keys?' })
        const status = statusIn(await question('kv.compact', { revision: before.revision }))
        output.tell(`${usageText(status)}; ${formatBytes(Math.max(before.storeBytes - status.storeBytes, 0))} were freed`, status)
      }),
    )
  addMemberFlags(kv.command('settings'))
    .description('Prints the size and the limits of the store. With options it changes the limits, for all members.')
    .parsed('--store-bytes <size>', 'the most space for keys, values and history', parseBytes)
    .parsed('--revisions-kept <count>', 'how many earlier revisions the store keeps', wholeNumber(0))
    .action(({ storeBytes: storeBytesMax, revisionsKept, ...flags }: SettingsFlags) =>
      withQuestions(flags, async (question, output) => {
        const status = statusIn(await question('kv.settings', { storeBytesMax, revisionsKept }))
        output.line(usageText(status))
        output.line(
          `revisions ${status.keptRevision} to ${status.revision} are there, ${formatCount(status.revisionsKept)} are kept at most`,
        )
        output.record(status)
      }),
    )
}

const usageText = ({ storeBytes, storeBytesMax }: StoreStatus): string =>
  `${formatBytes(storeBytes)} of ${formatBytes(storeBytesMax)} are used`

const statusIn = (answer: unknown): StoreStatus =>
  answerWith<StoreStatus>(answer, 'revision', 'keptRevision', 'storeBytes', 'storeBytesMax', 'revisionsKept')
