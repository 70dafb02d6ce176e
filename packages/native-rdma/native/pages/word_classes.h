#pragma once

#include <array>

#include "../system/words.h"

// Changed words are sorted into classes by how many bytes they need. Small numbers, pointers and text are unlike each other, and each
// compresses best among its own kind. docs/internals/wire/hde.md § page delta has the format.
namespace dwcp {

constexpr size_t kWordClasses = 7;
// How many bytes of a word in each class are sent. The higher ones are zero.
constexpr std::array<uint8_t, kWordClasses> kClassBytes = {0, 1, 2, 3, 4, 6, 8};
// The class of a word with 0 to 8 significant bytes.
constexpr std::array<uint8_t, 9> kClassOf = {0, 1, 2, 3, 4, 5, 5, 6, 6};
// This class holds mostly addresses. Their first bytes are noise and their last ones hardly change, so each byte goes into a stream of its
// own.
constexpr size_t kSplitClass = 4;

inline size_t SignificantBytes(uint64_t word) { return (71 - static_cast<size_t>(std::countl_zero(word))) / 8; }

// Returns the low `bytes` bytes of the word at `from`. All 8 bytes there must be readable.
inline uint64_t LowBytes(const uint8_t* from, size_t bytes) {
  const uint64_t word = Load64(from);
  return bytes == 8 ? word : word & ((uint64_t{1} << (bytes * 8)) - 1);
}

}  // namespace dwcp
