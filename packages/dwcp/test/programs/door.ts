import { createRemoteJWKSet, type JWTPayload, type JWTVerifyGetKey, jwtVerify } from 'jose'

let keys: JWTVerifyGetKey | undefined

// oxlint-disable-next-line import/no-default-export -- That is how a program names its class.
export default class Door {
  static startsOver: string[] = ['keys']

  async enter(issuer: string, audience: string, token: string): Promise<JWTPayload> {
    keys ??= createRemoteJWKSet(new URL(`${issuer}/jwks`))
    return (await jwtVerify(token, keys, { issuer, audience })).payload
  }
}
