import { withoutUndefined } from '@dwcp/base'
import type { WorkloadStatus } from '@dwcp/core'
import type { Command } from '../../command.js'
import { answerWith } from '../../connection/call.js'
import type { DryRunFlags } from '../../connection/dry-run.js'
import { type DirectoryFlags, expectedIn } from '../../connection/node-flags.js'
import { findOrderTaker } from '../../connection/running-node.js'
import { usageError } from '../../errors.js'
import { type Output, printNotice } from '../../terminal/output.js'
import { formatBytes, parseDuration, wholeNumber } from '../../terminal/units.js'
import { type EnvFlags, readEnv } from '../settings/env-flags.js'
import { obtainImage } from './pull-image.js'
import { uploadImage } from './start-image.js'

export interface ImageUpgradeFlags {
  readonly image?: string
  readonly healthPort?: number
  readonly healthyFor?: number
  readonly healthDeadline?: number
  readonly timeout?: number
}

export function addImageUpgradeFlags(command: Command): Command {
  return command
    .option(
      '--image <path[:tag]>',
      'the new version of a machine’s container image, as for start; words after -- take the place of its command',
    )
    .parsed(
      '--health-port <port>',
      'the guest’s port on which it must listen, or 0 (default: any that is published)',
      wholeNumber(0, 65_535),
    )
    .parsed('--healthy-for <duration>', 'for how long it must run and listen (default: 10s)', parseDuration)
    .parsed('--health-deadline <duration>', 'how long after its start it must listen at the latest (default: 5min)', parseDuration)
    .parsed('--timeout <duration>', 'how long the old command gets to end (default: 90s)', parseDuration)
}

/** The one program that an upgrade without `--image` names. @throws `ERR_CLI_USAGE` */
export function programOf([source, ...more]: readonly string[], flags: ImageUpgradeFlags): string {
  if ([flags.healthPort, flags.healthyFor, flags.healthDeadline, flags.timeout].some((value) => value !== undefined))
    throw usageError('--health-port, --healthy-for, --health-deadline and --timeout are for --image')
  if (source === undefined) throw usageError("missing required argument 'file': name the new program, or give --image")
  if (more.length > 0) throw usageError(`too many arguments: name one program, not ${more.length + 1}`)
  return source
}

export async function upgradeImage(
  workload: string,
  words: readonly string[],
  flags: ImageUpgradeFlags & DirectoryFlags & DryRunFlags & EnvFlags & { readonly image: string },
  output: Output,
): Promise<void> {
  if (flags.dryRun) throw usageError('--dry-run is for programs: an image is tried on its machine, and rolled back if it fails')
  const env = await readEnv(flags)
  using taker = await findOrderTaker('upgrade-image', workload, flags.dir)
  using image = await obtainImage(flags.image)
  const digest = await uploadImage(taker.caller, image)
  const health = withoutUndefined({ port: flags.healthPort, healthyMs: flags.healthyFor, deadlineMs: flags.healthDeadline })
  const args = {
    workload,
    ...expectedIn(flags),
    digest,
    env,
    health,
    timeoutMs: flags.timeout,
    ...(words.length > 0 && { command: words }),
  }
  printNotice(`a new version of ${workload} needs a reboot, and must prove healthy; "dwcp logs ${workload} --follow" shows how that goes`)
  const status = answerWith<WorkloadStatus>(await taker.caller.call('upgrade-image', args), 'id', 'state')
  output.tell(`${workload} runs ${flags.image} now (${status.image?.id.slice(0, 12)})`, { ...status, directory: taker.directory })
}

/** The lines that `ps` prints about the version and the volumes of an image's machine. */
export function imageLines({ id: workload, image }: WorkloadStatus): readonly string[] {
  if (image === undefined) return []
  const { failure, id, trialId, volumes } = image
  const parts = [
    `image ${id.slice(0, 12)}`,
    ...(trialId === undefined ? [] : [`${trialId.slice(0, 12)} is on trial`]),
    ...(failure === undefined ? [] : [`${failure.id.slice(0, 12)} was rolled back, since ${failure.reason}`]),
  ]
  return [
    `${workload}: ${parts.join('; ')}`,
    ...volumes.map(
      ({ disk, name, path, sizeBytes }) =>
        `${workload}: volume ${name} ${path ? `at ${path}` : 'is not mounted'}, ${formatBytes(sizeBytes)} on disk ${disk}`,
    ),
  ]
}
