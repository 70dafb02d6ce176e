#include "dictionary.h"

#include <numeric>
#include <vector>

#include "../system/words.h"
#include "zstd_library.h"

namespace dwcp {
namespace {

using namespace zstd_library;

constexpr int kDictionaryIdFlag = 202;  // ZSTD_c_dictIDFlag

struct ZSTD_CDict;
struct ZSTD_DDict;

// These are bound apart from the others, because the zstd of Node has none for training.
struct Dictionaries {
  Library library{"libzstd.so.1", "ZSTD_createCCtx"};
  ZSTD_CDict* (*createCDict)(const void*, size_t, int) = library.Find("ZSTD_createCDict");
  size_t (*freeCDict)(ZSTD_CDict*) = library.Find("ZSTD_freeCDict");
  size_t (*refCDict)(ZSTD_CCtx*, const ZSTD_CDict*) = library.Find("ZSTD_CCtx_refCDict");
  ZSTD_DDict* (*createDDict)(const void*, size_t) = library.Find("ZSTD_createDDict");
  size_t (*freeDDict)(ZSTD_DDict*) = library.Find("ZSTD_freeDDict");
  size_t (*decompressWith)(ZSTD_DCtx*, void*, size_t, const void*, size_t, const ZSTD_DDict*) = library.Find("ZSTD_decompress_usingDDict");
  size_t (*train)(void*, size_t, const void*, const size_t*, unsigned) = library.Find("ZDICT_trainFromBuffer");
  unsigned (*isTrainingError)(size_t) = library.Find("ZDICT_isError");
  const char* (*getTrainingErrorName)(size_t) = library.Find("ZDICT_getErrorName");
};

const Dictionaries& Dicts() { return Lasting<Dictionaries>(); }

struct FreeDigested {
  void operator()(ZSTD_CDict* dictionary) const { Dicts().freeCDict(dictionary); }
  void operator()(ZSTD_DDict* dictionary) const { Dicts().freeDDict(dictionary); }
};

thread_local std::unique_ptr<ZSTD_CCtx, FreeContext> compressor;
thread_local std::unique_ptr<ZSTD_DCtx, FreeContext> decompressor;

// Keeps the dictionary that this thread used last in digested form. Comparing 16 KiB takes a microsecond, and digesting them a hundred.
template <class Digest>
auto* Digested(Bytes dictionary, int wanted_level, Digest digest) {
  thread_local std::vector<uint8_t> bytes;
  thread_local int level = 0;
  thread_local std::unique_ptr<std::remove_pointer_t<decltype(digest())>, FreeDigested> digested;
  const uint8_t* end = dictionary.data + dictionary.length;
  if (!digested || level != wanted_level || !std::equal(bytes.begin(), bytes.end(), dictionary.data, end)) {
    bytes.assign(dictionary.data, end);
    level = wanted_level;
    digested.reset(digest());
  }
  return digested.get();
}

Outcome NotADictionary() { return Corrupt("the dictionary is not one, or there is no memory for it"); }

}  // namespace

const std::string& DictionaryProblem() { return Api().library.problem().empty() ? Dicts().library.problem() : Api().library.problem(); }

Outcome TrainDictionary(Bytes samples, Bytes lengths, size_t max_bytes) {
  const Dictionaries& zstd = Dicts();
  std::vector<size_t> sizes;
  for (size_t at = 0; at + sizeof(uint32_t) <= lengths.length; at += sizeof(uint32_t)) sizes.push_back(Load32(lengths.data + at));
  if (std::accumulate(sizes.begin(), sizes.end(), uint64_t{0}) != samples.length) {
    return Corrupt("the samples are not as long together as their lengths");
  }
  Outcome outcome;
  if (!outcome.bytes.Allocate(max_bytes)) return Outcome::Failed(Fault::kOutOfMemory, "no memory for a dictionary");
  const size_t result = zstd.train(outcome.bytes.data(), max_bytes, samples.data, sizes.data(), static_cast<unsigned>(sizes.size()));
  if (zstd.isTrainingError(result)) return Outcome::Failed(Fault::kUnavailable, zstd.getTrainingErrorName(result));
  outcome.bytes.Shrink(result);
  return outcome;
}

Outcome DictionaryCompress(Bytes source, Bytes dictionary, int level) {
  const Zstd& zstd = Api();
  if (!compressor) compressor.reset(zstd.createCCtx());
  const size_t bound = zstd.compressBound(source.length);
  if (zstd.isError(bound)) return Outcome::Failed(Fault::kTooLarge, zstd.getErrorName(bound));
  Outcome outcome;
  if (!compressor || !outcome.bytes.Allocate(bound)) return Outcome::Failed(Fault::kOutOfMemory, "no memory to compress");
  ZSTD_CDict* digested = Digested(dictionary, level, [&] { return Dicts().createCDict(dictionary.data, dictionary.length, level); });
  if (digested == nullptr) return NotADictionary();
  ZSTD_CCtx* context = compressor.get();
  size_t result = zstd.setParameter(context, kDictionaryIdFlag, 0);
  if (!zstd.isError(result)) result = Dicts().refCDict(context, digested);
  if (!zstd.isError(result)) result = zstd.compress2(context, outcome.bytes.data(), bound, source.data, source.length);
  zstd.resetCCtx(context, kResetSessionAndParameters);
  if (zstd.isError(result)) return Outcome::Failed(Fault::kOutOfMemory, zstd.getErrorName(result));
  outcome.bytes.Shrink(result);
  return outcome;
}

Outcome DictionaryDecompress(Bytes frame, Bytes dictionary, uint64_t max_bytes) {
  const Zstd& zstd = Api();
  const unsigned long long declared = zstd.getFrameContentSize(frame.data, frame.length);
  if (declared >= kSizeError) return Corrupt("the frame header is malformed, cut off, or says no content size");
  if (Outcome refused = CheckExtent(frame, declared, max_bytes); refused.failed()) return refused;
  if (!decompressor) decompressor.reset(zstd.createDCtx());
  Outcome outcome;
  if (!decompressor || declared > SIZE_MAX || !outcome.bytes.Allocate(declared)) return NoMemoryFor(declared);
  ZSTD_DDict* digested = Digested(dictionary, 0, [&] { return Dicts().createDDict(dictionary.data, dictionary.length); });
  if (digested == nullptr) return NotADictionary();
  const size_t result = Dicts().decompressWith(decompressor.get(), outcome.bytes.data(), declared, frame.data, frame.length, digested);
  if (zstd.isError(result)) return Corrupt(zstd.getErrorName(result));
  // A skippable frame declares 0 bytes and gives 0, so it passes as empty. Frames in formats before 0.8, which some libraries still read,
  // may give less than they declare. Memory that wasn't written must not be returned.
  if (result != declared) return Corrupt("the frame holds less than it declares");
  return outcome;
}

}  // namespace dwcp
