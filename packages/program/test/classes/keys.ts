type Method = (...values: unknown[]) => Promise<unknown>

/** Does what it is told with `crypto.subtle`. Its keys stay here, and the caller knows each as `{ slot }`. */
export default class Keys {
  keys: object[] = []

  async subtle(method: string, ...values: unknown[]): Promise<unknown> {
    try {
      const run = Reflect.get(crypto.subtle, method) as Method
      return {
        result: this.#outside(
          await run.apply(
            crypto.subtle,
            values.map((value) => this.#inside(value)),
          ),
        ),
      }
    } catch (thrown) {
      const { name, message } = thrown as Error
      return { error: name, message }
    }
  }

  describe(slot: number): unknown {
    const { type, extractable, algorithm, usages } = Object(this.keys[slot])
    return { type, extractable, algorithm, usages }
  }

  async churn(rounds: number): Promise<void> {
    const algorithm = { name: 'HMAC', hash: 'SHA-256' }
    for (let round = 0; round < rounds; round++) {
      const key = await crypto.subtle.importKey('raw', new Uint8Array(32), algorithm, false, ['sign', 'verify'])
      await crypto.subtle.verify(algorithm, key, await crypto.subtle.sign(algorithm, key, new Uint8Array(1)), new Uint8Array(2))
    }
  }

  #inside(value: unknown): unknown {
    const { slot, public: other } = Object(value)
    if (other !== undefined) return { ...Object(value), public: this.#inside(other) }
    return slot === undefined ? value : this.keys[slot]
  }

  #outside(value: unknown): unknown {
    const { privateKey, publicKey, usages } = Object(value)
    if (privateKey !== undefined) return { privateKey: this.#outside(privateKey), publicKey: this.#outside(publicKey) }
    return usages === undefined ? value : { slot: this.keys.push(Object(value)) - 1 }
  }
}
