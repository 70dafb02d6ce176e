/** One node of a build, started as an application starts it. This file loads nothing else, since the process is weighed from outside. */
import type * as Core from '@dwcp/core'
import type * as Security from '@dwcp/core/security'

const [, , core = '', id = '', membership = '', dataDirectory = '', seed = ''] = process.argv
const { startNode }: typeof Core = await import(core)
const { openIdentity, openTrustStore }: typeof Security = await import(new URL('security.js', core).href)
const security = { tls: await openIdentity(membership), trust: await openTrustStore(membership), membership }
const node = await startNode({ id, dataDirectory, join: [seed], ...security })
process.stdin.once('end', () => void node.close()).resume()
process.stdout.write('started\n')
