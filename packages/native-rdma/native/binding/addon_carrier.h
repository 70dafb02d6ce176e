#pragma once

#include <napi.h>

#include <memory>

#include "../carrier/ring_carrier.h"

namespace dwcp {

// What the handle of a carrier holds. It is empty once the carrier is closed, or a stream has taken it.
using HeldCarrier = std::unique_ptr<RingCarrier>;

void ExportCarriers(Napi::Env env, Napi::Object exports);

}  // namespace dwcp
