import { checkObject } from '@dwcp/base'
import type { MachineProvider, RentedMachine } from '@dwcp/interface'
import { cloudError } from '../errors.js'
import { CLUSTER_TAG, ignoring, type ProviderOptions, tagOf } from './tags.js'

type Maybe<T> = T | undefined
type Call = { readonly abortSignal: AbortSignal }
type Instance = { InstanceId?: Maybe<string>; Tags?: Maybe<{ Key?: Maybe<string>; Value?: Maybe<string> }[]> }
type Reservation = { Instances?: Maybe<Instance[]> }

/** What is used of the class `EC2` of `@aws-sdk/client-ec2`. */
export interface AwsClient {
  describeInstances(input: object, options: Call): Promise<{ Reservations?: Maybe<Reservation[]>; NextToken?: Maybe<string> }>
  runInstances(input: object, options: Call): Promise<Reservation>
  terminateInstances(input: object, options: Call): Promise<unknown>
}

const PAGE = 100

/** Rents instances of EC2 in the region of the client. */
export function awsProvider(client: AwsClient, options: ProviderOptions): MachineProvider {
  checkObject('client', client, 'runInstances')
  const tag = tagOf(options)
  const list: MachineProvider['list'] = async (abortSignal) => {
    const Filters = [
      { Name: `tag:${CLUSTER_TAG}`, Values: [tag] },
      { Name: 'instance-state-name', Values: ['pending', 'running', 'stopping', 'stopped'] },
    ]
    const machines: RentedMachine[] = []
    let NextToken: string | undefined
    do {
      const page = await client.describeInstances({ Filters, MaxResults: PAGE, NextToken }, { abortSignal })
      for (const { InstanceId: id = '', Tags } of page.Reservations?.flatMap(({ Instances = [] }) => Instances) ?? [])
        machines.push({ id, name: Tags?.find(({ Key }) => Key === 'Name')?.Value ?? '' })
      NextToken = page.NextToken
    } while (NextToken)
    return machines
  }
  return {
    list,
    async create({ isSpot, name, type, userData }, abortSignal) {
      const known = (await list(abortSignal)).find((machine) => machine.name === name)
      if (known !== undefined) return known
      const Tags = [
        { Key: 'Name', Value: name },
        { Key: CLUSTER_TAG, Value: tag },
      ]
      const request = {
        // While the list lags, this keeps a second call from making a second instance.
        ClientToken: name,
        ImageId: options.image,
        InstanceType: type,
        MinCount: 1,
        MaxCount: 1,
        SubnetId: options.subnet,
        ...(options.securityGroup !== undefined && { SecurityGroupIds: [options.securityGroup] }),
        ...(isSpot && { InstanceMarketOptions: { MarketType: 'spot', SpotOptions: { SpotInstanceType: 'one-time' } } }),
        UserData: Buffer.from(userData).toString('base64'),
        MetadataOptions: { HttpTokens: 'required' },
        TagSpecifications: [{ ResourceType: 'instance', Tags }],
      }
      const id = (await client.runInstances(request, { abortSignal })).Instances?.[0]?.InstanceId
      if (id === undefined) throw cloudError('ERR_CLOUD_PROVIDER', `AWS has named no instance for ${name}`)
      return { id, name }
    },
    async destroy(id, abortSignal) {
      await client.terminateInstances({ InstanceIds: [id] }, { abortSignal }).catch(ignoring('name', 'InvalidInstanceID.NotFound'))
    },
  }
}
