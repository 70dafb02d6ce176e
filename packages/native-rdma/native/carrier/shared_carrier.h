#pragma once

#include <memory>
#include <string>

#include "ring_carrier.h"

namespace dwcp {

// Returns why this system has no shared-memory carrier, or an empty string.
std::string SharedCarrierProblem();

// Makes one end of a carrier between two processes of one user in one network namespace. The called end must join first. Returns null and
// sets `problem` if it can't.
std::unique_ptr<RingCarrier> PrepareSharedCarrier(bool is_caller, std::string& problem);

}  // namespace dwcp
