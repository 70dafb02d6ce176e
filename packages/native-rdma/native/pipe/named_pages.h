#pragma once

#include "batch.h"

// Pages that the target of a move has found on its own disks. It tells the source their names, and the source leaves out each page that has
// its name. A name comes from BLAKE3 and a secret key, so a guest cannot make one page stand for another: docs/internals/wire/lacking.md.
namespace dwcp {

// The target's end. It reads each page from its offset in a file, and gives names in the place of hashes. What cannot be read is zeros.
std::unique_ptr<PageSource> NamingSource(int fd, std::vector<uint32_t> numbers, std::vector<double> offsets, PageHash key);

// The source's end: the pages that the target may put in place. The name of a page may come before or after its content has been read. A
// page that was left out, and that the target turns out not to have, is owed. One thread at a time may use it.
class PlacedPages {
 public:
  static constexpr size_t kOrigins = 2;

  PlacedPages(uint64_t end_page, PageHash key) : key_(key), names_(end_page), states_(end_page) {}

  // Says that the target may place these pages. Those from `end_page` on are ignored.
  void Expect(std::span<const uint32_t> numbers);
  // Says that the target will not place these pages after all.
  void Withdraw(std::span<const uint32_t> numbers);
  // `origin` is below kOrigins. Returns false for a page that is not expected.
  bool Add(std::span<const uint32_t> numbers, Bytes names, size_t origin);
  // Until the first call, all pages are left out. After the one with `is_last`, none is expected or held.
  std::vector<uint32_t> TakeOwed(bool is_last);
  // Makes the pages from this one on wait.
  void HoldFrom(uint64_t number) { held_ = number, is_awaited_ = false; }
  // Whether a page must wait. That is remembered until it changes.
  bool Awaits(uint64_t number) { return is_awaited_ = !has_ended_ && number >= std::min<uint64_t>(held_, states_.size()); }
  bool is_awaited() const { return is_awaited_; }
  // Whether the target may have other content than zeros for a page, although the stream has had none.
  bool Has(uint64_t number) const { return number < states_.size() && states_[number].step != kUnknown; }
  // Takes the pages out of a batch, from index `first` on, that the target has or may still place.
  void Drop(Batch& batch, size_t first);
  // How many pages of each origin were left out for good, each counted once.
  const std::array<uint32_t, kOrigins>& counts() const { return counts_; }

 private:
  // The name of a page is the source's while it is kLeftOut, and the target's while it is kPlaced.
  enum Step : uint8_t { kUnknown, kExpected, kLeftOut, kPlaced, kOwed, kSent };

  struct State {
    Step step : 3;
    bool is_counted : 1;
    uint8_t origin : 1;
  };

  bool IsUnderWay(State state) const { return !has_ended_ && (state.step == kExpected || state.step == kLeftOut); }
  // Compares a name with the one that the other side has given. A page that differs takes the step `otherwise`.
  bool Matches(uint32_t number, const PageHash& name, Step otherwise);

  const PageHash key_;
  std::vector<PageHash> names_;
  std::vector<State> states_;
  std::array<uint32_t, kOrigins> counts_{};
  uint64_t held_ = 0;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_awaited_ = false;
};

}  // namespace dwcp
