#pragma once

#include "../system/words.h"

namespace dwcp {

// Returns how many bytes from here on are equal, at most `most`.
inline size_t EqualBytes(const uint8_t* one, const uint8_t* other, size_t most) {
  size_t length = 0;
  // The inner loop has no branch, so that compilers can use vectors.
  for (; length + 64 <= most; length += 64) {
    uint64_t different = 0;
    for (size_t k = 0; k < 64; k += 8) different |= Load64(one + length + k) ^ Load64(other + length + k);
    if (different != 0) break;
  }
  for (; length + 8 <= most; length += 8) {
    const uint64_t different = Load64(one + length) ^ Load64(other + length);
    if (different != 0) return length + std::countr_zero(different) / 8;
  }
  while (length < most && one[length] == other[length]) ++length;
  return length;
}

// Does the same backwards, beginning with the bytes before these two places.
inline size_t EqualBytesBefore(const uint8_t* one, const uint8_t* other, size_t most) {
  size_t length = 0;
  for (; length + 8 <= most; length += 8) {
    const uint64_t different = Load64(one - length - 8) ^ Load64(other - length - 8);
    if (different != 0) return length + std::countl_zero(different) / 8;
  }
  while (length < most && one[-1 - static_cast<ptrdiff_t>(length)] == other[-1 - static_cast<ptrdiff_t>(length)]) ++length;
  return length;
}

}  // namespace dwcp
