#!/bin/bash
# Usage: run.sh CASE [--real-kvm]. Runs one case of cases.mjs on an emulated host, whose processor has AMD-V and whose kernel has KVM.
# Only --real-kvm uses the KVM of this host, since some that a cloud offers hang their guests.
set -euo pipefail
. "$(dirname "$0")/../emulated-host/host.sh"
CASES='move|throttle|backup|failover'
[[ "$*" =~ ^($CASES)( --real-kvm)?$ ]] || { echo "usage: npm run test:kvm -- $CASES [--real-kvm]" >&2; exit 2; }
cd "$root"

# The emulated host has no network, and is slow. So all that can be built before is built here.
DWCP_KERNEL=$(node packages/cli/dist/main.js kernel | tail -1)
guest=node_modules/.cache/dwcp-kvm-guest
mkdir -p $guest
gcc -O2 -Wall -Werror -static -s -o $guest/guest scripts/kvm/guest.c
command=(env "DWCP_KERNEL=$DWCP_KERNEL" node scripts/kvm/cases.mjs "$1" $guest)
[ $# = 1 ] || exec "${command[@]}"

prepare_host dwcp-kvm-host true kvm_amd
# The host takes its processor for one of 16 GHz, so its clock runs several times slower, and its nodes do not take each other for dead.
# Its timers then need a periodic tick. With -icount, which does the same for the tests of RDMA, it sometimes hangs under KVM.
kernel_words='tsc_early_khz=16000000 tsc=reliable clocksource=tsc nohz=off highres=off'
hardware=(-cpu max,la57=off -m 4G)
run_on_host "${command[@]}"
