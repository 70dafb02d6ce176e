import { once } from 'node:events'
import { disposable, withoutUndefined } from '@dwcp/base'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import { addDirectoryFlag, type DirectoryFlags } from '../../connection/node-flags.js'
import { harmlessLines } from '../../terminal/harmless.js'
import { listenForInterruption } from '../../terminal/interruption.js'
import { printNotice } from '../../terminal/output.js'
import { wholeNumber } from '../../terminal/units.js'
import { reachAny } from '../settings/reach-any.js'

type ObjectsFlags = DirectoryFlags & {
  readonly prefix?: string
  readonly after?: string
  readonly limit?: number
  readonly notUpgraded?: boolean
  readonly export?: boolean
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
    .summary('list the named objects of a class, or export their fields')
    .description(
      'Prints the names of the objects of a class in all its shards, sorted and one on each line. The main object has no name. An object that an upgrade could not carry has the reason behind its name. With --export it prints a line of JSON with the name and the fields of each object, the main one too, in no order. That runs none of the class and changes nothing.',
    )
    .argument('<workload>')
    .option('--prefix <text>', 'only the names that begin with this')
    .option('--after <name>', 'only the names that sort after this one')
    .option('--not-upgraded', 'only the objects that an upgrade could not carry')
    .parsed('--limit <count>', 'at most so many names (default: all)', wholeNumber(1, 999_999_999))
    .option('--export', 'print the fields of each object of a durable class')
    .conflicts('after', 'limit', 'notUpgraded')
    .json()
    .action(async (workload: string, flags: ObjectsFlags, { output }: Command) => {
      if (flags.export) return exportObjects(workload, flags)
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
        if (left === 0 && next !== undefined) printNotice(`${count - objects.length} more: continue with --after and the last name`)
      } while (left > 0 && after !== undefined)
    })
}

/**
 * Takes the next piece from the node only when the last one has been written, so a slow reader costs no memory. Signals are left to end
 * the process at once, even while its reader stands still. The node gives the export up when the connection closes.
 */
async function exportObjects(workload: string, { dir, prefix }: ObjectsFlags): Promise<void> {
  using taker = await reachAny('objects', workload, dir)
  const unread = new AbortController()
  const { signal } = unread
  const loseReader = (): void => unread.abort()
  process.stdout.on('error', loseReader)
  using _listener = disposable(() => void process.stdout.off('error', loseReader))
  const onEvent = async ({ text }: Readonly<Record<string, unknown>>): Promise<void> => {
    if (signal.aborted || process.stdout.write(harmlessLines(String(text)).join('\n'))) return
    await once(process.stdout, 'drain').catch(loseReader)
  }
  await taker.caller.call('objects.export', withoutUndefined({ workload, prefix }), { signal, onEvent }).catch((error: unknown) => {
    // A reader that has left has all that it wants. main.ts reports any other error of the output.
    if (!signal.aborted) throw error
  })
}
