export { type CarriedStream, type OpenCarriedPair, testCarrier } from './carrier.js'
export { type ClassLab, type ClassTraits, classCompliance } from './class-protocol.js'
export { type CounterCopy, createCounterDriver } from './durable-counter.js'
export { type Eventually, eventually, eventuallyWithin } from './eventually.js'
export { killQemusIn } from './left-processes.js'
export { type ProviderLab, providerCompliance } from './machine-provider.js'
export { createMemoryNetwork, type MemoryNetwork } from './memory-network.js'
export type { MemoryNetworkOptions, MemoryTransport } from './memory-transport.js'
export {
  createHostingMemoryDriver,
  createMemoryDriver,
  type HostingMemoryOptions,
  type MemoryDriverOptions,
  type MemoryWorkload,
} from './memory-workload.js'
export { type OwnershipLab, ownershipCompliance } from './ownership.js'
export { type TransportFixture, transportCompliance } from './transport.js'
export { type WorkloadLab, workloadCompliance } from './workload.js'
