/** The processor time of each kind of work, in milliseconds. */
export interface Costs {
  /** A callback of the event loop, with all that DWCP does in it and the small system calls that it makes. */
  readonly event: number
  /** One slice of a program. */
  readonly programCall: number
  readonly fileCall: number
  readonly fileByte: number
  /** For the sender, and again for the receiver. */
  readonly sentByte: number
  readonly hashedByte: number
  /** Of a WebAssembly module. */
  readonly compiledByte: number
  /** Making or verifying one. */
  readonly signature: number
  /** For each end of a TLS connection. */
  readonly handshake: number
  /** The start of a worker thread. */
  readonly thread: number
  /** The start of a `dwcp` command. */
  readonly process: number
}

/** Measured by `node packages/sim/scripts/measure-costs.mjs`, with Node 20 on two virtual cores of a Xeon at 2.0 GHz. */
export const COSTS: Costs = {
  event: 0.51,
  programCall: 0.56,
  fileCall: 0.057,
  fileByte: 4e-7,
  sentByte: 1e-6,
  hashedByte: 3.3e-6,
  compiledByte: 6e-5,
  signature: 0.12,
  handshake: 7.4,
  thread: 67,
  process: 430,
}
