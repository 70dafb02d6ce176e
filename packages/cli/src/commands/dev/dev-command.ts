import { createHash } from 'node:crypto'
import { realpath, stat } from 'node:fs/promises'
import { withoutUndefined } from '@dwcp/base'
import type { Command } from '../../command.js'
import { addShardsFlag } from '../../connection/node-flags.js'
import { type NodeFlags, nodeFlags, startForeground } from '../../daemon/commands.js'
import { usageError } from '../../errors.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { defaultName, isClassFile } from '../program-source.js'
import { addEnvFlags, type EnvFlags } from '../settings/env-flags.js'

interface DevFlags extends NodeFlags, EnvFlags, Pick<ConfirmFlags, 'yes'> {
  readonly id?: string
  readonly shards?: number
  readonly fresh?: boolean
}

/** `dev` takes all flags of a node. Its help lists those that matter while one writes a class. */
const LISTED = /^--(dir|http|feed|objects|public-main|socket.*|allow-fetch|log-level|json)$/

export function addDevCommand(program: Command): void {
  const dev = nodeFlags(program.command('dev'))
  for (const option of dev.options) if (!LISTED.test(option.long ?? '')) option.hideHelp()
  addEnvFlags(addShardsFlag(dev))
    .summary('run a class, and upgrade it at each save')
    .description(
      'Runs a class as a durable workload, and upgrades it whenever its file, or one that it imports, is saved. The state is kept and the sockets stay open. After a mistake the former code keeps running. The settings come from .env, unless --env-file names other files. The other options of "dwcp node" work here too.',
    )
    .argument('<file>', 'a .ts or .js file whose default export is the class')
    .option('--id <name>', 'the name of the workload (default: the name of the file)')
    .option('--fresh', 'delete the state that former runs have left')
    .yes('with --fresh: do not ask at a terminal')
    .action(runDev)
}

async function runDev(file: string, flags: DevFlags): Promise<void> {
  if (!isClassFile(file)) throw usageError(`${file}: give the .ts or .js file of a class; "dwcp run" runs other programs`)
  if (!(await stat(file).catch(() => undefined))?.isFile()) throw usageError(`there is no file ${file}; "dwcp init" writes a project`)
  const { id = defaultName(file), shards, fresh, env, envFile } = flags
  if (fresh) await confirmLoss(flags, { question: `Delete the state that former runs of ${id} have left?` })
  // Each file has a node of its own, so that two projects with a room.ts do not share their state.
  const hash = createHash('sha256')
    .update(`${await realpath(file)}\n${id}`)
    .digest('hex')
  const nodeId = `dev-${id.replace(/[^A-Za-z0-9-]/g, '-').slice(0, 22)}-${hash.slice(0, 8)}`
  const { develop } = await import('./develop.js')
  const defaults = { drainTimeout: 0, ...(flags.identity === undefined && { nodeId }), ...(flags.http && { serve: id }) }
  await startForeground({ ...defaults, ...flags }, 0, undefined, (node, log, signal) =>
    develop(node, { file, id, log, signal, ...withoutUndefined({ shards, isFresh: fresh, env, envFile }) }),
  )
}
