import { inspectHost, type MachineHost } from '@dwcp/core/machines'
import { type CheckDefinition, missing, ok, warning } from './check.js'

/** QEMU before 9.0 can corrupt a guest’s RAM when it migrates under software emulation (fixed by 03bfc2188f06). */
const FIRST_GOOD_QEMU = 9

/** Checks what virtual machines need. */
export function machineChecks(): readonly CheckDefinition[] {
  let host: Promise<MachineHost> | undefined
  return [
    { id: 'qemu', title: 'QEMU', find: async () => checkQemu(await (host ??= inspectHost())) },
    { id: 'kvm', title: 'KVM', find: async () => checkKvm(await (host ??= inspectHost())) },
  ]
}

export function checkQemu({ accelerator, problem, version = '' }: MachineHost): ReturnType<typeof ok> {
  if (problem !== undefined) return missing(problem, 'only virtual machines need it; on Debian 12, bookworm-backports has a newer one')
  if (accelerator === 'kvm' || Number.parseInt(version, 10) >= FIRST_GOOD_QEMU) return ok(`version ${version}`)
  return warning(
    `version ${version}: under emulation it corrupts a moving guest’s RAM if that is a multiple of 256 KiB, so such machines are refused`,
    'add 8 KiB to "memory" in the definition, or use QEMU 9.0 or later (Debian 12: bookworm-backports), or KVM',
  )
}

export function checkKvm({ whyNoKvm }: MachineHost): ReturnType<typeof ok> {
  if (whyNoKvm === undefined) return ok('virtual machines run on the processor itself')
  return missing(whyNoKvm, 'virtual machines are emulated, which is many times slower; KVM needs VT-x or AMD-V, and access to /dev/kvm')
}
