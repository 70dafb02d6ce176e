import { checkObject } from '@dwcp/base'
import type { MachineProvider, RentedMachine } from '@dwcp/interface'
import { CLUSTER_TAG, ignoring, type ProviderOptions, tagOf } from './tags.js'

type Call = { readonly abortSignal: AbortSignal }
type Poller = { pollUntilDone(options: Call): Promise<unknown> }

/** What is used of `ComputeManagementClient` of `@azure/arm-compute`. */
export interface AzureClient {
  readonly virtualMachines: {
    list(
      group: string,
      options: Call,
    ): AsyncIterable<{ readonly name?: string; readonly tags?: Record<string, string>; readonly provisioningState?: string }>
    createOrUpdate(group: string, name: string, machine: object, options: Call & { readonly ifNoneMatch: string }): Poller
    delete(group: string, name: string, options: Call): Poller
  }
}

const ADMINISTRATOR = 'azureuser'

/**
 * Rents virtual machines of Azure, in the resource group that `project` names after its slash.
 * @experimental It has never run against Azure.
 */
export function azureProvider(client: AzureClient, options: ProviderOptions): MachineProvider {
  checkObject('client', client)
  checkObject('client.virtualMachines', client.virtualMachines, 'createOrUpdate')
  const { virtualMachines } = client
  const tag = tagOf(options)
  const group = options.project?.split('/').at(-1) ?? ''
  return {
    async list(abortSignal) {
      const machines: RentedMachine[] = []
      for await (const { name = '', provisioningState, tags } of virtualMachines.list(group, { abortSignal }))
        if (tags?.[CLUSTER_TAG] === tag) machines.push({ id: name, name, ...(provisioningState === 'Failed' && { hasFailed: true }) })
      return machines
    },
    async create({ isSpot, name, type, userData }, abortSignal) {
      const publicKeys = [{ path: `/home/${ADMINISTRATOR}/.ssh/authorized_keys`, keyData: options.sshKey }]
      const ipConfigurations = [{ name, subnet: { id: options.subnet } }]
      // Without `deleteOption`, the disk and the network interface would outlive the machine, and be paid for.
      const machine = {
        location: options.region,
        tags: { [CLUSTER_TAG]: tag },
        hardwareProfile: { vmSize: type },
        storageProfile: { imageReference: { id: options.image }, osDisk: { createOption: 'FromImage', deleteOption: 'Delete' } },
        networkProfile: {
          networkApiVersion: '2022-11-01',
          networkInterfaceConfigurations: [{ name, primary: true, deleteOption: 'Delete', ipConfigurations }],
        },
        osProfile: {
          computerName: name,
          adminUsername: ADMINISTRATOR,
          customData: Buffer.from(userData).toString('base64'),
          linuxConfiguration: { disablePasswordAuthentication: true, ssh: { publicKeys } },
        },
        ...(options.securityType !== undefined && { securityProfile: { securityType: options.securityType } }),
        ...(isSpot && { priority: 'Spot', evictionPolicy: 'Delete', billingProfile: { maxPrice: -1 } }),
      }
      const poller = virtualMachines.createOrUpdate(group, name, machine, { abortSignal, ifNoneMatch: '*' })
      await poller.pollUntilDone({ abortSignal }).catch(ignoring('statusCode', 412))
      return { id: name, name }
    },
    async destroy(id, abortSignal) {
      await virtualMachines.delete(group, id, { abortSignal }).pollUntilDone({ abortSignal })
    },
  }
}
