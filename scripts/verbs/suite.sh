#!/bin/bash
# Runs in the guest: the tests of RDMA over SoftRoCE (rxe) and SoftiWARP (siw). Arguments such as `siw` or `rxe carriers` choose among them.
# A step fails unless the device has received its bytes, so a provider or a carrier that steps in for verbs cannot pass.
set -euo pipefail
HOST=10.9.0.1
MIB=1048576
# The most that a packet of RoCE carries.
PACKET_BYTES=4096
TRACING=/sys/kernel/tracing
chosen="$*"

# Neither driver counts bytes, so the kernel adds up what their receiving functions handle.
# Usage: count_bytes DEVICE PROBE CONDITION
count_bytes() {
  echo "$2" >> $TRACING/kprobe_events
  echo "hist:keys=common_type:vals=bytes if $3" > "$TRACING/events/kprobes/$1/trigger"
}
bytes() { awk '$1 == "{" { sum += $NF } END { printf "%.0f\n", sum }' "$TRACING/events/kprobes/$device/hist"; }
packets() { if [ "$device" = rxe ]; then cat /sys/class/infiniband/rxe0/ports/1/hw_counters/rcvd_pkts; else echo 0; fi; }

# Usage: step NAME LEAST_MIB MOST_MIB COMMAND…
step() {
  local name=$1 least=$2 most=$3 verdict=passed bytes packets received
  shift 3
  [[ "$device $name" = *"$chosen"* ]] || return 0
  bytes=$(bytes) packets=$(packets)
  "$@" 2>&1 | cat || verdict=FAILED
  bytes=$(($(bytes) - bytes)) packets=$(($(packets) - packets))
  ((bytes >= least * MIB && bytes <= most * MIB)) || verdict=FAILED
  received="$bytes bytes"
  if [ "$device" = rxe ]; then
    ((packets * PACKET_BYTES >= bytes)) || verdict=FAILED
    received+=" in $packets packets"
  fi
  echo "test:verbs: $device $name: $verdict; the device received $received, and $least to $most MiB are expected" | tee -a /run/verdicts
}

# Usage: tests PACKAGE ARGUMENTS…
tests() {
  (cd "packages/$1" && DWCP_RDMA_PROVIDER='verbs;ofi_rxm' DWCP_RDMA_HOST=$HOST ../../node_modules/.bin/vitest run \
    --maxWorkers=1 --reporter=verbose --hideSkippedTests --testTimeout="$DWCP_GUEST_TIMEOUT_MS" "${@:2}")
}

echo "test:verbs: Linux $(uname -r), Node $(node --version)"
ip link add v0 mtu 4500 type veth peer name v1 mtu 4500
ip address add $HOST/24 dev v0
ip link set v0 up
ip link set v1 up
count_bytes rxe 'p:rxe rdma_rxe:rxe_mr_copy bytes=$arg4:u32 outwards=$arg5:u32' 'outwards == 0'
count_bytes siw 'r:siw siw:siw_tcp_rx_data bytes=$retval:s32' 'bytes > 0'

for device in rxe siw; do
  rdma link add "${device}0" type "$device" netdev v0
  step migration 16 18 node packages/dwcp/test/rdma-migration.mjs $HOST $((16 * MIB))
  # These ranges are wide, because some tests keep sending until something happens.
  step endpoints 32 320 tests native-rdma test/rdma.test.ts
  step carriers 100 320 tests amst test/carrier-compliance.test.ts test/carriers.test.ts -t rdma
  rdma link delete "${device}0"
done
echo
[ -e /run/verdicts ] || { echo "test:verbs: there is no step \"$chosen\""; exit 2; }
cat /run/verdicts
! grep -q FAILED /run/verdicts
