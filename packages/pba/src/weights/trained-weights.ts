/** A trained network, as this package contains it. */
export interface TrainedWeights {
  /** The command that trained the weights. */
  readonly command: string
  /** The weights as little-endian float32, in base64. */
  readonly weights: string
  /** The initial stretch of the interval for each horizon, as logarithms. It is what links without training needed. */
  readonly stretches: readonly number[]
}
