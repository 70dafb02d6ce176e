import { setTimeout as delay } from 'node:timers/promises'
import { checkObject } from '@dwcp/base'
import type { MachineProvider, RentedMachine } from '@dwcp/interface'
import { cloudError } from '../errors.js'
import { CLUSTER_TAG, ignoring, type ProviderOptions, tagOf } from './tags.js'

type Maybe<T> = T | undefined
type Call = { readonly abortSignal: AbortSignal }
type Instance = {
  InstanceId?: Maybe<string>
  StateReason?: Maybe<{ Message?: Maybe<string> }>
  Tags?: Maybe<{ Key?: Maybe<string>; Value?: Maybe<string> }[]>
}
type Reservation = { Instances?: Maybe<Instance[]> }
type Image = { BlockDeviceMappings?: Maybe<{ DeviceName?: Maybe<string>; Ebs?: Maybe<object> }[]> }

/** What is used of the class `EC2` of `@aws-sdk/client-ec2`. */
export interface AwsClient {
  describeInstances(input: object, options: Call): Promise<{ Reservations?: Maybe<Reservation[]>; NextToken?: Maybe<string> }>
  /** Without it, the image decides whether the volumes of an instance go with it. */
  describeImages?(input: object, options: Call): Promise<{ Images?: Maybe<Image[]> }>
  runInstances(input: object, options: Call): Promise<Reservation>
  terminateInstances(input: object, options: Call): Promise<unknown>
}

const PAGE = 100
/** How long the list may take to show an instance that AWS has made. */
const LAG = { polls: 15, pollMs: 2000 }
/** EC2 takes five calls of RunInstances at once, and then two a second. Others in the account use them up too, so it may still refuse. */
const LAUNCHES = { burst: 5, everyMs: 500, tries: 6 }

/** Rents instances of EC2 in the region of the client. */
export function awsProvider(client: AwsClient, options: ProviderOptions): MachineProvider {
  checkObject('client', client, 'runInstances')
  const tag = tagOf(options)
  const inStates = (...Values: string[]): object[] => [
    { Name: `tag:${CLUSTER_TAG}`, Values: [tag] },
    { Name: 'instance-state-name', Values },
  ]
  const list: MachineProvider['list'] = async (abortSignal) => {
    const Filters = inStates('pending', 'running', 'stopping', 'stopped')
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
  const find = async (name: string, signal: AbortSignal): Promise<Maybe<RentedMachine>> =>
    (await list(signal)).find((machine) => machine.name === name)
  const awaitListed = async (name: string, signal: AbortSignal): Promise<RentedMachine> => {
    for (let poll = 0; poll < LAG.polls; poll++) {
      const known = await find(name, signal)
      if (known !== undefined) return known
      const Filters = [...inStates('shutting-down', 'terminated'), { Name: 'tag:Name', Values: [name] }]
      const { Reservations = [] } = await client.describeInstances({ Filters }, { abortSignal: signal })
      const why = Reservations[0]?.Instances?.[0]?.StateReason?.Message
      if (why !== undefined) throw cloudError('ERR_CLOUD_PROVIDER', `AWS has made ${name}, and has ended it: ${why}`)
      await delay(LAG.pollMs, undefined, { signal })
    }
    throw cloudError('ERR_CLOUD_PROVIDER', `AWS has made ${name} at an earlier call, but does not list it`)
  }
  /** An image passes on whether its volumes outlive the instance. Credentials that were set up for 3.0.0 may not allow the question. */
  const volumesOfImage = async (abortSignal: AbortSignal): Promise<readonly object[]> => {
    const answer = await client
      .describeImages?.({ ImageIds: [options.image] }, { abortSignal })
      .catch(ignoring('name', 'UnauthorizedOperation'))
    const mappings = answer?.Images?.[0]?.BlockDeviceMappings ?? []
    return mappings.flatMap(({ DeviceName, Ebs }) => (Ebs === undefined ? [] : [{ DeviceName, Ebs: { DeleteOnTermination: true } }]))
  }
  let lastLaunchMs = Number.NEGATIVE_INFINITY
  const launch = async (request: object, abortSignal: AbortSignal, tries = 1): Promise<Reservation> => {
    const { burst, everyMs } = LAUNCHES
    const nowMs = performance.now()
    lastLaunchMs = Math.max(lastLaunchMs + everyMs, nowMs - (burst - 1) * everyMs)
    if (lastLaunchMs > nowMs) await delay(lastLaunchMs - nowMs, undefined, { signal: abortSignal })
    const calling = client.runInstances(request, { abortSignal })
    const made = await (tries < LAUNCHES.tries ? calling.catch(ignoring('name', 'RequestLimitExceeded')) : calling)
    if (made !== undefined) return made
    lastLaunchMs = Math.max(lastLaunchMs, performance.now()) + tries * everyMs
    return launch(request, abortSignal, tries + 1)
  }
  return {
    list,
    async create({ isSpot, name, type, userData }, abortSignal) {
      const known = await find(name, abortSignal)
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
        BlockDeviceMappings: await volumesOfImage(abortSignal),
        TagSpecifications: ['instance', 'volume'].map((ResourceType) => ({ ResourceType, Tags })),
      }
      // A second call has a new join token in its user data, so this refusal says that the first call has made the instance.
      const made = await launch(request, abortSignal).catch(ignoring('name', 'IdempotentParameterMismatch'))
      if (made === undefined) return awaitListed(name, abortSignal)
      const id = made.Instances?.[0]?.InstanceId
      if (id === undefined) throw cloudError('ERR_CLOUD_PROVIDER', `AWS has named no instance for ${name}`)
      return { id, name }
    },
    async destroy(id, abortSignal) {
      await client.terminateInstances({ InstanceIds: [id] }, { abortSignal }).catch(ignoring('name', 'InvalidInstanceID.NotFound'))
    },
  }
}
