import { statSync } from 'node:fs'
import { Readable } from 'node:stream'
import { failoverWarning, sendDiskImages, writeWholeFile } from '@dwcp/base'
import type { RunOptions, StartedWorkload } from '@dwcp/core'
import { DwcpError } from '@dwcp/interface'
import type { Command } from '../../command.js'
import { answerWith, printWarning } from '../../connection/call.js'
import { isApi } from '../../connection/control-socket.js'
import { tellLosses } from '../../connection/loss-notice.js'
import {
  addDirectoryFlag,
  addDurableFlags,
  addShardsFlag,
  type DirectoryFlags,
  type DurableFlags,
  expectedIn,
  readDurable,
} from '../../connection/node-flags.js'
import { reachFleet } from '../../connection/reach-fleet.js'
import { findOnlyNode, statusOf } from '../../connection/running-node.js'
import type { ReachedNode } from '../../connection/state-directory.js'
import { usageError } from '../../errors.js'
import { parsePairs, parseResources } from '../../terminal/flag-values.js'
import { formatBytes } from '../../terminal/units.js'
import { emulationText } from '../../terminal/workload-text.js'
import { type ConfirmFlags, confirmLoss } from '../confirm.js'
import { tellOfMissingMajority } from '../group/members.js'
import { addImageFlags, nameOfImage, readImageFlags } from '../machines/image-flags.js'
import { addMachineFlags, type MachineFlags, readMachineFlags } from '../machines/machine-flags.js'
import { reachForStart } from '../machines/reach-machine.js'
import { startImage, uploadImage } from '../machines/start-image.js'
import { BUNDLED, defaultName, isClassFile, loadProgram, programArguments } from '../program-source.js'
import { addEnvFlags, type EnvFlags, readEnv } from '../settings/env-flags.js'
import { startStopped } from './start-stopped.js'

/** The statuses in which a workload that exists gives no answers. */
const DOWN_STATUSES: readonly unknown[] = ['failed', 'blocked', 'recovering', 'unreachable']

interface StartFlags
  extends DirectoryFlags,
    ConfirmFlags,
    DurableFlags,
    EnvFlags,
    MachineFlags,
    Pick<RunOptions, 'shards' | 'on' | 'demand' | 'nodeLabels' | 'domain'> {
  readonly id?: string
  readonly blankDisks?: boolean
  readonly forceDisks?: boolean
}

