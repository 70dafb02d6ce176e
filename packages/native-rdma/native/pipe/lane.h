#pragma once

#include <shared_mutex>

#include "../pages/page_batch.h"
#include "../stream/stream_seal.h"
#include "batch.h"
#include "tally.h"

namespace dwcp {

// The hashes of the pages that a receiver has from before, by their numbers. Those of pages that it lacks are all zeros.
using KnownPages = std::vector<PageHash>;

// A receiver's baseline. Each of its pages serves only the first frame that lists it and is then freed, so that the workload's memory grows
// as the baseline shrinks. All threads may use it at once.
class ShrinkingBaseline {
 public:
  // `image` may be null.
  explicit ShrinkingBaseline(PageImage* image) : image_(image) {}

  // Returns false if the page is not there.
  bool Copy(uint32_t number, uint8_t* to);
  // Call this when all frames up to that of `batch` have been received.
  void Free(const Batch& batch);

 private:
  PageImage* const image_;
  std::shared_mutex mutex_;
};

// One TCP connection of a pipe, with the frames of docs/internals/wire/pipe.md. One thread at a time may use it.
class Lane {
 public:
  // Either both seals are given, and frames are encrypted, or neither. Without `may_pack`, which suits a lane within one
  // host, all pages are sent raw and through small buffers.
  Lane(int fd, std::unique_ptr<Seal> sealing, std::unique_ptr<Seal> opening, bool may_pack, const Bell& stop);

  // Sends a batch that has its hashes. An empty one ends the run on this lane.
  Outcome Send(const Batch& batch, uint32_t sequence, bool packs_well, Tally& tally);
  // Fills an empty batch with the next frame, which is verified. Its references have no contents yet. It stays empty at the end of a run.
  Outcome Receive(Batch& batch, uint32_t& sequence, ShrinkingBaseline& baseline, Tally& tally);

  // Tells the sender the hashes of the first region of an image, which may be null.
  Outcome Offer(const PageImage* image, Tally& tally);
  // Takes what Offer tells. It leaves out pages from `end_page` on.
  Outcome TakeOffer(KnownPages& known, uint64_t end_page, Tally& tally);

 private:
  enum class Kind : uint8_t { kPages = 1, kHashes = 2 };

  struct Head {
    uint32_t sequence;
    uint16_t count;
    Kind kind;
    uint8_t method;
    uint32_t body_bytes;
    // Covers the fields above, so that a damaged length is never waited for.
    uint32_t own_check;
    PageHash check;
  };

  struct Packing {
    PackMethod method = PackMethod::kRaw;
    int acceleration = 1;
  };

  Packing ChoosePacking();
  Outcome Pack(std::vector<iovec>& payload, Packing& packing, Buffer& packed);
  Outcome Unpack(const Head& head, size_t list_bytes, size_t full_pages, Batch& batch, const uint8_t*& pages);
  // `list` is the part of the body that the check covers as it is, and `hashes` stand for the payload.
  PageHash CheckOf(const Head& head, Bytes list, std::span<const PageHash> hashes);
  Outcome WriteFrame(Head head, Bytes list, std::span<const PageHash> hashes, std::span<const iovec> payload, Tally& tally);
  // Leaves the body in incoming_.
  Outcome ReadFrame(Head& head, Kind kind, Tally& tally);
  bool Open(uint8_t* record, size_t length);

  Connection socket_;
  const std::unique_ptr<Seal> sealing_;
  const std::unique_ptr<Seal> opening_;
  const bool may_pack_;
  const Bell& stop_;
  // How many batches in a row have found the socket nearly empty, or full.
  uint64_t dry_streak_ = 0;
  uint64_t full_streak_ = 0;
  // These grow to the longest frame so far.
  std::vector<uint8_t> incoming_;
  std::vector<uint8_t> outgoing_;
  std::vector<uint8_t> checked_;
};

}  // namespace dwcp
