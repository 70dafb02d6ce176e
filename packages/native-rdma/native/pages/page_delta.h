#pragma once

#include <array>

#include "page_format.h"
#include "page_scan.h"
#include "../system/scratch.h"
#include "word_classes.h"

namespace dwcp {

// Returns why page deltas can't be created and applied here, or an empty string.
const std::string& PageDeltaProblem();

// Describes `new_pages` by `old_pages`. These are the old content of each new page, in order, and then any further pages that the decoder
// has too. docs/internals/wire/hde.md has the format. `page_bytes` is a multiple of 64.
Outcome EncodePageDelta(Pages new_pages, Pages old_pages, size_t page_bytes, int level);

// Decodes the new content of the first `count` of some old pages, one page at a time, so that each is written only once. The old pages and
// the scratch must stay as they are until the last page was read.
class PageDeltaReader {
 public:
  explicit PageDeltaReader(Scratch& scratch) : scratch_(scratch) {}

  // Refuses corrupt encodings, so that Next can't fail.
  Outcome Open(Bytes encoding, Pages old_pages, size_t count, size_t page_bytes);
  // Writes the next page of `count` to `to`, which may be where its old content is.
  void Next(uint8_t* to);
  PageKind Kind(size_t page) const { return static_cast<PageKind>(kinds_[page / 4] >> (page % 4 * 2) & 3); }

 private:
  Outcome ReadNamed(VarintReader& rest);
  Outcome ReadStream(VarintReader& rest, size_t length, const uint8_t*& stream);
  Outcome ReadStreamTo(VarintReader& rest, size_t length, Bytes prefix, uint8_t* target);
  Outcome ReadWords(VarintReader& rest);
  size_t CountMarks() const;
  Outcome ReadContent(VarintReader& rest);
  void WriteWords(uint8_t* page);

  Scratch& scratch_;
  Pages old_;
  size_t count_ = 0;
  size_t page_bytes_ = 0;
  size_t few_ = 0;
  size_t whole_ = 0;
  size_t words_ = 0;
  // Each old page has one bit, which is set if the encoding names it.
  const uint8_t* named_ = nullptr;
  size_t named_count_ = 0;

  // The fields from here on say how far Next has come.
  size_t page_ = 0;
  const uint8_t* kinds_ = nullptr;
  const uint8_t* summary_ = nullptr;
  const uint8_t* mark_ = nullptr;
  const uint8_t* content_ = nullptr;
  const uint8_t* class_ = nullptr;
  std::array<const uint8_t*, kWordClasses> words_of_{};
};

// Turns the first `count` of consecutive pages into the new ones, in place. The others are only read. The outcome is one byte for each
// page, its PageKind. Corrupt encodings are refused before a page is changed.
Outcome ApplyPageDelta(Bytes encoding, uint8_t* pages, size_t length, size_t count, size_t page_bytes);

// Does the same for pages that lie one after the other.
Outcome EncodePageDelta(Bytes new_pages, Bytes old_pages, size_t page_bytes, int level);

}  // namespace dwcp
