// Gives the kernels to JavaScript. src/addon/addon.ts declares each function. On Windows these are only the kernels that need nothing
// of the system: BLAKE3, chunks and deltas.
#ifndef _WIN32
#include <fcntl.h>
#include <sys/file.h>
#endif

#include <cerrno>

#include "../compression/dictionary.h"
#include "../compression/lz4.h"
#include "../compression/zstd.h"
#include "../delta/delta.h"
#include "../fabric/fabric_library.h"
#include "../hash/blake3.h"
#include "../hash/chunk.h"
#include "../hash/hash.h"
#include "../pages/page_delta.h"
#include "../stream/aes_gcm.h"
#include "../stream/socket.h"
#include "../system/threads.h"
#include "../system/stop.h"
#include "../system/thread_hold.h"
#include "../system/trim_heap.h"
#include "exports.h"
#ifndef _WIN32
#include "../carrier/shared_carrier.h"
#endif

namespace dwcp {
namespace {

// src/addon/addon.ts refuses an addon that was built for another signature of these functions.
constexpr uint32_t kBindingVersion = 23;

// Opens the library if that hasn't happened yet, and returns { usable, reason }.
Napi::Value Capability(Napi::Env env, const std::string& name) {
  // Only a library that has no problem can be asked for its version.
  const auto report = [env](const std::string& problem, auto reason) {
    auto library = Napi::Object::New(env);
    library.Set("usable", problem.empty());
    library.Set("reason", problem.empty() ? std::string(reason()) : problem);
    return library;
  };
  if (name == "blake3") return report("", Blake3Way);
  if (name == "chunk") return report("", [] { return ChunkScanChosen().name; });
#ifdef _WIN32
  return report("the addon has no such part on Windows", [] { return ""; });
#else
  const auto zstd = [] { return std::string("libzstd.so.1 ") + ZstdVersion(); };
  if (name == "zstd") return report(ZstdProblem(), zstd);
  if (name == "dictionary") return report(DictionaryProblem(), zstd);
  if (name == "lz4") return report(Lz4Problem(), [] { return std::string("liblz4.so.1 ") + Lz4Version(); });
  if (name == "pages") return report(PageDeltaProblem(), [zstd] { return zstd() + ", " + Scan().name; });
  if (name == "hash") return report(HashProblem(), [] { return "libxxhash.so.0 " + HashVersion(); });
  if (name == "fabric") return report(kFabricBuildProblem, [] { return "libfabric.so.1, which is opened at its first use"; });
  if (name == "socket") return report(SocketProblem(), [] { return "socket options by descriptor"; });
  if (name == "stream") return report(HashProblem(), [] { return "a thread of its own, libxxhash.so.0 " + HashVersion(); });
  if (name == "seal") return report(AesGcmProblem(), AesGcmVersion);
  const std::string shared = HashProblem().empty() ? SharedCarrierProblem() : HashProblem();
  return report(name == "shared" ? shared : "no such capability", [] { return "rings in sealed anonymous memory"; });
#endif
}

Napi::Value Allocate(Napi::Env env, size_t length) {
  Buffer buffer;
  napi_value array = nullptr;
  return buffer.Allocate(length) && ToUint8Array(env, buffer, &array) ? Napi::Value(env, array) : env.Undefined();
}

Outcome HashInSteps(Bytes bytes) {
  Outcome outcome;
  const std::unique_ptr<HashStream> stream(HashStream::Create());
  if (stream == nullptr || !outcome.bytes.Allocate(kDigestBytes)) return Outcome::Failed(Fault::kOutOfMemory, "no memory for a digest");
  constexpr size_t kStepBytes = 2 << 20;
  for (size_t at = 0; at < bytes.length; at += kStepBytes) {
    stream->Update({bytes.data + at, std::min(kStepBytes, bytes.length - at)});
    LetOthersRun();
  }
  stream->Digest(outcome.bytes.data());
  return outcome;
}

void ExportCodecs(Exports& exports) {
  exports.Job("zstdCompress", [](Bytes source, Bytes prefix, int level, int max_table_log) {
    return ZstdCompress(source, prefix, level, LongDistance::kNo, max_table_log);
  });
  exports.Job("zstdDecompress", ZstdDecompress);
  exports.Job("dictionaryTrain", TrainDictionary);
  exports.Job("dictionaryCompress", DictionaryCompress);
  exports.Job("dictionaryDecompress", DictionaryDecompress);
  exports.Job("lz4Compress", +[](Bytes source, Bytes prefix) { return Lz4Compress(source, prefix); });
  exports.Job("lz4Decompress", Lz4Decompress);
  exports.Job("match", Match);
  exports.Job("apply", Apply);
  exports.Job("reference", Reference);
}

void ExportHashes(Exports& exports) {
  exports.Call("hash", Hash);
  exports.Job("hashAsync", HashInSteps);
  exports.Call("hashPages", HashPages);
  exports.Call("hashStreamCreate", [](Napi::Env env) {
    HashStream* stream = HashStream::Create();
    return stream != nullptr ? Hold(env, stream) : env.Undefined();
  });
  exports.Call("hashStreamUpdate", [](HashStream* stream, Bytes bytes) { stream->Update(bytes); });
  exports.Call("hashStreamDigest", [](HashStream* stream, uint8_t* digest) { stream->Digest(digest); });
  exports.Call("blake3", Blake3);
  exports.Job("blake3Update", [](Bytes bytes, Target state) {
    return reinterpret_cast<Blake3State*>(state.data())->Update(bytes) ? Outcome{} : Stopped();
  });
  exports.Call("blake3Digest", [](uint8_t* state, uint8_t* digest) { reinterpret_cast<Blake3State*>(state)->Digest(digest); });
  exports.Job("chunk", [](Bytes bytes, uint32_t least, uint32_t average, uint32_t most, bool is_last, DigestKind kind) {
    return Chunk(bytes, {least, average, most}, is_last, kind);
  });
}

#ifndef _WIN32
void ExportDescriptors(Exports& exports) {
  exports.Call("setCongestionControl", SetCongestionControl);
  exports.Call("getCongestionControl", GetCongestionControl);
  exports.Call("setMaxPacingRate", SetMaxPacingRate);
  exports.Call("setNotSentLowWater", [](int fd, uint64_t bytes) { return SetNotSentLowWater(fd, std::min<uint64_t>(bytes, UINT32_MAX)); });
  exports.Call("acceptWaiting", AcceptWaiting);
  exports.Call("duplicate", [](int fd) { return fcntl(fd, F_DUPFD_CLOEXEC, 0); });
  exports.Call("tcpInfo", [](int fd, std::span<double> to) {
    std::array<double, kTcpInfoFields> fields;
    if (to.size() != fields.size() || !ReadTcpInfo(fd, fields)) return false;
    std::copy(fields.begin(), fields.end(), to.begin());
    return true;
  });
  exports.Call("lockFile", [](int fd) { return flock(fd, LOCK_EX | LOCK_NB) == 0 ? 0 : errno; });
}
#endif

Napi::Object Init(Napi::Env env, Napi::Object object) {
  JobLedger::Open(env);
  object.Set("version", kBindingVersion);
  object.Set("blake3StateBytes", sizeof(Blake3State));
  Exports exports(object);
  exports.Call("library", Capability);
  exports.Call("allocate", Allocate);
#ifdef __linux__
  exports.Call("holdThread", HoldThread);
  exports.Call("releaseThread", ReleaseThread);
  exports.Call("borrowDescriptor", BorrowDescriptor);
#endif
#ifdef __GLIBC__
  exports.Job("trimHeap", [] {
    dwcp::TrimHeap();
    return Outcome{};
  });
#endif
  ExportCodecs(exports);
  ExportHashes(exports);
#ifndef _WIN32
  for (const auto part : {ExportDescriptors, ExportFabric, ExportPages, ExportPipe, ExportStreams, ExportWriter}) part(exports);
#endif
  return object;
}

}  // namespace
}  // namespace dwcp

using dwcp::Init;
NODE_API_MODULE(dwcp_native, Init)
