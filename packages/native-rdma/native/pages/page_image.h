#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "../hash/hash.h"
#include "page_index.h"
#include "page_pool.h"

namespace dwcp {

struct RegionShape {
  size_t page_bytes;
  uint64_t max_pages;
  // The number of its first page among the pages of all regions.
  uint64_t first_page;
};

// Finds content by whole pages, and by pieces that may have moved. Forks of an image share one PageIndexes until either image changes.
struct PageIndexes {
  std::mutex building;
  std::atomic<bool> is_built = false;
  PageIndex pages;
  PageIndex pieces;
};

// The pages of a workload that the other side has. Copies share pages until one of them writes, so a baseline never changes while transfers
// build on it. Zero pages and pages that were never written take no memory. The twin is src/pages/page-image-js.ts.
class PageImage {
 public:
  explicit PageImage(const std::vector<RegionShape>& shapes);
  // Shares all pages with `origin`, whose regions are the first of `shapes`. The regions of `others` come after those of `shapes`, and so
  // do the numbers of their pages. They are only read.
  PageImage(const PageImage& origin, const std::vector<RegionShape>& shapes, const std::vector<std::shared_ptr<PageImage>>& others = {});

  const RegionShape& shape(size_t region) const { return regions_[region].shape; }
  // Returns whether the page was ever written.
  bool Holds(size_t region, uint64_t page) const;
  // Returns the content of the page, or null if it is all zeros.
  const uint8_t* Content(size_t region, uint64_t page) const;
  // The page must have content.
  const PageHash& HashOf(size_t region, uint64_t page) const;
  // Returns the content of the page with this number. It is null if there is none, or if the page has another length. `hash`, if given, is
  // set together with it.
  const uint8_t* ContentOf(uint64_t number, size_t page_bytes, const PageHash** hash = nullptr) const;
  bool HoldsNumber(uint64_t number, size_t page_bytes) const;

  // Takes over one reference to `content`, which must come from the pool for this page length. Null writes zeros.
  void Write(size_t region, uint64_t page, uint8_t* content, const PageHash& hash);

  // Returns the indexes of the current pages. The first call builds them.
  PageIndexes& Indexes();
  // Returns indexes that no other image shares, so that they can be updated, or null if none have been built.
  PageIndexes* OwnIndexes();
  // Call this when pages are changed without updating the indexes.
  void ForgetIndexes();
  void AddToIndexes(PageIndexes& indexes, uint64_t number, const uint8_t* content, size_t page_bytes, const PageHash& hash) const;

  // Returns the content of a page that equals this one and sets its `number`, or returns null.
  uint8_t* FindEqual(const PageIndexes& indexes, const uint8_t* page, size_t page_bytes, const PageHash& hash, uint32_t& number) const;
  // Returns how many of these pages the image has at any address. Zero pages aren't counted.
  size_t CountKnown(Bytes pages, size_t page_bytes);

  // Keep counts this image as a baseline, and Unkeep ends that. They return by how many bytes the memory of all baselines grows or shrinks,
  // where shared pages count once. Keep also drops the regions of `others`.
  uint64_t Keep();
  uint64_t Unkeep() { return CountKeeps(false); }
  uint64_t LengthBytes() const;

 private:
  static constexpr size_t kLeafPages = 512;

  // A leaf holds kLeafPages consecutive pages of a region.
  struct Leaf {
    explicit Leaf(PagePool& its_pool) : pool(its_pool) {}
    Leaf(const Leaf& origin);
    ~Leaf();

    PagePool& pool;
    std::atomic<uint32_t> keeps{0};
    std::array<uint8_t*, kLeafPages> pages{};
    std::array<PageHash, kLeafPages> hashes;
  };

  struct Region {
    RegionShape shape;
    std::vector<std::shared_ptr<Leaf>> leaves;
    // Each page has one bit, which is set once it was written.
    std::vector<uint64_t> held;
  };

  struct Place {
    size_t region;
    uint64_t page;
  };

  bool Locate(uint64_t number, size_t page_bytes, Place& place) const;
  void BuildIndexes(PageIndexes& indexes) const;
  uint64_t OverheadBytes() const;
  uint64_t CountKeeps(bool keeps);

  std::span<const Region> OwnRegions() const { return {regions_.data(), own_regions_}; }
  void ForgetOthers();

  std::vector<Region> regions_;
  size_t own_regions_ = 0;
  // How many pages have content. This limits the size of the indexes.
  size_t content_pages_ = 0;
  // How many of these belong to the regions of `others`.
  size_t others_content_pages_ = 0;
  std::shared_ptr<PageIndexes> indexes_;
};

}  // namespace dwcp
