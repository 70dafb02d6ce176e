#include "zstd.h"

#include <algorithm>
#include <bit>
#include <optional>

#include "../system/threads.h"
#include "../system/stop.h"
#include "zstd_library.h"

namespace dwcp {
namespace {

using namespace zstd_library;

constexpr int kCompressionLevel = 100;       // ZSTD_c_compressionLevel
constexpr int kWindowLog = 101;              // ZSTD_c_windowLog
constexpr int kHashLog = 102;                // ZSTD_c_hashLog
constexpr int kChainLog = 103;               // ZSTD_c_chainLog
constexpr int kLongDistanceMatching = 160;   // ZSTD_c_enableLongDistanceMatching
constexpr int kMinWindowLog = 10;
constexpr int kMaxWindowLog = sizeof(size_t) == 8 ? 31 : 30;
// The tables of a level are made for its own window, and forget all but the end of a longer prefix. Whole pages of sqlite guests took 47-64
// % fewer bytes at level 3 with an entry for every four bytes of window than with the level's own tables.
constexpr int kWindowToTableLog = 2;
// From this level on, the level's own tables are larger.
constexpr int kFirstLevelOfLargeTables = 6;
constexpr int kMinTableLog = 16;
// The windows of the lower levels reach 2 to 4 MiB back, but archives and images repeat themselves over much longer distances.
constexpr size_t kLongSourceBytes = 8 << 20;
constexpr int kFirstLevelOfFarMatches = 3;
// Decoders accept windows up to this size by default.
constexpr int kMaxPortableWindowLog = 27;
constexpr int kErrorMemoryAllocation = 64;
constexpr int kErrorDestinationTooSmall = 70;
constexpr size_t kMaxBlockBytes = 128 << 10;
constexpr int kContinue = 0;                 // ZSTD_e_continue
constexpr int kEnd = 2;                      // ZSTD_e_end
// Compressing in steps costs a copy of the source. So a source of up to kQuickBytes, or kSlowStepBytes at high levels, is compressed at
// once. For a longer one the job asks between its steps whether to stop. By the speeds that zstd states for its levels, that is after some
// 20 ms at most.
constexpr size_t kQuickBytes = 4 << 20;
constexpr size_t kQuickStepBytes = 512 << 10;
constexpr size_t kSlowStepBytes = kMaxBlockBytes;
// A context that one large job at a high level has blown up is not kept for the small jobs after it.
constexpr size_t kMaxKeptContextBytes = 64 << 20;

thread_local std::unique_ptr<ZSTD_CCtx, FreeContext> compressor;
thread_local std::unique_ptr<ZSTD_DCtx, FreeContext> decompressor;

bool StartsAsZstdFrame(Bytes frame) {
  return frame.length >= 4 && frame.data[0] == 0x28 && frame.data[1] == 0xb5 && frame.data[2] == 0x2f && frame.data[3] == 0xfd;
}

// Returns the most bytes that a frame can decode to if its header doesn't state the size. It adds up the sizes of the blocks, as RFC 8878 §
// 3.1.1.2 limits them.
uint64_t ContentBound(Bytes frame) {
  const uint8_t descriptor = frame.data[4];
  const size_t dictionary_bytes = (descriptor & 3) == 3 ? 4 : descriptor & 3;
  uint64_t bound = 0;
  // Only frames without a content size come here, and those have a window byte. findFrameCompressedSize has checked every block's extent.
  for (size_t at = 6 + dictionary_bytes; at + 3 <= frame.length;) {
    const uint32_t header = frame.data[at] | frame.data[at + 1] << 8 | frame.data[at + 2] << 16;
    const uint32_t kind = header >> 1 & 3;
    const uint32_t size = header >> 3;
    bound += kind == 2 ? kMaxBlockBytes : size;
    if (header & 1) break;
    at += 3 + (kind == 1 ? 1 : size);
  }
  return bound;
}

// Returns what compress2 returns, or nothing if the job was stopped half-way.
std::optional<size_t> Compress(ZSTD_CCtx* context, Buffer& target, Bytes source, int level) {
  const Zstd& zstd = Api();
  const bool is_quick = level < kFirstLevelOfLargeTables;
  if (source.length <= (is_quick ? kQuickBytes : kSlowStepBytes)) return zstd.compress2(context, target.data(), target.length(), source.data, source.length);
  const size_t step = is_quick ? kQuickStepBytes : kSlowStepBytes;
  size_t result = zstd.setPledgedSrcSize(context, source.length);
  OutBuffer out{target.data(), target.length(), 0};
  // The loop ends, because the target has room for the whole result, and so each turn takes all its input.
  for (InBuffer in{source.data, 0, 0}; in.at < source.length && !zstd.isError(result);) {
    if (IsStopped()) return std::nullopt;
    LetOthersRun();
    in.length = std::min(in.length + step, source.length);
    result = zstd.compressStream2(context, &out, &in, in.length == source.length ? kEnd : kContinue);
  }
  return zstd.isError(result) ? result : out.at;
}

}  // namespace

const std::string& ZstdProblem() { return Api().library.problem(); }
const char* ZstdVersion() { return Api().versionString(); }

Outcome ZstdCompress(Bytes source, Bytes prefix, int level, LongDistance matching, int max_table_log) {
  const Zstd& zstd = Api();
  if (!compressor) compressor.reset(zstd.createCCtx());
  const size_t bound = zstd.compressBound(source.length);
  if (zstd.isError(bound)) return Outcome::Failed(Fault::kTooLarge, zstd.getErrorName(bound));
  Outcome outcome;
  if (!compressor || !outcome.bytes.Allocate(bound)) return NoMemoryFor(bound);

  ZSTD_CCtx* context = compressor.get();
  zstd.resetCCtx(context, kResetSessionAndParameters);
  bool is_stopped = false;
  size_t result = zstd.setParameter(context, kCompressionLevel, level);
  if (!zstd.isError(result) && prefix.length > 0) {
    // The level's own window may not reach back over the whole prefix.
    const int window_log = std::clamp<int>(std::bit_width(source.length + prefix.length), kMinWindowLog, kMaxWindowLog);
    result = zstd.setParameter(context, kWindowLog, window_log);
    const int table_log = std::clamp(window_log - kWindowToTableLog, kMinTableLog, max_table_log);
    const bool is_tuned = level < kFirstLevelOfLargeTables;
    if (is_tuned && !zstd.isError(result)) result = zstd.setParameter(context, kHashLog, table_log);
    if (is_tuned && !zstd.isError(result)) result = zstd.setParameter(context, kChainLog, table_log);
    if (matching == LongDistance::kYes && !zstd.isError(result)) result = zstd.setParameter(context, kLongDistanceMatching, 1);
    if (!zstd.isError(result)) result = zstd.refPrefixC(context, prefix.data, prefix.length);
  }
  if (!zstd.isError(result) && prefix.length == 0 && source.length > kLongSourceBytes && level >= kFirstLevelOfFarMatches) {
    const int window_log = std::clamp<int>(std::bit_width(source.length), kMinWindowLog, kMaxPortableWindowLog);
    result = zstd.setParameter(context, kWindowLog, window_log);
    if (!zstd.isError(result)) result = zstd.setParameter(context, kLongDistanceMatching, 1);
  }
  if (!zstd.isError(result)) {
    const std::optional<size_t> compressed = Compress(context, outcome.bytes, source, level);
    is_stopped = !compressed;
    result = compressed.value_or(0);
  }
  // The prefix is only borrowed, so the context must not point at it after this call, even if compressing has failed.
  zstd.resetCCtx(context, kResetSessionAndParameters);
  if (zstd.sizeofCCtx(context) > kMaxKeptContextBytes) compressor.reset();
  if (is_stopped) return Stopped();
  if (zstd.isError(result)) return Outcome::Failed(Fault::kOutOfMemory, zstd.getErrorName(result));
  outcome.bytes.Shrink(result);
  return outcome;
}

namespace {

// Refuses anything but one whole frame of at most `max_bytes`. `declared` becomes the size that its header states, or kSizeUnknown.
Outcome CheckFrame(Bytes frame, uint64_t max_bytes, uint64_t& declared) {
  if (!StartsAsZstdFrame(frame)) return Corrupt("does not start with the magic number of zstd");
  declared = Api().getFrameContentSize(frame.data, frame.length);
  if (declared == kSizeError) return Corrupt("the frame header is malformed or cut off");
  return CheckExtent(frame, declared, max_bytes);
}

// `written` is how many bytes of the room were needed.
Outcome Decompress(Bytes frame, Bytes prefix, uint8_t* target, size_t room, bool is_declared, size_t& written) {
  const Zstd& zstd = Api();
  if (!decompressor) decompressor.reset(zstd.createDCtx());
  if (!decompressor) return NoMemoryFor(room);
  ZSTD_DCtx* context = decompressor.get();
  written = 0;
  if (prefix.length > 0) written = zstd.refPrefixD(context, prefix.data, prefix.length);
  if (!zstd.isError(written)) written = zstd.decompress(context, target, room, frame.data, frame.length);
  zstd.resetDCtx(context, kResetSessionAndParameters);
  if (!zstd.isError(written)) return {};
  const int code = zstd.getErrorCode(written);
  if (code == kErrorMemoryAllocation) return NoMemoryFor(room);
  const bool past_limit = code == kErrorDestinationTooSmall && !is_declared;
  return Outcome::Failed(past_limit ? Fault::kTooLarge : Fault::kCorrupt, zstd.getErrorName(written));
}

}  // namespace

Outcome ZstdDecompress(Bytes frame, Bytes prefix, uint64_t max_bytes) {
  uint64_t declared = 0;
  Outcome outcome = CheckFrame(frame, max_bytes, declared);
  if (outcome.failed()) return outcome;
  const uint64_t capacity = declared == kSizeUnknown ? std::min(ContentBound(frame), max_bytes) : declared;
  Buffer bytes;
  if (capacity > SIZE_MAX || !bytes.Allocate(capacity)) return NoMemoryFor(capacity);
  size_t written = 0;
  outcome = Decompress(frame, prefix, bytes.data(), capacity, declared != kSizeUnknown, written);
  if (outcome.failed()) return outcome;
  if (written < capacity) bytes.Shrink(written);
  outcome.bytes = std::move(bytes);
  return outcome;
}

Outcome ZstdDecompressTo(Bytes frame, Bytes prefix, uint8_t* target, size_t length) {
  uint64_t declared = 0;
  Outcome outcome = CheckFrame(frame, length, declared);
  size_t written = 0;
  if (!outcome.failed()) outcome = Decompress(frame, prefix, target, length, declared != kSizeUnknown, written);
  if (outcome.fault == Fault::kTooLarge || (!outcome.failed() && written != length)) {
    return Corrupt("the frame is not of " + std::to_string(length) + " bytes");
  }
  return outcome;
}

}  // namespace dwcp
