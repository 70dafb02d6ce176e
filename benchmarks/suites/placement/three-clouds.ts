import { createPlacer, type GeographyOptions, type PlacerOptions } from '@dwcp/core/placement'
import type { FleetNode, FleetTask, GeoLocation } from '@dwcp/interface'
import { randomIntegers } from '../../harness/data.js'
import type { Case, Contender, Measurement } from '../../harness/suite.js'
import { cloudRows } from './recorded.js'

const SEED = 23
const SERVICES = 600
const SHORT_SERVICES = 40
/** How many instances of each size can be rented in each region. */
const INSTANCES = 30
const GIGABYTE = 1e9
const SIZES = [4, 8, 16] as const
const GIGABYTES_PER_CORE = 4
/** Marks users as near a region and not in it, so that data to them costs the price of leaving the region. */
const USERS_OF = 'users of '

/**
 * Assumed prices of a core with its memory for an hour, about those of general-purpose instances on demand, and how much more other
 * continents cost.
 */
const USD_PER_CORE: Readonly<Record<string, number>> = { AWS: 0.0504, GCP: 0.0486, own: 0.04 }
const DEARER: readonly (readonly [RegExp, number])[] = [
  [/^(sa-|southamerica)/, 1.55],
  [/^(ap-|asia|australia|me-|af-)/, 1.22],
  [/^(eu-|europe)/, 1.12],
]
/** Assumed prices per gigabyte of data that leaves Google or a datacenter of one's own. AWS's prices are recorded. */
const EGRESS_USD: Readonly<Record<string, number>> = { GCP: 0.11, own: 0.015 }
const OWN = [
  { region: 'own-frankfurt', latitude: 50.1, longitude: 8.7 },
  { region: 'own-dallas', latitude: 32.8, longitude: -96.8 },
] as const

interface Clouds {
  readonly places: readonly GeoLocation[]
  readonly geography: Required<GeographyOptions>
}

/**
 * Places services with users around the world on instances of two clouds and two datacenters, and measures what the instances and the data
 * that leaves them cost in an hour.
 */
export function threeCloudsCase(name: string): Case {
  return {
    name,
    metrics: [
      { name: 'bill of an hour', unit: 'USD', better: 'lower', exact: true },
      { name: 'of that for data', unit: 'USD', better: 'lower', exact: true },
      { name: 'instances', unit: '1', better: 'lower', exact: true },
    ],
    runs: 1,
    warmups: 0,
    async open({ short }) {
      const clouds = await cloudsOf()
      const nodes = instancesOf(clouds.places)
      const services = servicesOf(short ? SHORT_SERVICES : SERVICES, clouds.places)
      const cheapestFirst = nodes.toSorted((one, other) => (one.usdPerHour ?? 0) - (other.usdPerHour ?? 0))
      const contender = (title: string, ours: boolean, offered: readonly FleetNode[], options: PlacerOptions): Contender => ({
        name: title,
        ours,
        run: async () => bill(offered, services, clouds, options),
      })
      return {
        data: {
          kind: `${services.length} services, ${clouds.places.length} regions of AWS, Google and datacenters of one's own`,
          bytes: 0,
          seed: SEED,
        },
        contenders: [
          contender('itp', true, nodes, { objectives: { cost: 1 } }),
          contender('cheapest instance first', false, cheapestFirst, { policy: 'first-fit', objectives: { utilisation: 1 } }),
          { name: 'nothing costs less', ours: false, run: async () => ({ 'bill of an hour': leastBill(nodes, services, clouds) }) },
        ],
        async [Symbol.asyncDispose]() {},
      }
    },
  }
}

function bill(offered: readonly FleetNode[], services: readonly FleetTask[], { geography }: Clouds, options: PlacerOptions): Measurement {
  const placer = createPlacer({ ...geography, ...options })
  const fleet = placer.fleet()
  for (const node of offered) fleet.upsert(node)
  const places = new Map(offered.map((node) => [node.id, node]))
  const used = new Set<FleetNode>()
  let dataUsd = 0
  for (const service of services) {
    const decision = placer.place(service, fleet)
    const node = 'node' in decision ? places.get(decision.node) : undefined
    if (!node?.location) throw new Error(`${service.id} has no place: ${JSON.stringify(decision)}`)
    used.add(node)
    for (const { bytesPerHour, mostRttMs = Number.POSITIVE_INFINITY, with: users } of service.traffic ?? []) {
      const rttMs = geography.rttMs(node.location, users)
      if (rttMs !== undefined && rttMs > mostRttMs) throw new Error(`${service.id} is ${rttMs} ms from its users, not ${mostRttMs}`)
      dataUsd += (geography.egressUsdPerGigabyte(node.location, users) * bytesPerHour) / GIGABYTE
    }
  }
  const instanceUsd = [...used].reduce((sum, { usdPerHour = 0 }) => sum + usdPerHour, 0)
  return { 'bill of an hour': instanceUsd + dataUsd, 'of that for data': dataUsd, instances: used.size }
}

