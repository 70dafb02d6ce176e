#!/bin/bash
# Boots a guest kernel, runs suite.sh in it with these arguments, and ends with its status. The CPU is emulated, so no hypervisor is needed.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
root=$(realpath "$here/../..")
kernel=$root/node_modules/.cache/dwcp-guest
export PATH=$PATH:/usr/sbin:/sbin
bash "$here/kernel.sh" "$kernel"

job=$(mktemp -d)
trap 'rm -rf "$job"' EXIT
{
  printf 'export PATH=%q HOME=/root NO_COLOR=1 DWCP_GUEST_TIMEOUT_MS=%q\n' "$PATH" "${DWCP_GUEST_TIMEOUT_MS:-120000}"
  printf 'cd %q && exec bash' "$root"
  printf ' %q' "$here/suite.sh" "$@"
} > "$job/command"

# With -icount the guest's clock counts instructions, one for each nanosecond. A slow or busy host then makes no time limit run out.
qemu-system-x86_64 -machine q35 -accel tcg -icount shift=0 -cpu Nehalem -m 3G -nodefaults -no-user-config -display none -no-reboot \
  -kernel "$kernel/root/boot/vmlinuz-$(cat "$kernel/release")" -initrd "$kernel/initrd.cpio" -serial stdio \
  -append 'console=ttyS0 loglevel=3 panic=-1 mitigations=off cryptomgr.notests' -device virtio-rng-pci \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$job,mount_tag=job,security_model=none" < /dev/null
[ -s "$job/status" ] || { echo 'test:verbs: the guest ended before its tests did' >&2; exit 1; }
exit "$(cat "$job/status")"
