import type { UtilisationPolicy } from './utilisation.js'

/** The weights of a trained network, as this package contains them. */
export interface TrainedWeights {
  /** The command that trained them. */
  readonly command: string
  /** The share of GPUs that were allocated on workloads without training, in percent: with the network, and with the best rule. */
  readonly unseen: { readonly learned: number; readonly rule: number; readonly ruleName: UtilisationPolicy }
  /** The weights as little-endian float32, in base64. */
  readonly weights: string
}
