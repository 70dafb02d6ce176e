#pragma once

#include <span>
#include <vector>

#include "../system/words.h"

// The parts of a page delta that encoder and decoder share: docs/internals/wire/hde.md § page delta.
namespace dwcp {

// Pages of one length, which may lie anywhere in memory.
using Pages = std::span<const uint8_t* const>;

inline std::vector<const uint8_t*> PagesOf(Bytes bytes, size_t page_bytes) {
  std::vector<const uint8_t*> pages(bytes.length / page_bytes);
  for (size_t page = 0; page < pages.size(); ++page) pages[page] = bytes.data + page * page_bytes;
  return pages;
}

enum class StreamCodec : unsigned { kRaw = 0, kZstd = 1, kZstdPrefix = 2, kLz4 = 3 };

constexpr size_t kMaxVarintBytes = 8;
// A job asks after this many pages whether it has been told to stop.
constexpr size_t kStopPages = 1024;

// Returns how many bytes the kinds of `pages` take, with two bits for each.
constexpr size_t KindBytes(size_t pages) { return (pages + 3) / 4; }
// The length of a page's mask, which has one bit for each word.
constexpr size_t MaskBytes(size_t page_bytes) { return page_bytes / 64; }
// The length of the summary of a page's mask, which has one bit for each byte of the mask.
constexpr size_t SummaryBytes(size_t page_bytes) { return (MaskBytes(page_bytes) + 7) / 8; }

}  // namespace dwcp
