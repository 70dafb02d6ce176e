import { withoutUndefined } from '@dwcp/base'
import type { Command } from '../command.js'
import { answerWith } from '../control/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../control/node-flags.js'
import { listenForInterruption } from '../interruption.js'
import { printNotice } from '../output.js'
import { reachAny } from '../settings/reach-any.js'
import { wholeNumber } from '../units.js'

type ObjectsFlags = DirectoryFlags & {
  readonly prefix?: string
  readonly after?: string
  readonly limit?: number
  readonly notUpgraded?: boolean
}

interface Page {
  readonly objects: readonly { readonly name: string; readonly shard: string; readonly notUpgraded?: string }[]
  readonly count: number
  readonly next?: string
  readonly upgrading?: number
}

/** The most that the operation gives at once. */
const PAGE_NAMES = 10_000

export function addObjectsCommand(program: Command): void {
  addDirectoryFlag(program.command('objects'))
    .summary('list the named objects of a class')
    .description(
      'Prints the names of the objects of a class in all its shards, sorted and one on each line. The main object has no name. An object that an upgrade could not carry has the reason behind its name.',
    )
    .argument('<workload>')
    .option('--prefix <text>', 'only the names that begin with this')
    .option('--after <name>', 'only the names that sort after this one')
    .option('--not-upgraded', 'only the objects that an upgrade could not carry')
    .parsed('--limit <count>', 'at most so many names (default: all)', wholeNumber(1, 999_999_999))
    .json()
    .action(async (workload: string, flags: ObjectsFlags, { output }: Command) => {
      using signal = listenForInterruption()
      using taker = await reachAny('objects', workload, flags.dir)
      const { prefix, notUpgraded } = flags
      let { after, limit: left = Infinity } = flags
      do {
        const args = withoutUndefined({ workload, prefix, after, notUpgraded: notUpgraded || undefined, limit: Math.min(left, PAGE_NAMES) })
        const { objects, count, next, upgrading } = answerWith<Page>(
          await taker.caller.call('objects', args, { signal }),
          'objects',
          'count',
        )
        for (const object of objects)
          output.tell(object.name + (object.notUpgraded === undefined ? '' : `  (not upgraded: ${object.notUpgraded})`), {
            workload,
            ...object,
          })
        left -= objects.length
        after = next
        if (upgrading && (left === 0 || next === undefined)) printNotice(`the last upgrade has yet to reach ${upgrading} of the objects`)
        if (left === 0 && next !== undefined) printNotice(`${count - objects.length} more: go on with --after and the last name`)
      } while (left > 0 && after !== undefined)
    })
}
