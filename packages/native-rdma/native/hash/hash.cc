#include "hash.h"

#include <algorithm>

#include "../system/library.h"
#include "../system/words.h"

namespace dwcp {
namespace {

// This is XXH128_hash_t. The library returns it by value, so its layout is part of the ABI of libxxhash.so.0.
struct Digest128 {
  uint64_t low;
  uint64_t high;
};

struct XxHash {
  Library library{"libxxhash.so.0"};
  unsigned (*versionNumber)() = library.Find("XXH_versionNumber");
  // The functions with `_dispatch` choose the widest vectors of this processor, and hashed pages at 25 GB/s. The others are built for the
  // oldest processor, and reached 7 GB/s.
  Digest128 (*hash)(const void*, size_t) = library.Find("XXH3_128bits_dispatch", "XXH3_128bits");
  void* (*createState)() = library.Find("XXH3_createState");
  int (*freeState)(void*) = library.Find("XXH3_freeState");
  int (*reset)(void*) = library.Find("XXH3_128bits_reset");
  int (*update)(void*, const void*, size_t) = library.Find("XXH3_128bits_update_dispatch", "XXH3_128bits_update");
  Digest128 (*digest)(const void*) = library.Find("XXH3_128bits_digest");
};

const XxHash& Api() { return Lasting<XxHash>(); }

void WriteCanonical(Digest128 digest, uint8_t* to) {
  Store64(to, __builtin_bswap64(digest.high));
  Store64(to + 8, __builtin_bswap64(digest.low));
}

}  // namespace

const std::string& HashProblem() { return Api().library.problem(); }

std::string HashVersion() {
  const unsigned version = Api().versionNumber();
  return std::to_string(version / 10000) + "." + std::to_string(version / 100 % 100) + "." + std::to_string(version % 100);
}

void Hash(Bytes bytes, uint8_t* digest) { WriteCanonical(Api().hash(bytes.data, bytes.length), digest); }

void HashPages(Bytes bytes, size_t page_bytes, uint8_t* digests) {
  for (size_t at = 0; at < bytes.length; at += std::min(page_bytes, bytes.length - at), digests += kDigestBytes) {
    Hash({bytes.data + at, std::min(page_bytes, bytes.length - at)}, digests);
  }
}

HashStream* HashStream::Create() {
  void* state = Api().createState();
  if (state == nullptr) return nullptr;
  Api().reset(state);
  return new HashStream(state);
}

HashStream::~HashStream() { Api().freeState(state_); }
void HashStream::Update(Bytes bytes) {
  // Older libraries refuse a null address even for no bytes.
  if (bytes.length > 0) Api().update(state_, bytes.data, bytes.length);
}
void HashStream::Digest(uint8_t* digest) const { WriteCanonical(Api().digest(state_), digest); }

}  // namespace dwcp
