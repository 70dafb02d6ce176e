#pragma once

#include "batch.h"

// Pages that the target of a move has found on its own disks. It tells the source their names, and the source leaves out each page that has
// its name. A name comes from BLAKE3 and a secret key, so a guest cannot make one page stand for another: docs/wire/lacking.md.
namespace dwcp {

// The target's end. It reads each page from its offset in a file, and gives names in the place of hashes. What cannot be read is zeros.
std::unique_ptr<PageSource> NamingSource(int fd, std::vector<uint32_t> numbers, std::vector<double> offsets, PageHash key);

// The source's end: the pages that the target has put in place. One thread at a time may use it.
class PlacedPages {
 public:
  static constexpr size_t kOrigins = 2;

  PlacedPages(uint64_t end_page, PageHash key) : key_(key), names_(end_page), states_(end_page) {}

  // `origin` is below kOrigins. Pages from `end_page` on are ignored.
  void Add(std::span<const uint32_t> numbers, Bytes names, size_t origin);
  // Says that the target will place no further page below `end_page`.
  void Settle(uint64_t end_page) { settled_end_ = end_page, is_awaited_ = false; }
  // Whether a page must wait, because the target may still place it. That is remembered until the next Settle.
  bool Awaits(uint64_t number) { return is_awaited_ = number >= settled_end_; }
  bool is_awaited() const { return is_awaited_; }
  bool Has(uint64_t number) const { return number < states_.size() && states_[number].is_placed; }
  // Takes the pages that the target has out of a batch, from index `first` on. The others are about to overwrite what it has placed.
  void Drop(Batch& batch, size_t first);
  // How many pages of each origin were left out, each counted once.
  const std::array<uint32_t, kOrigins>& counts() const { return counts_; }

 private:
  struct State {
    bool is_placed : 1;
    bool is_counted : 1;
    uint8_t origin : 1;
  };

  const PageHash key_;
  std::vector<PageHash> names_;
  std::vector<State> states_;
  std::array<uint32_t, kOrigins> counts_{};
  uint64_t settled_end_ = 0;
  bool is_awaited_ = false;
};

}  // namespace dwcp
