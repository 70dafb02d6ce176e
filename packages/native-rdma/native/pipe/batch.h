#pragma once

#include <chrono>
#include <vector>

#include "../hash/hash.h"
#include "connection.h"

namespace dwcp {

constexpr size_t kPipePageBytes = 4096;
// The most pages of a batch, and so of a frame.
constexpr size_t kBatchPages = 256;
constexpr size_t kBatchBytes = kBatchPages * kPipePageBytes;
// Where a larger batch saves nothing, this size lets it stay in the cache from one stage to the next.
constexpr size_t kCachedPages = 64;

inline constexpr uint8_t kZeroPage[kPipePageBytes] = {};

// A page of a batch that the receiver reads from its own disks. Its hash is its name: disk_references.h.
struct Reference {
  // The index of the page in its batch.
  uint32_t index;
  uint32_t place;
  // At a receiver, the room for the page in the batch's buffer.
  uint8_t* room = nullptr;
};

// The pages that one thread takes through all stages.
struct Batch {
  // The number of the thread, from 0. A source or a sink may have a connection for each.
  size_t thread = 0;
  // Has kBatchBytes, and belongs to the thread.
  uint8_t* buffer = nullptr;
  std::vector<uint32_t> numbers;
  // Null stands for a page of zeros.
  std::vector<const uint8_t*> contents;
  std::vector<PageHash> hashes;
  // At a sender, the hashes of these pages in the receiver's baseline. It is empty if none is used.
  std::vector<PageHash> known;
  // Their indexes ascend.
  std::vector<Reference> references = {};
  // The number of its frame, which no other batch of its pipe has.
  uint32_t sequence = 0;
  // How many pages its run has taken before it.
  size_t place = 0;
  // How long Fill has waited for a disk, if it can tell.
  uint64_t waited_ns = 0;

  size_t size() const { return numbers.size(); }
  const uint8_t* ContentOf(size_t index) const { return contents[index] != nullptr ? contents[index] : kZeroPage; }
  // Returns the index behind the pages whose numbers follow that at `first` without a gap.
  size_t EndOfRange(size_t first) const {
    size_t end = first + 1;
    while (end < size() && numbers[end] == numbers[first] + (end - first)) ++end;
    return end;
  }
};

// Sets the hashes of a batch, and turns the contents that are all zeros into null.
void HashBatch(Batch& batch);

// When a run takes no further batch from its source.
struct RunEnd {
  const Bell& stop;
  const Bell* interrupt;
  std::chrono::steady_clock::time_point deadline;

  int LeftMs() const {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    return static_cast<int>(std::clamp<int64_t>(left.count(), 0, 1000));
  }
  bool IsDue() const { return stop.is_rung() || (interrupt != nullptr && interrupt->is_rung()) || LeftMs() == 0; }
};

class PageSource {
 public:
  virtual ~PageSource() = default;
  // Gives an empty batch the numbers of the next pages, or none if the run is over. One thread at a time calls this.
  virtual Outcome Claim(Batch& batch, const RunEnd& end) = 0;
  // Gives a claimed batch its contents, which nobody else changes. All threads may call this at once.
  virtual Outcome Fill(Batch& batch, const Bell& stop) = 0;
  // Follows Fill.
  virtual void Hash(Batch& batch) { HashBatch(batch); }
};

// Gets verified pages.
class PageSink {
 public:
  virtual ~PageSink() = default;
  // Gives a batch the contents of its references, before Admit. All threads may call this at once.
  virtual Outcome Resolve(Batch&) { return Corrupt("a frame refers to disks, which this run may not"); }
  // One thread at a time calls this, in the order in which the batches were claimed.
  virtual Outcome Admit(const Batch& batch, const Bell& stop) = 0;
  // Follows Admit. All threads may call this at once.
  virtual Outcome Write(const Batch& batch, const Bell& stop) = 0;
};

// A source of the pages that a list names.
class ListedSource : public PageSource {
 public:
  ListedSource(std::vector<uint32_t> numbers, size_t batch_pages) : numbers_(std::move(numbers)), batch_pages_(batch_pages) {}

  Outcome Claim(Batch& batch, const RunEnd&) final {
    const size_t count = std::min(batch_pages_, numbers_.size() - next_);
    batch.numbers.assign(numbers_.begin() + next_, numbers_.begin() + next_ + count);
    for (size_t index = 0; index < count; ++index) batch.contents.push_back(batch.buffer + index * kPipePageBytes);
    next_ += count;
    return {};
  }

 private:
  const std::vector<uint32_t> numbers_;
  const size_t batch_pages_;
  size_t next_ = 0;
};

// A sink whose threads write at once. The pages of a run must ascend, so that no two threads write the same one.
class AscendingSink : public PageSink {
 public:
  explicit AscendingSink(uint64_t end_page) : end_page_(end_page) {}

  Outcome Admit(const Batch& batch, const Bell&) override {
    for (const uint32_t number : batch.numbers) {
      if (number < next_ || number >= end_page_) return Corrupt("page " + std::to_string(number) + " is out of order or out of range");
      next_ = uint64_t{number} + 1;
    }
    return {};
  }

 private:
  const uint64_t end_page_;
  uint64_t next_ = 0;
};

}  // namespace dwcp
