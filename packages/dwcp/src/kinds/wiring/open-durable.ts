import { Gate } from '@dwcp/base/durable'
import { doubtCopies } from '../../durable/doubt-copies.js'
import { needsGroup } from '../../durable/durable-start.js'
import { DurableWorkloads } from '../../durable/durable-workloads.js'
import { storeCluster } from '../../durable/stored-cluster.js'
import { DurablePrograms, openProgramStore, type ProgramStoreParts } from '../../programs/durable/durable-programs.js'

/** Opens the copies of all drivers, and gives them to one life cycle. Nothing runs before its `start`. */
export async function openDurable(parts: ProgramStoreParts): Promise<DurablePrograms> {
  const { clock, dataDirectory, group, groupNames, kinds, transport } = parts
  const programs = new DurablePrograms(parts, await openProgramStore(parts), (hooks) => new DurableWorkloads(parts, hooks))
  const { life } = programs
  life.stores.add(programs.kind, programs)
  try {
    // The members that a recovery by hand leaves behind may have gone on without this one.
    const ids = life.stores.list().map(({ id }) => id)
    await storeCluster(dataDirectory, groupNames, () => doubtCopies(life, ids, []))
    for (const driver of kinds.drivers.filter((each) => group !== undefined || !needsGroup(each))) {
      const store = await driver.durability?.open({ transport, clock, createGate: () => new Gate() })
      if (store !== undefined) life.stores.add(driver.kind, store)
    }
    await life.repairDowngrade()
    await programs.formerStates.open()
    return programs
  } catch (error) {
    await life.stores[Symbol.asyncDispose]()
    throw error
  }
}
