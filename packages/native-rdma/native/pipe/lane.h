#pragma once

#include "../pages/page_batch.h"
#include "../stream/stream_seal.h"
#include "batch.h"
#include "tally.h"

namespace dwcp {

// The hashes of the pages that a receiver has from before, by their numbers. Those of pages that it lacks are all zeros.
using KnownPages = std::vector<PageHash>;

// One TCP connection of a pipe, with the frames of docs/wire/pipe.md. One thread at a time may use it.
class Lane {
 public:
  // Either both seals are given, and frames are encrypted, or neither. Without `may_pack`, all pages are sent raw.
  Lane(int fd, std::unique_ptr<Seal> sealing, std::unique_ptr<Seal> opening, bool may_pack, const Bell& stop);

  // Sends a batch that has its hashes. An empty one ends the run on this lane. `known` may be null.
  Outcome Send(const Batch& batch, uint32_t sequence, const KnownPages* known, Tally& tally);
  // Fills an empty batch with the next frame, which is verified. It stays empty at the end of a run. `image` may be null.
  Outcome Receive(Batch& batch, uint32_t& sequence, const PageImage* image, Tally& tally);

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

  PackMethod ChooseMethod() const;
  Outcome Pack(std::vector<iovec>& payload, PackMethod& method, Buffer& packed);
  Outcome Unpack(const Head& head, size_t full_pages, Batch& batch, const uint8_t*& pages);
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
  // These grow to the longest frame so far.
  std::vector<uint8_t> incoming_;
  std::vector<uint8_t> outgoing_;
  std::vector<uint8_t> checked_;
};

// Sets the hashes of a batch, and turns the contents that are all zeros into null.
void HashBatch(Batch& batch);

}  // namespace dwcp
