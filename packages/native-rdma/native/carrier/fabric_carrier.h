#pragma once

#include "../fabric/fabric_endpoint.h"
#include "ring_carrier.h"

#ifdef DWCP_HAS_FABRIC

namespace dwcp {

// Makes one end of a carrier over RDMA. All carriers of one local address share an endpoint, which stays until the process exits. The
// first call blocks while that is opened. With `takes_any_device`, the first device serves if none has the address. Returns null and sets
// `problem` if it can't.
std::unique_ptr<RingCarrier> PrepareFabricCarrier(const std::string& provider, const std::string& host, bool takes_any_device,
                                                  std::string& problem);

}  // namespace dwcp

#endif
