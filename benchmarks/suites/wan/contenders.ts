import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Peer, startPeer } from '../../harness/process.js'
import type { Contender, Measurement } from '../../harness/suite.js'
import type { WanLab } from '../../wanlab/lab.js'
import { certificatesFor } from '../transport/certificates.js'
import type { WanConnect, WanListen, WanSent } from './end-process.js'
import type { Hold } from './in-lab.js'

const END = new URL('./end-process.js', import.meta.url)
const IPERF_PORT = '15201'
/** How long a peer is measured. BBR measures its shortest round trip twice in this time. */
export const PEER_SECONDS = 20

/** The size of a transfer, given by how long it takes at the physical limit. */
export interface WanTransfer {
  readonly limitBytesPerSecond: number
  readonly seconds: number
  /** Seconds at the beginning that do not count. */
  readonly settleSeconds: number
}

/** Sends one object by @dwcp/amst with its defaults and TLS, over a new session for each run. */
export async function amstContender(lab: WanLab, transfer: WanTransfer, hold: Hold): Promise<Contender> {
  const { sender, receiver, target } = await startEnds(lab, hold)
  const run = async (): Promise<Measurement> => {
    const bytes = Math.ceil(transfer.limitBytesPerSecond * transfer.seconds)
    const lost = await lossCounter(lab)
    await sender.ask({ method: 'connect', argument: target })
    const before = await receiver.ask<number>({ method: 'received' })
    const sent = sender.ask<WanSent>({ method: 'send', argument: { bytes } })
    await sleep(transfer.settleSeconds * 1000)
    const settled = await receiver.ask<number>({ method: 'received' })
    const settledMs = performance.now()
    const { retransmittedRatio } = await sent
    const seconds = (performance.now() - settledMs) / 1000
    const arrived = (await receiver.ask<number>({ method: 'received' })) - before
    if (arrived !== bytes) throw new Error(`${arrived} of ${bytes} bytes arrived`)
    return measurement((before + bytes - settled) / seconds, { resentRatio: retransmittedRatio, lostRatio: await lost() }, transfer)
  }
  return { name: 'amst, TLS', ours: true, run }
}

/** Sends for a fixed time, for links on which an object of a fixed size could take for ever. Every block is verified when it arrives. */
export async function timedContender(lab: WanLab, transfer: WanTransfer, hold: Hold, options: EndOptions): Promise<Contender> {
  const { sender, receiver, target } = await startEnds(lab, hold, options)
  const { settleSeconds, seconds } = transfer
  const run = async (): Promise<Measurement> => {
    const lost = await lossCounter(lab)
    await sender.ask({ method: 'connect', argument: target })
    const sending = sender.ask({ method: 'sendOn' })
    await sleep(settleSeconds * 1000)
    const settled = await receiver.ask<number>({ method: 'received' })
    const startMs = performance.now()
    await sleep((seconds - settleSeconds) * 1000)
    const rate = ((await receiver.ask<number>({ method: 'received' })) - settled) / ((performance.now() - startMs) / 1000)
    const { congestionControl, retransmittedRatio } = await sender.ask<WanSent>({ method: 'stop' })
    await sending
    if (congestionControl !== 'cubic') throw new Error(`streams had ${congestionControl}, where only cubic was to be there`)
    return measurement(rate, { resentRatio: retransmittedRatio, lostRatio: await lost() }, transfer)
  }
  return { name: 'amst, TLS', ours: true, run }
}

/** Runs iperf3, which neither checks integrity nor encrypts. */
export function iperfContender(
  lab: WanLab,
  streams: number,
  transfer: WanTransfer,
  congestionControl: CongestionControl = 'bbr',
): Contender {
  const run = async (): Promise<Measurement> => {
    const lost = await lossCounter(lab)
    const { settleSeconds, seconds } = transfer
    const times = [
      '-t',
      String(Math.max(1, Math.min(PEER_SECONDS, Math.round(seconds - settleSeconds)))),
      '-O',
      String(Math.round(settleSeconds)),
    ]
    const { end } = await iperf(lab, ['-C', congestionControl, '-P', String(streams), ...times])
    const resentRatio = (end.sum_sent.retransmits * MSS_BYTES) / end.sum_sent.bytes
    return measurement(end.sum_received.bits_per_second / 8, { resentRatio, lostRatio: await lost() }, transfer)
  }
  return { name: `iperf3 ${congestionControl} ×${streams}`, ours: false, run }
}

