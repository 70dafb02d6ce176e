import type { Product } from '../bundle/load-product.js'
import type { SeededRandom } from '../seeded-random.js'
import { Network } from '../system/network.js'
import type { Simulation } from '../system/simulation.js'
import { type HostParts, NodeHost, type NodeView, type Outcome, type WorkloadView } from './node-host.js'
import { Promises } from './promises.js'
import type { FleetOptions, Schedule } from './schedule.js'
import type { Story } from './story.js'

export interface Products {
  readonly today: Product
  /** Needed only by a schedule that has nodes of the last release. */
  readonly released?: Product | undefined
}

/** What the nodes say of each workload, by its name. */
export type Views = ReadonlyMap<string, readonly (WorkloadView & { readonly on: NodeHost })[]>

export type WhyNot = () => string | false | undefined | Promise<string | undefined>

const IDENTITY = '--identity identity'
const POLL_MS = 500
const WITNESSES_MAX = 8
/** How many learners are started and added at a time. */
const LEARNERS_AT_ONCE = 25
/** Two applications, so that a partition can lie between them. */
const APPLICATIONS = ['app1', 'app2']

/** The hosts of a run, set up as the manual says. */
export class Fleet {
  readonly simulation: Simulation
  readonly network: Network
  readonly story: Story
  readonly options: FleetOptions
  readonly products: Products
  readonly random: SeededRandom
  readonly promises: Promises
  /** The hosts whose nodes belong to the fleet. One that was given up is no longer among them. */
  readonly nodes: NodeHost[] = []
  /** The hosts that are off for good, each with the members that it has known. */
  readonly givenUp: { readonly node: NodeHost; readonly peers: readonly NodeHost[]; readonly switchOn: () => Promise<void> }[] = []
  /** The hosts on which clients run. */
  readonly applications: readonly NodeHost[]
  /** Set during a recovery, in which the group has a single voter for a while. */
  isRecovering = false
  /** Called when the process of a node ends, while that can still be read. */
  onEnd: ((on: NodeHost) => void) | undefined
  readonly #parts: HostParts
  #named = 0

