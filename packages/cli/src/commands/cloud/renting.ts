import { join } from 'node:path'
import { awsProvider, azureProvider, gcpProvider, localProvider, type RentingOptions } from '@dwcp/cloud'
import type { PoolSite } from '@dwcp/control'
import type { NodeGroupOptions, NodeOptions } from '@dwcp/core'
import type { MachineProvider } from '@dwcp/interface'
import { ownCommand } from '../../connection/child.js'
import type { Security } from '../../connection/security-flags.js'
import { usageError } from '../../errors.js'

export { startCloud } from '@dwcp/cloud'

/** What the rented machines take over from the node that rents them. */
export interface RentingNode {
  readonly directory: string
  readonly security: Security
  readonly group?: NodeGroupOptions
  readonly fleet?: Pick<NodeOptions, 'rights' | 'allowFetch'>
}

export function rentingOf(identity: string, { directory, fleet = {}, group, security }: RentingNode): RentingOptions {
  const restrictions = Object.entries(fleet.rights ?? {}).flatMap(([right, who]) => {
    return ['--restrict', `${right}=${typeof who === 'string' ? who : who.roles.map((role) => `role:${role}`).join(',')}`]
  })
  return {
    identity,
    postQuantum: security.postQuantum,
    nodeFlags: [
      ...(group?.cluster === undefined ? [] : ['--cluster', group.cluster]),
      ...(fleet.allowFetch?.length ? ['--allow-fetch', fleet.allowFetch.join(',')] : []),
      ...restrictions,
    ],
    provider: (site, cluster) =>
      site.provider === 'local'
        ? localProvider({ cluster, directory: join(directory, 'rented'), command: ownCommand() })
        : cloudProvider({ ...site, cluster }),
  }
}

/** The one place where an SDK looks for credentials. It asks metadata addresses for them, so no test may come here. */
async function cloudProvider(site: PoolSite & { readonly cluster: string }): Promise<MachineProvider> {
  const load = (name: string): ReturnType<typeof JSON.parse> =>
    import(name).catch((cause: unknown) => {
      throw usageError(`${name} cannot be loaded: install it beside DWCP on this machine, with npm install ${name}`, cause)
    })
  if (site.provider === 'aws') {
    const { EC2 } = await load('@aws-sdk/client-ec2')
    return awsProvider(new EC2({ region: site.region }), site)
  }
  if (site.provider === 'azure') {
    const { ComputeManagementClient } = await load('@azure/arm-compute')
    const { DefaultAzureCredential } = await load('@azure/identity')
    return azureProvider(new ComputeManagementClient(new DefaultAzureCredential(), site.project?.split('/')[0]), site)
  }
  const { auth, compute } = await load('@googleapis/compute')
  return gcpProvider(compute({ version: 'v1', auth: new auth.GoogleAuth({ scopes: ['https://www.googleapis.com/auth/compute'] }) }), site)
}
