#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <vector>

namespace dwcp {

// Pages of one length that images share. Each page counts its references, and returns to the pool when nobody holds it. The pages live in
// slabs of at least 2 MiB, which the kernel can back by huge pages, because faults for single pages cost more than the work on them.
class PagePool {
 public:
  // The length must be a power of two from 64 bytes to 2 MiB. Pools are never destroyed, because jobs may outlive the environment that
  // began them.
  static PagePool& For(size_t page_bytes);

  explicit PagePool(size_t page_bytes);

  // Returns a page with one reference and any content, or null if there is no memory.
  uint8_t* Take();
  void Share(uint8_t* page) { RefsOf(page).fetch_add(1, std::memory_order_relaxed); }
  void Drop(uint8_t* page);

  // Keep and Unkeep count the baselines that contain a page. Keep returns true for the first one, and Unkeep for the last one.
  bool Keep(uint8_t* page) { return KeepsOf(page).fetch_add(1, std::memory_order_relaxed) == 0; }
  bool Unkeep(uint8_t* page) { return KeepsOf(page).fetch_sub(1, std::memory_order_relaxed) == 1; }

  // Returns how many slabs there are, including those without a page in use.
  size_t slab_count();

 private:
  using Count = std::atomic<uint32_t>;
  // This is at the start of each slab, followed by the counts of its pages.
  struct Slab {
    uint32_t live = 0;
    // Pages from here on were never used.
    uint32_t fresh = 0;
    // This is the list of returned pages. Each begins with the address of the next.
    uint8_t* free = nullptr;
    bool is_open = true;
  };

  Slab* SlabOf(const uint8_t* page) const { return reinterpret_cast<Slab*>(reinterpret_cast<uintptr_t>(page) & ~(slab_bytes_ - 1)); }
  size_t PlaceOf(const uint8_t* page) const {
    return (static_cast<size_t>(page - reinterpret_cast<const uint8_t*>(SlabOf(page))) - first_page_) / page_bytes_;
  }
  Count* CountsOf(Slab* slab) const { return reinterpret_cast<Count*>(slab + 1); }
  Count& RefsOf(const uint8_t* page) const { return CountsOf(SlabOf(page))[2 * PlaceOf(page)]; }
  Count& KeepsOf(const uint8_t* page) const { return CountsOf(SlabOf(page))[2 * PlaceOf(page) + 1]; }
  Slab* OpenSlab();

  const size_t page_bytes_;
  const size_t slab_bytes_;
  size_t pages_per_slab_;
  // The offset of the first page from the start of its slab, in bytes.
  size_t first_page_;
  std::mutex mutex_;
  // These slabs have a free page.
  std::vector<Slab*> open_;
  size_t slabs_ = 0;
  // How many of the open slabs have no page in use.
  size_t spare_ = 0;
};

}  // namespace dwcp
