#pragma once

#include <bit>
#include <cstring>

#include "outcome.h"

namespace dwcp {

static_assert(std::endian::native == std::endian::little, "the formats are little-endian, and words are copied as they are");

// These need no alignment.
template <class Word>
Word Load(const uint8_t* at) {
  Word value;
  std::memcpy(&value, at, sizeof(value));
  return value;
}
inline uint64_t Load64(const uint8_t* at) { return Load<uint64_t>(at); }
inline uint32_t Load32(const uint8_t* at) { return Load<uint32_t>(at); }
inline void Store32(uint8_t* at, uint32_t value) { std::memcpy(at, &value, sizeof(value)); }
inline void Store64(uint8_t* at, uint64_t value) { std::memcpy(at, &value, sizeof(value)); }

// JavaScript counts exactly up to this number. Its twins of the decoders must refuse the same input.
constexpr int64_t kMaxNumber = (int64_t{1} << 53) - 1;

// Reads what a peer wrote. The functions return false or null if the bytes end early or a number is too large.
class VarintReader {
 public:
  explicit VarintReader(Bytes bytes) : bytes_(bytes) {}

  bool Varint(uint64_t& value) {
    value = 0;
    for (int shift = 0; shift < 56 && at_ < bytes_.length; shift += 7) {
      const uint8_t byte = bytes_.data[at_++];
      value |= static_cast<uint64_t>(byte & 127) << shift;
      if (byte < 128) return value <= static_cast<uint64_t>(kMaxNumber);
    }
    return false;
  }

  bool Zigzag(int64_t& value) {
    uint64_t raw;
    if (!Varint(raw)) return false;
    value = static_cast<int64_t>(raw >> 1 ^ (0 - (raw & 1)));
    return true;
  }

  const uint8_t* Take(uint64_t length) {
    if (length > bytes_.length - at_) return nullptr;
    at_ += length;
    return bytes_.data + at_ - length;
  }

  size_t left() const { return bytes_.length - at_; }
  bool AtEnd() const { return at_ == bytes_.length; }

 private:
  Bytes bytes_;
  size_t at_ = 0;
};

}  // namespace dwcp