export function addStartCommands(program: Command): void {
  addMachineFlags(addImageFlags(addEnvFlags(addShardsFlag(addDurableFlags(addDirectoryFlag(program.command('start')))))))
    .summary('start a program, a virtual machine or a container image on a running node')
    .description(
      'Starts a program or a virtual machine on a running node of this user, or with --on anywhere in its fleet. The program is a class in a .ts or .js file, a .wasm module, or one of hash-chain, kv, simulation. Given only the name of a workload that was stopped, it resumes that with its state. A machine that was made from a disk image keeps the options that are left out, and if it is on, it gets the others at its next start.',
    )
    .argument(
      '[file...]',
      'the program, or the name of a stopped workload; with --image, a command in the place of the image’s own, after --',
    )
    .option('--no-durable', 'start a machine without replicas, although it was durable when it last ran')
    .option(
      '--blank-disks',
      'give a machine empty disks although the fleet knows others under its name, or in place of missing files; it loses what it has written',
    )
    .option('--force-disks', 'boot the disks that the node has of a machine, although they are not its newest; later writes are lost')
    .conflicts('blankDisks')
    .yes('with --blank-disks, --force-disks or a volume to delete: do not ask at a terminal')
    .option('--id <name>', 'the name of the workload on all nodes (default: the name of the program or machine)')
    .option('--on <node>', 'the name of a node of the fleet, or auto for the best one')
    .parsed('--demand <resources>', 'what the workload reserves on its node, such as cpu=0.5,memory=256MiB', parseResources)
    .parsed('--node-labels <pairs>', 'the labels that its node must have, such as region=eu', parsePairs)
    .choice('--domain <where>', 'trusted keeps it in the trusted domain; any lets auto, a drain and its replicas leave it', [
      'trusted',
      'any',
    ])
    .expects()
    .json()
    .action(async (words: readonly string[], flags: StartFlags, { output }: Command) => {
      const { dir, id, shards, on, demand, nodeLabels, domain } = flags
      const durable = readDurable(flags)
      const { machine, diskImage, diskImages, ...changes } = (await readMachineFlags(flags)) ?? {}
      const image = machine === undefined ? await readImageFlags(flags, words) : undefined
      const source = image === undefined ? words[0] : undefined
      if ([source, machine, image].filter((what) => what !== undefined).length !== 1)
        throw usageError('name either a program, or a machine with --machine, or an image with --image')
      const isName = source !== undefined && isOnlyName(source, flags)
      if (isName && on === undefined && (await startStopped(source, flags, output))) return
      if (isName && on !== undefined && !BUNDLED.some((one) => one === source))
        throw usageError(
          `${source} is no file and no bundled program. A stopped workload starts where its state is: run "dwcp start ${source}" without --on, and move it with "dwcp migrate ${source} --to ${on}"`,
        )
      if (Object.keys(expectedIn(flags)).length > 0)
        throw usageError('--uid and --expected-node go only with the name of a stopped workload')
      if (shards && source === undefined) throw usageError('--shards is for classes')
      const env = await readEnv(flags)
      if (env && machine !== undefined)
        throw usageError('--env and --env-file are for classes and images: start the machine of an image with --image')
      const useDisks = flags.blankDisks ? 'blank' : flags.forceDisks ? 'force' : undefined
      if (useDisks && source !== undefined) throw usageError(`--${useDisks}-disks is for machines`)
      const name = id ?? machine ?? nameOfImage(flags.image ?? '')
      const findNode = (): Promise<ReachedNode> =>
        source !== undefined || useDisks !== undefined ? findOnlyNode(dir, 'on which one to start it') : reachForStart(name, dir)
      using taker = await (on === undefined ? findNode() : reachFleet(dir))
      const { caller, directory } = taker
      if (useDisks) {
        await tellLosses(caller, `${useDisks}-disks`, name, on)
        const question = `Start ${name} ${useDisks === 'blank' ? 'with empty disks' : 'from these disks, and lose any later writes'}?`
        await confirmLoss(flags, { question, declined: 'nothing was started' })
      }
      const uploads = await sendDiskImages(
        { diskImage, diskImages },
        (one) => uploadImage(caller, one, true),
        (piece) => caller.call('image.upload', { ...piece }),
      )
      const given =
        source === undefined
          ? { machine, id, useDisks, ...uploads, ...changes }
          : { ...(await programArguments(source, directory)), id: id ?? defaultName(source) }
      const args = {
        ...given,
        env,
        shards,
        on,
        demand,
        nodeLabels,
        domain,
        ...(machine === undefined ? durable : { durable: durable ?? flags.durable }),
      }
      const operation = machine === undefined ? (durable ? 'run-durable' : 'run') : 'run-machine'
      using _waiting = tellOfMissingMajority(taker)
      const status = answerWith<StartedWorkload>(
        await (image === undefined
          ? caller.call(operation, args)
          : startImage(taker, image, { id: name, useDisks, env, on, demand, nodeLabels, domain, durable: durable ?? flags.durable })),
        'id',
      )
      if (status.status === 'lost')
        throw new DwcpError('ERR_CORE_WORKLOAD_LOST', `${status.id} is lost: restore it, or give its state up with dwcp end`)
      if (status.isNew === false)
        output.line(
          `${status.id} exists already, on ${status.owner}${status.durable?.stoppedBy ? ', and is stopped' : DOWN_STATUSES.includes(status.status) ? `, and its status is ${status.status}` : ''}`,
        )
      else
        output.line(
          `${status.id} runs on ${on === undefined && source !== undefined && !status.placement ? `the node ${isApi(directory) ? 'at' : 'in'} ${directory}` : status.owner}`,
        )
      if (status.bridge) output.line(`  it is on the bridge ${status.bridge.name}, with the MAC address ${status.bridge.mac}`)
      if (status.pending) output.line(`  ${status.pending}`)
      const warning = status.isNew === false ? undefined : failoverWarning(durable?.takeOverMs)
      if (warning) printWarning(warning)
      if (status.ignored) printWarning(status.ignored)
      if (status.status === 'degraded' && status.reason) printWarning(`${status.id} is short of copies: ${status.reason}`)
      if (status.whyEmulated) printWarning(`${status.id} ${emulationText(status.whyEmulated)}`)
      if (status.shards) output.line(`  it has ${status.shards} shards, up to ${status.id}~${status.shards - 1}`)
      if (status.placement) output.line(`  ${status.placement.reason}`)
      const node = durable && (await statusOf({ caller }))
      if (node?.id.endsWith(`-${node.pid}`))
        output.line(`  this node is named after its process: to find its workloads again, restart it with --node-id ${node.id}`)
      output.record({ ...status, directory })
    })
  program
    .command('build')
    .summary('build a class into a WebAssembly module')
    .description(
      'Builds a class in TypeScript or JavaScript, with the libraries that it imports, into one module. run, start and upgrade take either the class or the module.',
    )
    .argument('<file>', 'the file whose default export is the class')
    .option(
      '-o, --output <file.wasm>',
      'where to write the module; a file of that name is replaced (default: <name>.wasm in this directory)',
    )
    .json()
    .action(async (source: string, flags: { readonly output?: string }, { output }: Command) => {
      const { output: file = `${defaultName(source)}.wasm` } = flags
      if (!isClassFile(source)) throw usageError(`${source}: give a .ts or .js file whose default export is a class`)
      if (isClassFile(file)) throw usageError(`--output ${file} would replace source code: name a .wasm file`)
      const { module } = await loadProgram(source)
      await writeWholeFile(file, Readable.from([module]), { force: true, isPublic: true, refuse: usageError })
      output.tell(`${file} has ${formatBytes(module.length)}`, { file, bytes: module.length })
    })
}

/** Whether a word can be the name of a workload: it is no file, and no flag describes a new workload. */
function isOnlyName(word: string, flags: StartFlags): boolean {
  const { demand, domain, durable, env, envFile, envFrom, id, nodeLabels, shards } = flags
  const isNew = [demand, domain, durable, env, envFile, envFrom, id, nodeLabels, shards].flat().some((flag) => flag !== undefined)
  return !isNew && !isClassFile(word) && !word.endsWith('.wasm') && statSync(word, { throwIfNoEntry: false })?.isFile() !== true
}
