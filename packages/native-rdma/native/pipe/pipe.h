#pragma once

#include <deque>

#include "lane.h"

namespace dwcp {

// A run takes no further batch once it has so many pages. This bounds what a receiver allocates for its result.
constexpr size_t kRunPages = 1 << 16;

// Carries pages from a source to a sink, in runs. Each of its threads takes one batch after the other through all stages, and has a lane of
// its own. One run at a time is possible, and none after one has failed.
//
// The outcome of a run is kCounts 64-bit counts, then the hash of each page, then the 32-bit number of each, in the order of the source.
class Pipe {
 public:
  // Returns false if the system has no descriptors left.
  bool is_usable() const { return stop_.fd() >= 0 && interrupt_.fd() >= 0; }
  void AddLane(int fd, std::unique_ptr<Seal> sealing, std::unique_ptr<Seal> opening, bool may_pack) {
    lanes_.emplace_back(fd, std::move(sealing), std::move(opening), may_pack, stop_);
  }

  // With `known_end_page` above 0, the receiver's baseline is used up to that page. The first such run begins with its offer.
  Outcome Send(PageSource& source, uint64_t known_end_page, bool packs_well, int duration_ms);
  // `uses_baseline` must say what the sender has chosen. `image` is the baseline, which may be null, and is the same in all runs. It
  // loses each page that arrives.
  Outcome Receive(PageSink& sink, bool uses_baseline, PageImage* image);
  // Does both without lanes. Without a sink the pages are only hashed.
  Outcome Copy(PageSource& source, PageSink* sink, size_t threads, int duration_ms);

  // Makes the sender end its run after the batches that it has begun. Call Resume before the next.
  void Interrupt() { interrupt_.Ring(); }
  void Resume() { interrupt_.Clear(); }
  // Makes the run fail, and all later ones.
  void Stop() { stop_.Ring(); }

 private:
  Bell stop_;
  Bell interrupt_;
  std::deque<Lane> lanes_;
  KnownPages known_;
  bool has_offer_ = false;
  // The number of the next run's first frame.
  uint32_t sequence_ = 0;
};

}  // namespace dwcp