  /** @param checksPromises - Leave it off for a test that changes files itself, or forms several groups. */
  constructor(simulation: Simulation, story: Story, { fleet: options, steps }: Schedule, products: Products, checksPromises = false) {
    this.simulation = simulation
    this.network = new Network(simulation)
    this.story = story
    this.options = options
    this.products = products
    this.random = simulation.random.stream('fleet')
    const hasMachines = steps.some(({ as }) => as?.kind === 'machine')
    this.promises = new Promises(this, checksPromises)
    this.#parts = { network: this.network, story, options, hasMachines, promises: this.promises, onEnd: (on) => this.onEnd?.(on) }
    while (this.nodes.length < options.nodes) this.newHost().isMember = this.nodes.length <= (options.members ?? options.nodes)
    this.applications = APPLICATIONS.map((name) => new NodeHost(this.#parts, name, products.today))
  }

  get members(): readonly NodeHost[] {
    return this.nodes.filter(({ isMember }) => isMember)
  }

  /** The members that the checks ask. In a large fleet they are a sample of those that are on, since each answer lists the whole fleet. */
  get witnesses(): readonly NodeHost[] {
    const { members } = this
    const stride = Math.ceil(members.length / WITNESSES_MAX)
    return stride <= 1 ? members : members.filter(({ host }) => host.isOn).filter((_, index) => index % stride === 0)
  }

  /** The oldest host, which holds the authority and the backups. */
  get first(): NodeHost {
    return this.nodes[0] ?? this.named('n0')
  }

  named(name: string): NodeHost {
    const found = this.nodes.find((one) => one.name === name)
    if (found === undefined) throw this.simulation.fail('schedule', `the fleet has no node ${name}`)
    return found
  }

  /** Reads every node once. In a large fleet each is asked only for its own workloads, since all members list all. */
  views(): Views {
    const views = new Map<string, (WorkloadView & { readonly on: NodeHost })[]>()
    const read = (node: NodeView, name: string): readonly WorkloadView[] =>
      this.nodes.length <= 2 * WITNESSES_MAX
        ? node.workloads()
        : node.ownership.allKnown(name).flatMap((one) => node.workloads(one.workload))
    for (const on of this.nodes)
      for (const view of on.peek((node) => read(node, on.name)) ?? []) views.set(view.id, [...(views.get(view.id) ?? []), { ...view, on }])
    return views
  }

  /** A member on which a command can be typed now, if there is one. */
  anyMember(): NodeHost {
    return this.random.pick(this.members.filter(({ isUp }) => isUp)) ?? this.random.pick(this.members) ?? this.first
  }

  /** Starts all nodes. */
  async form(): Promise<void> {
    const { first, members, nodes } = this
    const voters = members.slice(0, this.options.voters)
    const learners = members.slice(voters.length)
    if (!this.options.identities) {
      const peers = voters.map(({ address, name }) => `--peer ${name}=${address}`).join(' ')
      const group = `--group ${voters.map(({ name }) => name).join()} ${peers}`
      for (const node of nodes)
        if (!learners.includes(node)) this.#start(node, node.isMember ? group : node === first ? '' : `--join ${first.address}`)
      while (learners.length > 0) await this.#addLearners(learners.splice(0, LEARNERS_AT_ONCE), peers)
      return
    }
    if (learners.length > 0) throw this.simulation.fail('schedule', 'a fleet with learners has no identities')
    await this.must(first, `trust init --cluster lab --group --node-id ${first.name} ${IDENTITY}`)
    this.#start(first, '')
    await this.until('the first node has started', 30_000, () => !first.isUp && 'it has not')
    const join = async (node: NodeHost): Promise<void> => {
      await this.#enrol(node, node.isMember ? '--group' : '--domain trusted')
      this.#start(node, `--join ${first.address}`)
    }
    await Promise.all(nodes.slice(1).map(join))
    await Promise.all(this.applications.map((application) => this.#enrol(application, '--domain trusted')))
  }

  newHost(): NodeHost {
    const name = `n${this.#named++}`
    const product = this.options.released?.includes(name) ? this.products.released : this.products.today
    if (product === undefined) throw new Error(`${name} runs the last release, and the run was given no checkout of that`)
    const node = new NodeHost(this.#parts, name, product)
    // The last release does not sync the names of its new directories.
    node.host.disk.syncsAllNames = Boolean(this.options.released?.length)
    this.nodes.push(node)
    return node
  }

  /** Starts a node on a new host, which waits until the group adds it. */
  async addSpare(): Promise<NodeHost> {
    const contact = this.options.identities ? this.first : this.anyMember()
    const spare = this.newHost()
    if (this.options.identities) await this.#enrol(spare, '--domain trusted')
    if (this.options.identities && this.options.released?.length) {
      // The last release does not tell a client of a new member.
      const { stdout: input } = await this.must(this.first, `trust export ${IDENTITY}`)
      await Promise.all(this.applications.map((application) => this.must(application, `trust add - ${IDENTITY}`, input)))
    }
    this.#start(spare, `--group - --join ${contact.address}`)
    await this.until(`${spare.name} has started`, 30_000, () => !spare.isUp && 'it has not')
    return spare
  }

  /** Takes a host out of the fleet, and leaves it off. */
  giveUp(node: NodeHost): void {
    this.story.tell(`${node.name} is switched off for good`)
    // A host that has stored no address of a survivor could not be told that it was given up.
    node.host.disk.commitJournal()
    this.givenUp.push({ node, peers: this.members, switchOn: node.cutPower() })
    this.nodes.splice(this.nodes.indexOf(node), 1)
  }

  /** Types a command that has no reason to fail. */
  async must(on: NodeHost, line: string, input?: string): Promise<Outcome> {
    const outcome = await on.dwcp(line, input === undefined ? {} : { input })
    const command = line.split(' ').slice(0, 2).join(' ')
    if (outcome.code !== 0) throw this.simulation.fail(`dwcp ${command}`, `"dwcp ${command}" fails on ${on.name}: ${outcome.text.trim()}`)
    return outcome
  }

  /** Waits until `whyNot` names no reason, and fails the run with that reason if it takes longer than `limitMs`. */
  async until(what: string, limitMs: number, whyNot: WhyNot, pollMs: number = POLL_MS): Promise<void> {
    const { simulation } = this
    const startMs = simulation.nowMs
    for (let why = await whyNot(); why; why = await whyNot()) {
      if (simulation.nowMs - startMs >= limitMs)
        throw simulation.fail(what, `it is not true after ${limitMs / 1000} s that ${what}: ${why}`)
      await simulation.sleep(pollMs)
    }
    this.story.tell(`${what} after ${((simulation.nowMs - startMs) / 1000).toFixed(1)} s`)
  }

  async #addLearners(learners: readonly NodeHost[], peers: string): Promise<void> {
    for (const learner of learners) this.#start(learner, `--group - ${peers}`)
    await this.until(`${learners.length} more nodes have started`, 60_000, () => [this.first, ...learners].find(({ isUp }) => !isUp)?.name)
    await this.until('they are members', 120_000, async () => {
      const { code, text } = await this.first.dwcp(`cluster add --learner ${learners.map(({ name }) => name).join(' ')}`)
      return code === 0 ? undefined : text
    })
  }

  async #enrol(node: NodeHost, flags: string): Promise<void> {
    const { stdout: token } = await this.must(this.first, `trust invite --node-id ${node.name} ${flags} ${IDENTITY}`)
    await this.must(node, `trust join ${token.trim()} ${this.first.address} --node-id ${node.name} ${IDENTITY}`)
  }

  #start(node: NodeHost, flags: string): void {
    const security = this.options.identities ? IDENTITY : `--node-id ${node.name} --plaintext trusted-network`
    node.flags = [security, this.options.flags ?? '--mode datacenter', flags].filter((part) => part !== '').join(' ')
    node.start()
  }
}
