import type { UtilisationPolicy } from './utilisation.js'
import { WASTE_INPUTS } from './waste-forecast.js'
import { WasteNetwork } from './waste-network.js'
import { waste } from './waste-weights.js'

let network: WasteNetwork | undefined

/** Returns the trained network of this package. It is loaded at the first call. */
export function loadWeights(): WasteNetwork {
  if (network !== undefined) return network
  const bytes = Buffer.from(waste.weights, 'base64')
  network = new WasteNetwork(
    WASTE_INPUTS,
    new Float32Array(bytes.length / 4).map((_, at) => bytes.readFloatLE(4 * at)),
  )
  return network
}

/** Returns the policy `learned` if it was better than every rule on workloads without training, and otherwise the best rule. */
export const autoPolicy = (): UtilisationPolicy => (waste.unseen.learned > waste.unseen.rule ? 'learned' : waste.unseen.ruleName)
