import type { Signer } from '@dwcp/interface'
import { authorOf, type Rumour, signedBytes } from '../swim/messages.js'

const DOMAIN = 'dwcp.swim.rumour.1'

/** Signs this member's rumours, each only once, and verifies those of others. */
export class RumourSignatures {
  readonly #signer: Signer
  readonly #fleet: string
  readonly #signed = new WeakMap<Rumour, Rumour>()

  constructor(signer: Signer, fleet: string) {
    this.#signer = signer
    this.#fleet = fleet
  }

  /** Adds the missing signatures. Only this member's own rumours lack one, since all others were verified. */
  sign(rumours: readonly Rumour[]): Promise<Rumour[]> {
    return Promise.all(
      rumours.map(async (rumour) => {
        if (rumour.signature.length > 0) return rumour
        const signed = this.#signed.get(rumour) ?? {
          ...rumour,
          signature: await this.#signer.sign(DOMAIN, signedBytes(this.#fleet, rumour)),
        }
        this.#signed.set(rumour, signed)
        return signed
      }),
    )
  }

  /** Keeps the rumours that their authors have signed. A failure blames nobody: the author may not be admitted here yet. */
  async verified(rumours: readonly Rumour[]): Promise<Rumour[]> {
    const verdicts = await this.#signer.verify(
      rumours.map((rumour) => ({
        signer: authorOf(rumour),
        domain: DOMAIN,
        message: signedBytes(this.#fleet, rumour),
        signature: rumour.signature,
      })),
    )
    return rumours.filter((_, index) => verdicts[index])
  }

  /** Signs an own rumour again if its key was replaced or its certificate has expired. @returns whether that has helped. */
  async signAgainIfStale(rumour: Rumour): Promise<boolean> {
    const signed = this.#signed.get(rumour)
    if (!signed || (await this.verified([signed])).length > 0) return false
    this.#signed.delete(rumour)
    return (await this.verified(await this.sign([rumour]))).length > 0
  }
}
