#!/bin/bash
# Runs suite.sh with these arguments on an emulated host, and ends with its status.
set -euo pipefail
. "$(dirname "$0")/../emulated-host/host.sh"

# Debian builds SoftRoCE, but not SoftiWARP.
build_siw() {
  local release=$1 version=${1%-amd64}
  echo 'building SoftiWARP for it'
  download "linux-headers-$release" "linux-headers-$version-common" "linux-kbuild-$version" "linux-source-$SERIES"
  mkdir siw
  tar -xf "root/usr/src/linux-source-$SERIES.tar.xz" -C siw --strip-components=5 "linux-source-$SERIES/drivers/infiniband/sw/siw"
  make -s -C "root/usr/src/linux-headers-$version-common" O="$PWD/root/usr/src/linux-headers-$release" M="$PWD/siw" \
    CONFIG_RDMA_SIW=m CONFIG_DEBUG_INFO_BTF_MODULES= modules
  cp siw/siw.ko "root/lib/modules/$release/kernel/"
  rm -r siw
}

prepare_host dwcp-guest build_siw veth crc32_generic crc32c_generic rdma_ucm rdma_rxe siw
# With -icount the host's clock counts instructions, one for each nanosecond. A slow or busy processor then makes no time limit run out.
hardware=(-icount shift=0 -cpu Nehalem -m 3G)
run_on_host env DWCP_GUEST_TIMEOUT_MS="${DWCP_GUEST_TIMEOUT_MS:-120000}" bash scripts/verbs/suite.sh "$@"
