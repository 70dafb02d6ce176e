#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace dwcp {

// Finds the page where some content was last seen: a set-associative table from 32 bits of a hash to the number of a page. The twin is
// src/pages/page-index.ts. Entries may be stale, and old ones are overwritten. So callers must compare the bytes, and a wrong answer costs
// only that comparison.
class PageIndex {
 public:
  static constexpr uint32_t kNone = 0xffffffff;

  // Returns a candidate, or kNone.
  uint32_t Find(uint32_t tag) const {
    if (slots_.empty()) return kNone;
    const size_t first = SetOf(tag);
    for (size_t slot = first; slot < first + kWays; ++slot) {
      if (slots_[slot].tag == tag && slots_[slot].number != kNone) return slots_[slot].number;
    }
    return kNone;
  }

  // `entries` is how many entries are in use now. The table grows only as far as these need, and not for stale ones.
  void Insert(uint32_t tag, uint32_t number, size_t entries) {
    if (slots_.empty()) Grow(kMinSlots);
    if (used_ * 2 >= slots_.size() && slots_.size() < entries * 2) Grow(slots_.size() * 2);
    Put(tag, number);
  }

 private:
  // A slot has 8 bytes, so that a set fills one cache line.
  static constexpr size_t kWays = 8;
  static constexpr size_t kMinSlots = 1024;

  struct Slot {
    uint32_t tag;
    uint32_t number;
  };

  void Grow(size_t slots) {
    std::vector<Slot> former = std::move(slots_);
    slots_.assign(slots, {0, kNone});
    used_ = 0;
    for (const Slot& held : former) {
      if (held.number != kNone) Put(held.tag, held.number);
    }
  }

  void Put(uint32_t tag, uint32_t number) {
    const size_t first = SetOf(tag);
    // This slot is overwritten if the set is full. Any choice will do that doesn't always hit the same slot.
    size_t chosen = first + number % kWays;
    for (size_t slot = first; slot < first + kWays; ++slot) {
      const Slot& held = slots_[slot];
      if (held.number == kNone || held.number == number || held.tag == tag) {
        chosen = slot;
        break;
      }
    }
    used_ += slots_[chosen].number == kNone;
    slots_[chosen] = {tag, number};
  }

  size_t SetOf(uint32_t tag) const { return (tag & (slots_.size() / kWays - 1)) * kWays; }

  std::vector<Slot> slots_;
  size_t used_ = 0;
};

}  // namespace dwcp
