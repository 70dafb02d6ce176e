import type { SignedItem, Signer } from '@dwcp/interface'
import { authorOf, type Rumour, signedBytes } from '../swim/messages.js'

const DOMAIN = 'dwcp.swim.rumour.1'

/** Signs this member's rumours, each only once, and verifies those of others. */
export class RumourSignatures {
  readonly #signer: Signer
  readonly #fleet: string
  readonly #signed = new WeakMap<Rumour, Rumour>()
  /** Each neighbour passes a rumour on, often before its first copy is verified. */
  readonly #underWay = new Map<string, Promise<boolean>>()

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
    const items = new Map<string, SignedItem>()
    const keys = rumours.map((rumour) => {
      const message = signedBytes(this.#fleet, rumour)
      const { signature } = rumour
      const key = `${message.length} ${Buffer.concat([message, signature]).toString('latin1')}`
      if (!this.#underWay.has(key)) items.set(key, { signer: authorOf(rumour), domain: DOMAIN, message, signature })
      return key
    })
    const batch = items.size === 0 ? Promise.resolve([]) : this.#signer.verify([...items.values()])
    for (const [index, key] of [...items.keys()].entries())
      this.#underWay.set(
        key,
        batch.then((all) => all[index] === true).finally(() => this.#underWay.delete(key)),
      )
    const verdicts = await Promise.all(keys.map(async (key) => this.#underWay.get(key)))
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
