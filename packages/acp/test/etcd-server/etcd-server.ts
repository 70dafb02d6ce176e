// Starts real etcd members on loopback, each with its own directory.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { reservePort } from '@dwcp/sim'

export const isInstalled: boolean = spawnSync('etcd', ['--version']).status === 0

if (!isInstalled) {
  const problem = 'NOT TESTED OVER ETCD: there is no etcd here (apt-get install etcd-server)'
  if (process.env['CI'] === 'true') throw new Error(problem)
  process.stderr.write(`${problem}\n`)
}

const READY = 'ready to serve client requests'

export interface EtcdServer extends AsyncDisposable {
  /** The members' endpoints, in order. */
  readonly endpoints: readonly string[]
  /** Adds a member without a vote. Resolves to its endpoint. */
  addLearner(): Promise<string>
  signal(member: number, signal: NodeJS.Signals): void
  /** Copies the data of the only member. The result restarts it with that copy. */
  save(): Promise<() => Promise<void>>
}

/** Resolves when all members answer. */
export async function startEtcd(amount: number, flags: readonly string[] = [], scheme: 'http' | 'https' = 'http'): Promise<EtcdServer> {
  const directory = await mkdtemp(join(tmpdir(), 'dwcp-etcd-'))
  const ports = await reservePorts(amount * 2)
  const members = Array.from({ length: amount }, (_, at) => ({
    name: `m${at}`,
    client: `${scheme}://127.0.0.1:${ports[at]}`,
    peer: `http://127.0.0.1:${ports[amount + at]}`,
  }))
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(',')
  const start = ({ name, client, peer }: (typeof members)[number], group: readonly string[]): ChildProcess => {
    const addresses = ['--listen-client-urls', client, '--advertise-client-urls', client, '--listen-peer-urls', peer]
    const place = ['--name', name, '--data-dir', join(directory, name), '--initial-advertise-peer-urls', peer]
    return spawn('etcd', [...place, ...addresses, ...group, ...flags], { stdio: ['ignore', 'ignore', 'pipe'] })
  }
  const processes = members.map((member) => start(member, ['--initial-cluster', cluster]))
  const killAll = async (): Promise<void> => {
    for (const child of processes) {
      if (child.exitCode !== null || child.signalCode !== null) continue
      const ended = once(child, 'exit')
      child.kill('SIGKILL')
      await ended
    }
  }
  await Promise.all(processes.map(ready))
  return {
    endpoints: members.map(({ client }) => client),
    async addLearner() {
      const [client, peer] = (await reservePorts(2)).map((port) => `http://127.0.0.1:${port}`)
      if (client === undefined || peer === undefined) throw new RangeError('two ports')
      const body = JSON.stringify({ peerURLs: [peer], isLearner: true })
      const { status } = await fetch(`${members[0]?.client}/v3/cluster/member/add`, { method: 'POST', body })
      if (status !== 200) throw new Error(`etcd took no learner: ${status}`)
      const learner = start({ name: 'learner', client, peer }, [
        '--initial-cluster',
        `${cluster},learner=${peer}`,
        '--initial-cluster-state',
        'existing',
      ])
      processes.push(learner)
      await ready(learner)
      return client
    },
    signal: (member, signal) => void processes[member]?.kill(signal),
    async save() {
      const data = join(directory, 'm0')
      const saved = join(directory, 'saved')
      const restart = async (from: string, to: string): Promise<void> => {
        await killAll()
        await rm(to, { recursive: true, force: true })
        await cp(from, to, { recursive: true })
        processes.push(...members.map((member) => start(member, ['--initial-cluster', cluster])))
        await Promise.all(processes.slice(-1).map(ready))
      }
      await restart(data, saved)
      return () => restart(saved, data)
    },
    async [Symbol.asyncDispose]() {
      await killAll()
      await rm(directory, { recursive: true })
    },
  }
}

async function ready({ stderr }: ChildProcess): Promise<void> {
  if (stderr === null) throw new Error('etcd was started without its log')
  let log = ''
  await new Promise<void>((resolve, reject) => {
    stderr.on('data', (bytes) => {
      if (log.includes(READY)) return
      log += String(bytes)
      if (log.includes(READY)) resolve()
    })
    stderr.on('end', () => reject(new Error(`etcd ended: ${log}`)))
  })
}

function reservePorts(amount: number): Promise<readonly number[]> {
  return Promise.all(Array.from({ length: amount }, () => reservePort()))
}
