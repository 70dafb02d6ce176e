import type { OperationCaller, Role } from '@dwcp/core'

/** Who has sent a request, as its token says. */
export interface ApiCaller extends Pick<OperationCaller, 'tenant'> {
  /** `token:<name>` or `oidc:<subject>`. */
  readonly user: string
  readonly role: Role
}
