import { checkBytes, checkObject, checkString } from '@dwcp/base'
import type { WorkloadId } from '@dwcp/interface'
import type { FleetOrderOptions, NodeFleet } from '../fleet/fleet-types.js'
import { uploadImage } from '../kinds/image-upgrade.js'
import type { NodeOperations } from './operation-types.js'

/** The typed face of the operations that are forwarded to the owner of a workload. The audit log names `user` as their caller. */
export function fleetCommands(
  operations: NodeOperations,
  user?: string,
): Pick<NodeFleet, 'end' | 'migrate' | 'revive' | 'start' | 'stop' | 'upgrade' | 'upgradeImage'> {
  /** The dispatcher has checked the result against the operation's schema. */
  function command<Result>(name: string, workload: WorkloadId, options: FleetOrderOptions, args?: object): Promise<Result>
  async function command(name: string, workload: WorkloadId, options: FleetOrderOptions, args?: object): Promise<unknown> {
    checkString('workload', workload)
    checkObject('options', options)
    const { signal, ...given } = options
    return operations.call(name, { ...given, ...args, workload }, { signal, user })
  }
  return {
    migrate: (workload, to, options = {}) => command('fleet-migrate', workload, options, { to }),
    revive: (workload, options = {}) => command('revive', workload, options),
    async upgrade(workload, module, options = {}) {
      checkBytes('module', module)
      return command('upgrade', workload, options, { module: Buffer.from(module).toString('base64') })
    },
    async upgradeImage(workload, image, options = {}) {
      const digest = await uploadImage(image, (args) => operations.call('image.upload', args, { signal: options.signal, user }))
      return command('upgrade-image', workload, options, { digest })
    },
    async stop(workload, options = {}) {
      await command('stop', workload, options)
    },
    async start(workload, options = {}) {
      await command('start', workload, options)
    },
    async end(workload, options = {}) {
      await command('end', workload, options)
    },
  }
}
