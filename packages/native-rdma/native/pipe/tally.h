#pragma once

#include <time.h>

#include <array>
#include <cstdint>

namespace dwcp {

// What a run counts. src/pipe/run-result.ts reads them in this order.
enum Count : size_t {
  kZeroPages,
  kUnchangedPages,
  kFullPages,
  // The bytes of payloads, in the order of PackMethod.
  kRawBytes,
  kLz4Bytes,
  kZstdBytes,
  kWireBytes,
  // The processor time of each stage. The end is the source or the sink, and only one thread at a time does its serial part.
  kSerialEndNs,
  kEndNs,
  kHashNs,
  kPackNs,
  kSealNs,
  kLaneNs,
  // Unlike those, this is time on the clock.
  kWaitedNs,
  kCounts,
};

// The counts of one thread.
class Tally {
 public:
  Tally() : last_ns_(ThreadNs()) {}

  void Add(Count count, uint64_t amount) { counts_[count] += amount; }
  // Gives a stage the processor time that the thread has used since the last call.
  void Spent(Count stage) {
    const uint64_t now_ns = ThreadNs();
    counts_[stage] += now_ns - last_ns_;
    last_ns_ = now_ns;
  }
  const std::array<uint64_t, kCounts>& counts() const { return counts_; }

 private:
  static uint64_t ThreadNs() {
    timespec now = {};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * uint64_t{1'000'000'000} + now.tv_nsec;
  }

  std::array<uint64_t, kCounts> counts_{};
  uint64_t last_ns_;
};

}  // namespace dwcp
