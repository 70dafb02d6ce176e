import { checkObject, unlessAborted } from '@dwcp/base'
import type { MachineProvider, RentedMachine } from '@dwcp/interface'
import { cloudError } from '../errors.js'
import { CLUSTER_TAG, ignoring, type ProviderOptions, tagOf } from './tags.js'

type Call = { readonly signal: AbortSignal }
type Answer<Data> = Promise<{ readonly data: Data }>
type Operation = { name?: string | null; status?: string | null; error?: { errors?: { code?: string; message?: string }[] } | null }

/** What is used of the version v1 of `@googleapis/compute`. */
export interface GcpClient {
  readonly instances: {
    list(parameters: object, options: Call): Answer<{ items?: { name?: string | null }[]; nextPageToken?: string | null }>
    insert(parameters: object, options: { readonly timeout: number }): Answer<Operation>
    delete(parameters: object, options: Call): Answer<Operation>
  }
  readonly zoneOperations: { wait(parameters: object, options: Call): Answer<Operation> }
}

const INSERT_MS = 60_000

/**
 * Rents instances of Compute Engine, in the zone that `region` names.
 * @experimental It has never run against GCP.
 */
export function gcpProvider(client: GcpClient, options: ProviderOptions): MachineProvider {
  checkObject('client', client)
  checkObject('client.instances', client.instances, 'insert')
  const tag = tagOf(options)
  const { project, region: zone } = options
  /** One wait ends after two minutes at the latest, and an operation that has failed is `DONE` too. */
  const finish = async (begun: Answer<Operation>, signal: AbortSignal): Promise<void> => {
    let { data } = await begun
    while (data.status !== 'DONE') ({ data } = await client.zoneOperations.wait({ project, zone, operation: data.name }, { signal }))
    if (data.error)
      throw cloudError('ERR_CLOUD_PROVIDER', (data.error.errors ?? []).map(({ code, message }) => `${code}: ${message}`).join('; '))
  }
  return {
    async list(signal) {
      const machines: RentedMachine[] = []
      let pageToken: string | undefined
      do {
        const { data } = await client.instances.list({ project, zone, filter: `labels.${CLUSTER_TAG} = "${tag}"`, pageToken }, { signal })
        for (const { name } of data.items ?? []) machines.push({ id: name ?? '', name: name ?? '' })
        pageToken = data.nextPageToken ?? undefined
      } while (pageToken)
      return machines
    },
    async create({ isSpot, name, type, userData }, signal) {
      const spot = {
        provisioningModel: 'SPOT',
        instanceTerminationAction: 'DELETE',
        automaticRestart: false,
        onHostMaintenance: 'TERMINATE',
      }
      const requestBody = {
        name,
        machineType: `zones/${zone}/machineTypes/${type}`,
        labels: { [CLUSTER_TAG]: tag },
        disks: [{ boot: true, autoDelete: true, initializeParams: { sourceImage: options.image } }],
        networkInterfaces: [{ subnetwork: options.subnet }],
        metadata: { items: [{ key: 'user-data', value: userData }] },
        ...(isSpot && { scheduling: spot }),
      }
      // The SDK ends the process with an uncaught error if a request with a body is aborted before it is sent, so this one gets no signal.
      signal.throwIfAborted()
      const begun = client.instances.insert({ project, zone, requestBody }, { timeout: INSERT_MS })
      await finish(unlessAborted(signal, begun), signal).catch(ignoring('status', 409))
      return { id: name, name }
    },
    async destroy(instance, signal) {
      await finish(client.instances.delete({ project, zone, instance }, { signal }), signal).catch(ignoring('status', 404))
    },
  }
}
