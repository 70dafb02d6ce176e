import { existsSync } from 'node:fs'
import { system } from '@dwcp/base'
import { findKernel, inspectHost, type MachineHost } from '@dwcp/core/internal/machines'
import { probeRdma } from '@dwcp/native-rdma'
import * as addon from './addon-checks.js'
import { checkBridges } from './bridge-check.js'
import { type Check, type CheckDefinition, runCheck } from './check.js'
import { checkCompiler, checkKernel, checkKvm, checkNode, checkQemu, checkStorage } from './host-checks.js'
import * as network from './network-checks.js'
import { checkProcessor } from './processor-check.js'

/** The other checks are about parts of Linux, so elsewhere they have no remedy. */
const ON_EACH_SYSTEM = ['node', 'zstd', 'lz4', 'xxh3', 'qemu', 'storage']

/** Runs all checks one after the other, so that they do not disturb each other's measurements. */
export async function examineHost(
  dataDirectory: string,
  nodeDirectories: readonly string[] = [],
  bridges?: readonly string[],
): Promise<readonly Check[]> {
  let host: Promise<MachineHost> | undefined
  const definitions: readonly CheckDefinition[] = [
    { id: 'node', title: 'Node.js', needed: true, find: checkNode },
    { id: 'zstd', title: 'zstd', find: addon.checkZstd },
    { id: 'lz4', title: 'LZ4', find: addon.checkLz4 },
    { id: 'xxh3', title: 'XXH3-128', find: addon.checkHash },
    { id: 'socket-options', title: 'socket options', find: addon.checkSocketOptions },
    { id: 'sealed-streams', title: 'sealed streams', find: addon.checkSealedStreams },
    { id: 'dirty-tracking', title: 'dirty pages', find: addon.checkTracking },
    { id: 'shared-memory', title: 'shared memory', find: addon.checkSharedMemory },
    { id: 'rdma', title: 'RDMA', find: () => addon.checkRdma(probeRdma(), process.env['DWCP_RDMA_PROVIDER']) },
    { id: 'bbr', title: 'BBR', find: network.checkBbr },
    { id: 'ktls', title: 'kernel TLS', find: network.checkKernelTls },
    { id: 'mptcp', title: 'MPTCP', find: network.checkMptcp },
    { id: 'namespaces', title: 'network namespaces', find: network.checkNamespaces },
    { id: 'tun', title: 'TUN device', find: network.checkTun },
    { id: 'compiler', title: 'compiler', find: checkCompiler },
    { id: 'qemu', title: 'QEMU', find: async () => checkQemu(await (host ??= inspectHost())) },
    { id: 'kvm', title: 'KVM', find: async () => checkKvm(await (host ??= inspectHost())) },
    { id: 'processor', title: 'processor for images', find: async () => checkProcessor(await (host ??= inspectHost()), nodeDirectories) },
    { id: 'bridges', title: 'bridges', find: () => checkBridges(bridges, nodeDirectories) },
    { id: 'kernel', title: 'kernel for images', find: () => checkKernel(findKernel(), existsSync('/etc/debian_version')) },
    { id: 'storage', title: 'data directory', needed: true, find: () => checkStorage(dataDirectory) },
  ]
  const checks: Check[] = []
  for (const each of definitions) if (system().isLinux || ON_EACH_SYSTEM.includes(each.id)) checks.push(await runCheck(each))
  return checks
}

export function hasEverythingNeeded(checks: readonly Check[]): boolean {
  return checks.every(({ needed, status }) => !needed || status !== 'missing')
}
