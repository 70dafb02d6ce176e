import type { Command } from 'commander'
import { answerWith } from '../control/call.js'
import { formatBytes, formatCount, parseBytes, wholeNumber } from '../units.js'
import { addMemberFlags, type MemberFlags, withQuestions } from './members.js'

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

/** Adds the commands that make room in a full store. */
export function addStoreCommands(kv: Command): void {
  addMemberFlags(kv.command('compact'))
    .description('Frees space by removing all old values. Watches and reads of earlier revisions then fail.')
    .action((flags: MemberFlags) =>
      withQuestions(flags, async (question, output) => {
        const before = statusIn(await question('kv.settings', {}))
        const status = statusIn(await question('kv.compact', { revision: before.revision }))
        output.line(`${usageText(status)}; ${formatBytes(Math.max(before.storeBytes - status.storeBytes, 0))} were freed`)
        output.record(status)
      }),
    )
  addMemberFlags(kv.command('settings'))
    .description('Prints the size and the limits of the store. With options it changes the limits, for all members.')
    .option('--store-bytes <size>', 'the most space for keys, values and history', (text) => parseBytes(text, '--store-bytes'))
    .option('--revisions-kept <count>', 'how many earlier revisions the store keeps', wholeNumber('--revisions-kept', 0))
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
