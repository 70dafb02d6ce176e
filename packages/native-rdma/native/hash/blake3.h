#pragma once

#include "../system/outcome.h"

namespace dwcp {

constexpr size_t kBlake3Bytes = 32;

// Computes BLAKE3 (O'Connor, Aumasson, Neves, Wilcox-O'Hearn 2020) without a key and with 32 bytes of output.
void Blake3(Bytes bytes, uint8_t* digest);

// Hashes each of some pieces that follow one another. For short pieces this is faster than hashing them one by one.
void Blake3Each(const uint8_t* bytes, const uint32_t* lengths, size_t count, uint8_t* digests);

// Hashes each of some pages of 4 KiB, which may lie anywhere.
void Blake3Pages(const uint8_t* const* pages, size_t count, uint8_t* digests);

// Computes BLAKE3 of bytes that arrive in parts. This is plain data, so that it can live in memory of the caller, and must be all zeros at
// the beginning.
struct Blake3State {
  static constexpr size_t kSubtreeBytes = 64 << 10;
  static constexpr size_t kMostDepth = 48;

  uint64_t subtrees;
  uint32_t buffered;
  uint32_t depth;
  uint8_t stack[kMostDepth][kBlake3Bytes];
  uint8_t buffer[kSubtreeBytes];

  // Returns false if the job was told to stop. The state can't be used any more then.
  bool Update(Bytes bytes);
  void Digest(uint8_t* digest) const;

 private:
  void Push(const uint8_t* subtree);
};

// Returns how lanes are computed: "avx512vl", "avx2" or "plain".
const char* Blake3Way();
// Hashes at most kSubtreeBytes bytes without optional vector instructions, for tests to compare with.
void Blake3Plain(Bytes bytes, uint8_t* digest);

}  // namespace dwcp
