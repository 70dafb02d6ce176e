export interface Signer {
  sign(): string
  signAndFail(): void
  /** The signatures so far, without those that are wrong. */
  verified(): string[]
}

/** The source of such a class, for `buildSource`. */
export const SIGNER = `const ES256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }
export default class {
  static sleeps = SLEEPS
  pair = null
  signatures = []
  async sign() {
    this.pair ??= await crypto.subtle.generateKey(ES256, false, ['sign', 'verify'])
    this.signatures.push(new Uint8Array(await crypto.subtle.sign(ES256, this.pair.privateKey, Uint8Array.of(1))).toHex())
    return this.signatures.at(-1)
  }
  signAndFail() {
    void crypto.subtle.sign(ES256, this.pair.privateKey, Uint8Array.of(1))
    this.tooLarge = new ArrayBuffer(2 ** 30)
  }
  async verified() {
    const verdicts = this.signatures.map((hex) => crypto.subtle.verify(ES256, this.pair.publicKey, Uint8Array.fromHex(hex), Uint8Array.of(1)))
    return (await Promise.all(verdicts)).flatMap((isValid, at) => (isValid ? this.signatures[at] : []))
  }
}`