const MSS_BYTES = 1448

export interface IperfInterval {
  readonly streams: readonly { readonly snd_cwnd: number; readonly rtt: number }[]
  readonly sum: { readonly start: number; readonly seconds: number; readonly bytes: number; readonly retransmits: number }
}

interface IperfReport {
  readonly intervals: readonly IperfInterval[]
  readonly end: {
    readonly sum_sent: { readonly bytes: number; readonly retransmits: number }
    readonly sum_received: { readonly bits_per_second: number }
  }
}

interface Resent {
  readonly resentRatio: number
  /** The share of packets that the link dropped at random on the way to the receiver. */
  readonly lostRatio: number
}

export const goodput = (bytesPerSecond: number, { limitBytesPerSecond }: WanTransfer): Measurement => ({
  goodput: bytesPerSecond / 1e6,
  'of the limit': (100 * bytesPerSecond) / limitBytesPerSecond,
})

function measurement(bytesPerSecond: number, { resentRatio, lostRatio }: Resent, transfer: WanTransfer): Measurement {
  return {
    ...goodput(bytesPerSecond, transfer),
    'sent again': 100 * resentRatio,
    'beyond the loss': 100 * Math.max(0, resentRatio - lostRatio),
  }
}

/** Returns a function that tells which share of the packets the link has dropped at random since this call. */
async function lossCounter(lab: WanLab): Promise<() => Promise<number>> {
  const before = (await lab.stats()).ab
  return async () => {
    const { ab } = await lab.stats()
    return (ab.droppedByLoss - before.droppedByLoss) / Math.max(1, ab.inPackets - before.inPackets)
  }
}

export interface EndOptions {
  /** Words that come before the sender's own command line. */
  readonly sendWith?: readonly string[]
}

interface Ends {
  readonly sender: Peer
  readonly receiver: Peer
  readonly target: WanConnect
}

/** Starts a process on each side. The one on side b listens. */
async function startEnds(lab: WanLab, hold: Hold, { sendWith = [] }: EndOptions = {}): Promise<Ends> {
  const sender = hold(startPeer(END, (command) => lab.command('a', [...sendWith, ...command])))
  const receiver = hold(startPeer(END, (command) => lab.command('b', command)))
  const certificates = await certificatesFor(['sender', 'receiver'])
  const theirs = certificates.get('receiver')
  const ours = certificates.get('sender')
  if (theirs === undefined || ours === undefined) throw new TypeError('two certificates were asked for')
  const host = lab.address('b')
  const listening: WanListen = { host, tls: theirs }
  const { port } = await receiver.ask<{ readonly port: number }>({ method: 'listen', argument: listening })
  return { sender, receiver, target: { host, port, tls: ours } }
}

export type CongestionControl = 'bbr' | 'cubic'

/** Runs iperf3 from side a to side b. */
export async function iperf(lab: WanLab, options: readonly string[], port: string = IPERF_PORT): Promise<IperfReport> {
  const server = lab.spawn('b', ['stdbuf', '-oL', 'iperf3', '-s', '-1', '-p', port], { stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(server, 'exit')
  try {
    if (server.stdout === null) throw new TypeError('iperf3 has no output')
    for await (const line of createInterface({ input: server.stdout })) if (line.includes('listening')) break
    server.stdout.resume()
    const { stdout } = await lab.exec('a', ['iperf3', '-c', lab.address('b'), '-p', port, ...options, '-J'])
    return JSON.parse(stdout)
  } finally {
    server.kill()
    await ended
  }
}
