#pragma once

#include "../system/grown.h"

namespace dwcp {

// The target from `at` on is the base from `source` on, except for the stretches where it is only similar.
struct DeltaCopy {
  size_t at;
  size_t source;
  size_t length;
  // The index of the first of these stretches in the matcher's list.
  size_t first_similar;
  size_t similar_count;
};

struct DeltaStretch {
  size_t at;
  size_t length;
};

inline size_t LengthOf(const Grown<DeltaStretch>& stretches) {
  size_t length = 0;
  for (const DeltaStretch& stretch : stretches) length += stretch.length;
  return length;
}

// The reference consists of pieces of this length.
constexpr size_t kPieceBytes = 64;

// Records which pieces of the base are copied. A piece counts only if one copy takes all of it.
class CopiedPieces {
 public:
  // Returns false if there is no memory.
  bool Reserve(size_t base_bytes, size_t piece_bytes = kPieceBytes) {
    piece_bytes_ = piece_bytes;
    base_bytes_ = base_bytes;
    count_ = (base_bytes + piece_bytes_ - 1) / piece_bytes_;
    // One more piece, which is never copied, ends every search.
    copied_.reset(static_cast<uint8_t*>(std::calloc(count_ + 1, 1)));
    return copied_ != nullptr;
  }

  void Mark(size_t source, size_t length) {
    const size_t first = (source + piece_bytes_ - 1) / piece_bytes_;
    const size_t end = (source + length) / piece_bytes_;
    if (first < end) std::memset(copied_.get() + first, 1, end - first);
  }

  bool Has(size_t source) const { return copied_.get()[source / piece_bytes_] != 0; }
  // Returns what isn't copied. Pieces that follow one another are one stretch.
  Grown<DeltaStretch> StretchesLeft() const {
    Grown<DeltaStretch> stretches;
    const uint8_t* copied = copied_.get();
    for (size_t piece = 0; piece < count_;) {
      const auto* left = static_cast<const uint8_t*>(std::memchr(copied + piece, 0, count_ + 1 - piece));
      const size_t first = left - copied;
      if (first >= count_) break;
      const auto* taken = static_cast<const uint8_t*>(std::memchr(left, 1, count_ - first));
      piece = taken != nullptr ? taken - copied : count_;
      const size_t at = first * piece_bytes_;
      stretches.Append({at, std::min(piece * piece_bytes_, base_bytes_) - at});
    }
    return stretches;
  }

 private:
  size_t base_bytes_ = 0;
  size_t piece_bytes_ = kPieceBytes;
  size_t count_ = 0;
  std::unique_ptr<uint8_t, Free> copied_;
};

}  // namespace dwcp
