#pragma once

#include "../system/library.h"
#include "../system/outcome.h"

// These declarations are from the stable part of zstd.h (1.4 and newer), so that the build needs no development package.
namespace dwcp::zstd_library {

struct ZSTD_CCtx;
struct ZSTD_DCtx;

constexpr int kResetSessionAndParameters = 3;
constexpr unsigned long long kSizeUnknown = 0ULL - 1;
constexpr unsigned long long kSizeError = 0ULL - 2;

struct InBuffer {
  const void* source;
  size_t length;
  size_t at;
};
struct OutBuffer {
  void* target;
  size_t length;
  size_t at;
};

struct Zstd {
  Library library{"libzstd.so.1", "ZSTD_createCCtx"};
  const char* (*versionString)() = library.Find("ZSTD_versionString");
  unsigned (*isError)(size_t) = library.Find("ZSTD_isError");
  int (*getErrorCode)(size_t) = library.Find("ZSTD_getErrorCode");
  const char* (*getErrorName)(size_t) = library.Find("ZSTD_getErrorName");
  size_t (*compressBound)(size_t) = library.Find("ZSTD_compressBound");
  ZSTD_CCtx* (*createCCtx)() = library.Find("ZSTD_createCCtx");
  size_t (*freeCCtx)(ZSTD_CCtx*) = library.Find("ZSTD_freeCCtx");
  size_t (*sizeofCCtx)(const ZSTD_CCtx*) = library.Find("ZSTD_sizeof_CCtx");
  size_t (*resetCCtx)(ZSTD_CCtx*, int) = library.Find("ZSTD_CCtx_reset");
  size_t (*setParameter)(ZSTD_CCtx*, int, int) = library.Find("ZSTD_CCtx_setParameter");
  size_t (*refPrefixC)(ZSTD_CCtx*, const void*, size_t) = library.Find("ZSTD_CCtx_refPrefix");
  size_t (*compress2)(ZSTD_CCtx*, void*, size_t, const void*, size_t) = library.Find("ZSTD_compress2");
  size_t (*setPledgedSrcSize)(ZSTD_CCtx*, unsigned long long) = library.Find("ZSTD_CCtx_setPledgedSrcSize");
  size_t (*compressStream2)(ZSTD_CCtx*, OutBuffer*, InBuffer*, int) = library.Find("ZSTD_compressStream2");
  ZSTD_DCtx* (*createDCtx)() = library.Find("ZSTD_createDCtx");
  size_t (*freeDCtx)(ZSTD_DCtx*) = library.Find("ZSTD_freeDCtx");
  size_t (*resetDCtx)(ZSTD_DCtx*, int) = library.Find("ZSTD_DCtx_reset");
  size_t (*refPrefixD)(ZSTD_DCtx*, const void*, size_t) = library.Find("ZSTD_DCtx_refPrefix");
  size_t (*decompress)(ZSTD_DCtx*, void*, size_t, const void*, size_t) = library.Find("ZSTD_decompressDCtx");
  unsigned long long (*getFrameContentSize)(const void*, size_t) = library.Find("ZSTD_getFrameContentSize");
  size_t (*findFrameCompressedSize)(const void*, size_t) = library.Find("ZSTD_findFrameCompressedSize");
};

inline const Zstd& Api() { return Lasting<Zstd>(); }

struct FreeContext {
  void operator()(ZSTD_CCtx* context) const { Api().freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { Api().freeDCtx(context); }
};

// Refuses anything but one whole frame of at most `max_bytes`. `declared` is the size that its header states, or kSizeUnknown.
inline Outcome CheckExtent(Bytes frame, uint64_t declared, uint64_t max_bytes) {
  if (declared != kSizeUnknown && declared > max_bytes) {
    return Outcome::Failed(Fault::kTooLarge, "the frame declares " + std::to_string(declared) + " bytes");
  }
  const size_t extent = Api().findFrameCompressedSize(frame.data, frame.length);
  if (Api().isError(extent)) return Corrupt(Api().getErrorName(extent));
  return extent == frame.length ? Outcome{} : Corrupt(std::to_string(frame.length - extent) + " bytes follow the frame");
}

}  // namespace dwcp::zstd_library
