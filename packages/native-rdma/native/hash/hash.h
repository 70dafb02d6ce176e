#pragma once

#include <array>
#include <vector>

#include "../system/outcome.h"

namespace dwcp {

constexpr size_t kDigestBytes = 16;
using PageHash = std::array<uint8_t, kDigestBytes>;

// Returns why libxxhash can't be used, or an empty string.
const std::string& HashProblem();
std::string HashVersion();

// Computes XXH3-128 in the canonical (big-endian) form. Call this only if HashProblem() is empty.
void Hash(Bytes bytes, uint8_t* digest);

inline PageHash HashPage(const uint8_t* page, size_t page_bytes) {
  PageHash hash;
  Hash({page, page_bytes}, hash.data());
  return hash;
}
inline PageHash HashZeros(size_t page_bytes) { return HashPage(std::vector<uint8_t>(page_bytes).data(), page_bytes); }

// Writes one digest for each page. The last page may be short, and `digests` must have room for all.
void HashPages(Bytes bytes, size_t page_bytes, uint8_t* digests);

class HashStream {
 public:
  // Returns null if there is no memory.
  static HashStream* Create();
  ~HashStream();
  void Update(Bytes bytes);
  void Digest(uint8_t* digest) const;

 private:
  explicit HashStream(void* state) : state_(state) {}
  HashStream(const HashStream&) = delete;
  void* state_;
};

}  // namespace dwcp