/** Returns the cost if each service had its best place to itself and instances were sold by the core. */
function leastBill(offered: readonly FleetNode[], services: readonly FleetTask[], { geography }: Clouds): number {
  const placer = createPlacer({ ...geography, objectives: { cost: 1 } })
  const fleet = placer.fleet()
  for (const node of offered) fleet.upsert(node)
  return services.reduce((sum, service) => {
    const decision = placer.place(service, fleet)
    fleet.release(service.id)
    const [cost] = 'node' in decision ? decision.explanation : []
    return sum + Object.values(cost?.amounts ?? {}).reduce((usd, amount) => usd + amount, 0)
  }, 0)
}

async function cloudsOf(): Promise<Clouds> {
  const regions = (await cloudRows('region_locations.csv')).filter(({ region = '' }) => !/^(cn-|us-gov)/.test(region))
  const places = [
    ...regions.map(({ cloud = '', latitude, longitude, region = '' }) => ({
      cloud,
      region,
      latitude: Number(latitude),
      longitude: Number(longitude),
    })),
    ...OWN.map((one) => ({ cloud: 'own', ...one })),
  ].map(({ cloud, ...place }) => ({ ...place, zone: cloud, jurisdiction: '' }))
  const rtts = new Map<string, number>()
  for (const { avgrtt, from_region: from, to_region: to } of await cloudRows('intercloud_iperf_202202.csv'))
    if (Number(avgrtt) > 0) rtts.set(`${from} ${to}`, Number(avgrtt))
  const prices = new Map((await cloudRows('aws_transfer_costs.csv')).map(({ cost, dst, src }) => [`${src} ${dst}`, Number(cost)]))
  return {
    places,
    geography: {
      rttMs: (from, to) => {
        const users = to.region.replace(USERS_OF, '')
        return rtts.get(`${from.region} ${users}`) ?? rtts.get(`${users} ${from.region}`)
      },
      egressUsdPerGigabyte: (from, to) => {
        if (from.region === to.region) return 0
        return EGRESS_USD[from.zone ?? ''] ?? prices.get(`${from.region} ${to.region}`) ?? prices.get(`${from.region} internet`) ?? 0.09
      },
    },
  }
}

function instancesOf(places: readonly GeoLocation[]): readonly FleetNode[] {
  return places.flatMap((location) => {
    const dearer = DEARER.find(([regions]) => regions.test(location.region))?.[1] ?? 1
    return SIZES.flatMap((cores) =>
      Array.from({ length: INSTANCES }, (_, at): FleetNode => {
        const capacity = { cpuMilli: 1000 * cores, memoryBytes: cores * GIGABYTES_PER_CORE * GIGABYTE }
        const usdPerHour = cores * dearer * (USD_PER_CORE[location.zone ?? ''] ?? 0.05)
        const id = `${location.zone} ${location.region} ${cores} ${at}`
        return { id, capacity, free: capacity, gpus: [], architecture: 'x64', labels: {}, taints: [], location, usdPerHour }
      }),
    )
  })
}

/** Makes services whose users are near some region, want an answer within 60 to 150 ms and take 0.1 to 2 GB an hour. */
function servicesOf(count: number, places: readonly GeoLocation[]): readonly FleetTask[] {
  const below = randomIntegers(SEED)
  const random = (): number => below(2 ** 32) / 2 ** 32
  return Array.from({ length: count }, (_, at): FleetTask => {
    const users = places[Math.floor(places.length * random())] ?? places[0]
    if (users === undefined) throw new RangeError('no region is known')
    const cores = 0.5 * (1 + Math.floor(6 * random()))
    const traffic = [
      {
        with: { ...users, region: `${USERS_OF}${users.region}` },
        bytesPerHour: GIGABYTE * 0.1 * 20 ** random(),
        mostRttMs: 60 + 90 * random(),
      },
    ]
    return {
      id: `service-${at}`,
      demand: { cpuMilli: 1000 * cores, memoryBytes: 2 * cores * GIGABYTE },
      tolerations: [],
      priority: 0,
      traffic,
    }
  })
}
