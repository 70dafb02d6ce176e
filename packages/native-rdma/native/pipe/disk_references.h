#pragma once

#include <deque>

#include "../stream/aes_gcm.h"
#include "batch.h"

// A frame may refer to a page of the receiver's disks instead of carrying it: docs/internals/wire/lacking.md. The reference has the page's
// place, and its name. A name is a GMAC under a secret key, so a guest cannot make one page stand for another.
namespace dwcp {

// Has the key of one pipe. All threads may use it at once.
class PageNamer {
 public:
  explicit PageNamer(const uint8_t* key) { std::copy_n(key, key_.size(), key_.begin()); }
  ~PageNamer() { Cleanse(key_.data(), key_.size()); }

  // Returns a cipher for one thread, or null if that fails.
  std::unique_ptr<AesGcm> Cipher() const;

 private:
  std::array<uint8_t, kGcmKeyBytes> key_;
};

// The sender's end: the place of each page that the disks seem to have.
class DiskIndex {
 public:
  static constexpr size_t kPlaceBits = 24;

  // Only the pages from `first_page` up to `end_page` are referred to.
  DiskIndex(const uint8_t* key, uint64_t first_page, uint64_t end_page) : namer_(key), first_page_(first_page), end_page_(end_page) {}

  // `hints` has the first 6 bytes of the hash of each place, or zeros. Call this once, before Refer.
  Outcome Fill(Bytes hints);
  // Turns the pages of a hashed batch into references where it can. All threads may call this at once.
  void Refer(Batch& batch) const;

 private:
  uint64_t* HomeOf(uint64_t hint) const;
  // Returns the slot that has a hint, or the free one where it belongs. It gives up with null, since a guest can choose hints that crowd.
  uint64_t* Find(uint64_t hint) const;

  const PageNamer namer_;
  const uint64_t first_page_;
  const uint64_t end_page_;
  // A slot has the low bits of a hint above its place, or is 0.
  Buffer slots_;
  uint64_t homes_ = 0;
};

// The receiver's end. A page whose place cannot be read in time, or has another name, is missing until a later frame brings it.
class ReferredPages {
 public:
  static constexpr size_t kClusterPages = 16;

  // The threads together may wait `page_wait_ns` for each page that they find, and `longest_wait_ns` beyond that. Afterwards they read no more.
  ReferredPages(const uint8_t* key, uint64_t end_page, int64_t page_wait_ns, int64_t longest_wait_ns)
      : namer_(key), page_wait_ns_(page_wait_ns), longest_wait_ns_(longest_wait_ns), left_ns_(longest_wait_ns), is_missing_(end_page) {}

  // These three must not be called during a run. Add gives the next clusters of places their offsets in a file, of which 0 stands for none.
  void Add(int fd, std::span<const double> offsets);
  // Refuses all further references, and returns the missing pages in ascending order.
  std::vector<uint32_t> End();
  // How many pages have been found, and how many are missing.
  std::array<uint32_t, 2> counts() const { return {found_, missing_}; }

  // These two do the work of a sink's Resolve and Admit.
  Outcome Resolve(Batch& batch);
  void Note(const Batch& batch);

 private:
  struct Location {
    int fd;
    off_t offset;
    auto operator<=>(const Location&) const = default;
  };

  // Reads the references into their rooms, and returns those for which that has worked.
  std::vector<const Reference*> Read(const Batch& batch);

  const PageNamer namer_;
  const int64_t page_wait_ns_;
  const int64_t longest_wait_ns_;
  std::atomic<int64_t> left_ns_;
  std::atomic<bool> is_slow_{false};
  std::deque<Descriptor> files_;
  std::vector<Location> clusters_;
  std::vector<bool> is_missing_;
  uint32_t found_ = 0;
  uint32_t missing_ = 0;
  bool has_ended_ = false;
};

std::unique_ptr<PageSource> ReferringSource(std::shared_ptr<PageSource> source, std::shared_ptr<const DiskIndex> index);
// `sink` gets zeros for a page that is missing.
std::unique_ptr<PageSink> ResolvingSink(std::shared_ptr<PageSink> sink, std::shared_ptr<ReferredPages> referred);

}  // namespace dwcp
