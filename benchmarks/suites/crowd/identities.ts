import { join } from 'node:path'
import { enroll, foundCluster, installBundle, openIdentity } from '@dwcp/core'

/** Founds a cluster and enrolls the other nodes. The identity of each is in the folder `id-NAME` of `root`. */
export async function makeIdentities(root: string, founder: string, others: readonly string[]): Promise<void> {
  const folderOf = (id: string): string => join(root, `id-${id}`)
  await foundCluster(folderOf(founder), { cluster: 'crowd', nodeId: founder })
  for (const nodeId of others) {
    using identity = await openIdentity(folderOf(nodeId), { nodeId })
    await installBundle(folderOf(nodeId), (await enroll(folderOf(founder), await identity.request())).bundle)
  }
}
