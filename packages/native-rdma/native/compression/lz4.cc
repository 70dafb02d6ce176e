#include "lz4.h"

#include "../system/library.h"

// These declarations are from the stable part of lz4.h (1.9 and newer), so that the build needs no development package.
extern "C" {
typedef union LZ4_stream_u LZ4_stream_t;
}

namespace dwcp {
namespace {

constexpr size_t kMaxPrefixBytes = 64 << 10;

struct Lz4 {
  Library library{"liblz4.so.1"};
  const char* (*versionString)() = library.Find("LZ4_versionString");
  int (*compressBound)(int) = library.Find("LZ4_compressBound");
  LZ4_stream_t* (*createStream)() = library.Find("LZ4_createStream");
  int (*freeStream)(LZ4_stream_t*) = library.Find("LZ4_freeStream");
  void (*resetStream)(LZ4_stream_t*) = library.Find("LZ4_resetStream_fast");
  int (*loadDict)(LZ4_stream_t*, const char*, int) = library.Find("LZ4_loadDict");
  int (*compress)(LZ4_stream_t*, const char*, char*, int, int, int) = library.Find("LZ4_compress_fast_continue");
  int (*decompress)(const char*, char*, int, int, const char*, int) = library.Find("LZ4_decompress_safe_usingDict");
};

const Lz4& Api() { return Lasting<Lz4>(); }

struct FreeStream {
  void operator()(LZ4_stream_t* stream) const { Api().freeStream(stream); }
};

thread_local std::unique_ptr<LZ4_stream_t, FreeStream> compressor;

Bytes Tail(Bytes prefix) {
  if (prefix.length <= kMaxPrefixBytes) return prefix;
  return {prefix.data + (prefix.length - kMaxPrefixBytes), kMaxPrefixBytes};
}

const char* Chars(const uint8_t* data) {
  // JavaScript's empty arrays may have no address, and the library does arithmetic on it.
  return data != nullptr ? reinterpret_cast<const char*>(data) : "";
}

// Every byte of a block adds at most 255 bytes, so a longer result is refused before it is allocated.
Outcome RefuseLength(Bytes block, uint64_t length) {
  if (block.length <= kLz4MaxBytes + kLz4MaxBytes / 255 + 16 && length <= kLz4MaxBytes && length / 255 <= block.length) return {};
  return Corrupt(std::to_string(block.length) + " bytes cannot hold " + std::to_string(length));
}

}  // namespace

const std::string& Lz4Problem() { return Api().library.problem(); }
const char* Lz4Version() { return Api().versionString(); }

Outcome Lz4Compress(Bytes source, Bytes prefix, int acceleration) {
  const Lz4& lz4 = Api();
  if (source.length > kLz4MaxBytes) return Outcome::Failed(Fault::kTooLarge, "one LZ4 block holds at most 2113929216 bytes");
  if (!compressor) compressor.reset(lz4.createStream());
  const int bound = lz4.compressBound(static_cast<int>(source.length));
  Outcome outcome;
  if (!compressor || !outcome.bytes.Allocate(bound)) return NoMemoryFor(bound);
  const Bytes tail = Tail(prefix);
  // loadDict begins with a full reset; without a prefix the cheap one is enough, since every job here ends well.
  if (tail.length > 0) {
    lz4.loadDict(compressor.get(), Chars(tail.data), static_cast<int>(tail.length));
  } else {
    lz4.resetStream(compressor.get());
  }
  const int written = lz4.compress(compressor.get(), Chars(source.data), reinterpret_cast<char*>(outcome.bytes.data()),
                                   static_cast<int>(source.length), bound, acceleration);
  if (written <= 0) {
    compressor.reset();
    return NoMemoryFor(bound);
  }
  outcome.bytes.Shrink(written);
  return outcome;
}

Outcome Lz4Decompress(Bytes block, Bytes prefix, uint64_t length) {
  if (Outcome refused = RefuseLength(block, length); refused.failed()) return refused;
  Buffer bytes;
  if (!bytes.Allocate(length)) return NoMemoryFor(length);
  Outcome outcome = Lz4DecompressTo(block, prefix, bytes.data(), length);
  if (!outcome.failed()) outcome.bytes = std::move(bytes);
  return outcome;
}

Outcome Lz4DecompressTo(Bytes block, Bytes prefix, uint8_t* target, size_t length) {
  if (Outcome refused = RefuseLength(block, length); refused.failed()) return refused;
  const Bytes tail = Tail(prefix);
  const int written = Api().decompress(Chars(block.data), reinterpret_cast<char*>(target), static_cast<int>(block.length),
                                       static_cast<int>(length), Chars(tail.data), static_cast<int>(tail.length));
  if (written < 0) return Corrupt("a sequence leads out of the block, its output or its prefix");
  if (static_cast<uint64_t>(written) != length) {
    return Corrupt("the block holds " + std::to_string(written) + " bytes instead of " + std::to_string(length));
  }
  return {};
}

}  // namespace dwcp
