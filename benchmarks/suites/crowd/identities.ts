import { join } from 'node:path'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core/security'

const folderOf = (root: string, id: string): string => join(root, `id-${id}`)

/** Founds a cluster and enrolls the other nodes. The identity of each is in the folder `id-NAME` of `root`. */
export async function makeIdentities(root: string, founder: string, others: readonly string[]): Promise<void> {
  await foundCluster(folderOf(root, founder), { cluster: 'crowd', nodeId: founder })
  for (const nodeId of others) await admit(root, founder, nodeId)
}

export async function admit(root: string, founder: string, nodeId: string): Promise<void> {
  using identity = await openIdentity(folderOf(root, nodeId), { nodeId })
  await installBundle(folderOf(root, nodeId), (await enroll(folderOf(root, founder), await identity.request())).bundle)
}
