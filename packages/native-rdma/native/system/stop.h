#pragma once

#include <atomic>

#include "outcome.h"

namespace dwcp {

// Makes the job on this thread stoppable while this is in scope. The caller stops it by setting `word` to another value than 0, and must
// keep `word` that long.
struct StopScope {
  explicit StopScope(int32_t* word) { current = word; }
  ~StopScope() { current = nullptr; }
  StopScope(const StopScope&) = delete;

  static inline thread_local int32_t* current = nullptr;
};

// Returns whether the job on this thread has been told to stop. This costs two loads. Kernels ask at least every 20 ms or so, and then
// return Stopped().
inline bool IsStopped() {
  return StopScope::current != nullptr && std::atomic_ref(*StopScope::current).load(std::memory_order_relaxed) != 0;
}
inline Outcome Stopped() { return Outcome::Failed(Fault::kStopped, "it was told to stop"); }

}  // namespace dwcp
