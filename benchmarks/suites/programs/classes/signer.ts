const ALGORITHMS = {
  RS256: { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
  ES256: { name: 'ECDSA', hash: 'SHA-256', namedCurve: 'P-256' },
  Ed25519: { name: 'Ed25519' },
}
/** About the size of a login token. */
const MESSAGE = new Uint8Array(200).fill(7)

export type Scheme = 'RS256' | 'ES256' | 'Ed25519'

/** Signs and verifies with keys that it is given. Node runs the same file, so each can check the other's results. */
// oxlint-disable-next-line import/no-default-export -- A program is the default export of its file.
export default class Signer {
  async sign(scheme: Scheme, pkcs8: Uint8Array<ArrayBuffer>, count: number): Promise<Uint8Array<ArrayBuffer>[]> {
    const key = await crypto.subtle.importKey('pkcs8', pkcs8, ALGORITHMS[scheme], false, ['sign'])
    const signatures: Uint8Array<ArrayBuffer>[] = []
    while (signatures.length < count) signatures.push(new Uint8Array(await crypto.subtle.sign(ALGORITHMS[scheme], key, MESSAGE)))
    return signatures
  }

  async verify(scheme: Scheme, spki: Uint8Array<ArrayBuffer>, signatures: readonly Uint8Array<ArrayBuffer>[]): Promise<void> {
    const key = await crypto.subtle.importKey('spki', spki, ALGORITHMS[scheme], false, ['verify'])
    for (const signature of signatures)
      if (!(await crypto.subtle.verify(ALGORITHMS[scheme], key, signature, MESSAGE))) throw new Error(`a signature of ${scheme} is refused`)
  }

  async derive(iterations: number): Promise<string> {
    const key = await crypto.subtle.importKey('raw', MESSAGE.subarray(0, 16), 'PBKDF2', false, ['deriveBits'])
    return new Uint8Array(await crypto.subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-256', salt: MESSAGE, iterations }, key, 256)).join()
  }
}
