#pragma once

#include <memory>
#include <unordered_set>
#include <vector>

#include "../system/outcome.h"
#include "page_image.h"

namespace dwcp {

// How a page is sent. docs/internals/wire/hde.md defines the numbers.
enum class PageOutcome : uint8_t { kZero = 0, kUnchanged = 1, kDuplicate = 2, kDelta = 3, kFull = 4 };

// How changed pages are packed. docs/internals/wire/hde.md defines the numbers.
enum class PackMethod : uint32_t { kRaw = 0, kLz4 = 1, kZstd = 2, kPageDelta = 3 };

struct TakeOptions {
  size_t region;
  size_t page_bytes;
  bool zeros;
  bool duplicates;
  bool delta;
  // Take stops once the batch has this many changed pages.
  size_t changed_pages;
};

// The pages of one frame. They are taken from their owner, who may write to them again afterwards, compared with what the other side holds,
// and packed. The image is updated only after packing, because a frame refers to it as it was before. The twin is
// src/pages/page-batch-js.ts.
class PageBatch {
 public:
  // Without an image every page is zero or full.
  explicit PageBatch(std::shared_ptr<PageImage> image) : image_(std::move(image)) {}
  ~PageBatch();
  PageBatch(const PageBatch&) = delete;
  PageBatch& operator=(const PageBatch&) = delete;

  // Takes the first of the pages with these ascending numbers, which must be greater than those taken before. The outcome begins with
  // 32-bit numbers: how many pages were taken, how many of them have changed, how many sources the batch has so far, and how many
  // references follow. Then come the references, the hash of each page taken, and the PageOutcome of each.
  Outcome Take(Bytes pages, Bytes numbers, const TakeOptions& options);

  // Packs what was taken. The outcome begins with 32-bit numbers: the method that was used (raw if another one saves nothing), how many
  // bytes it took, and how many sources follow. Then come the sources, `spare` bytes and ten more for each source, the packed bytes, and
  // `tail` bytes. The spare and tail bytes are left for the caller to fill. Afterwards the batch is empty, and the image is as the other
  // side will have it.
  Outcome Pack(PackMethod method, int level, size_t spare, size_t tail);

  // Copies up to `most` of the changed pages, at even distances, to `now`, and what the image has of each to `old`, which is zeros if it
  // has nothing. Returns how many there are.
  size_t Sample(size_t most, uint8_t* now, uint8_t* old) const;

 private:
  struct Changed {
    uint64_t page;
    uint8_t* now;
    // Null if the image has zeros or nothing here, or if deltas aren't allowed.
    const uint8_t* old;
    PageHash hash;
  };
  // A page that is written to the image without being in the payload: it is zero, or the image has it elsewhere.
  struct Known {
    uint64_t page;
    uint8_t* content;
    PageHash hash;
  };

  PageOutcome TakePage(const uint8_t* page, uint64_t number, const TakeOptions& options, const PageHash& zero_hash, PageHash& hash,
                       std::vector<uint32_t>& references);
  // Looks for sources of the changed pages from index `from` on.
  void FindSources(size_t from);
  Outcome PackPages(PackMethod& method, int level);
  void Commit();
  void Clear();

  const std::shared_ptr<PageImage> image_;
  size_t region_ = 0;
  size_t page_bytes_ = 0;
  bool uses_delta_ = false;
  std::vector<Changed> changed_;
  std::vector<Known> known_;
  // The numbers of the pages of the image that content moved out of.
  std::vector<uint32_t> sources_;
  // These numbers, and those of the changed pages that have old content. They aren't added as sources again.
  std::unordered_set<uint32_t> helping_;
};

}  // namespace dwcp
