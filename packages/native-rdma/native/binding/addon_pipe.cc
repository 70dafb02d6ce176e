#include "../pipe/disk_references.h"
#include "../pipe/memory_ends.h"
#include "../pipe/nbd_ends.h"
#include "../pipe/pipe.h"
#include "../pipe/qemu_ends.h"
#include "../pipe/stored_files.h"
#include "../system/threads.h"
#include "exports.h"

namespace dwcp {
namespace {

// A run holds a reference to its pipe, and takes its ends out of their handles, so that their descriptors are closed when it is over.
using HeldPipe = std::shared_ptr<Pipe>;
using HeldSource = std::shared_ptr<PageSource>;
using HeldSink = std::shared_ptr<PageSink>;
using HeldReader = std::shared_ptr<QemuReader>;
using HeldPlaced = std::shared_ptr<PlacedPages>;
using HeldIndex = std::shared_ptr<DiskIndex>;
using HeldReferred = std::shared_ptr<ReferredPages>;
using HeldImage = std::shared_ptr<PageImage>;
using HeldHash = std::shared_ptr<FileHash>;
using PageNumbers = std::vector<uint32_t>;

// A run has threads of its own, because it may wait for its peer for long, and libuv's few threads also serve the file system.
struct RunningPipe {
  HeldPipe pipe;
  napi_deferred deferred = nullptr;
  pthread_t thread{};
  bool has_thread = false;
  std::atomic<bool> is_done{false};
  Outcome outcome = Outcome::Failed(Fault::kOutOfMemory, "the system has no thread left");
};

// Is called when the run's thread has released its function, and also when the environment ends before that.
void FinishRun(napi_env env, void* data, void*) {
  const std::unique_ptr<RunningPipe> run(static_cast<RunningPipe*>(data));
  if (!run->is_done) run->pipe->Stop();
  if (run->has_thread) pthread_join(run->thread, nullptr);
  Settle(env, run->deferred, run->outcome);
}

// This uses plain Node-API, because every call may fail while the environment is torn down.
Napi::Value StartRun(Napi::Env env, const HeldPipe& pipe, std::function<Outcome()> work) {
  auto run = std::make_unique<RunningPipe>();
  run->pipe = pipe;
  napi_value promise = nullptr;
  napi_value name = nullptr;
  napi_threadsafe_function alive = nullptr;
  const auto never_called = [](napi_env, napi_value, void*, void*) {};
  if (napi_create_promise(env, &run->deferred, &promise) != napi_ok ||
      napi_create_string_utf8(env, "dwcp.pipe", NAPI_AUTO_LENGTH, &name) != napi_ok ||
      napi_create_threadsafe_function(env, nullptr, nullptr, name, 0, 1, run.get(), FinishRun, nullptr, never_called, &alive) != napi_ok) {
    return env.Undefined();
  }
  pipe->Resume();
  RunningPipe* running = run.release();
  auto serve = [running, alive, work = std::move(work)]() mutable {
    running->outcome = std::exchange(work, nullptr)();
    running->is_done = true;
    napi_release_threadsafe_function(alive, napi_tsfn_release);
  };
  running->has_thread = StartThread(std::move(serve), &running->thread) == 0;
  if (!running->has_thread) napi_release_threadsafe_function(alive, napi_tsfn_release);
  return Napi::Value(env, promise);
}

// `secrets` is empty, or has the secret for sending and then that for receiving. Returns false if OpenSSL fails.
bool AddLane(const HeldPipe& pipe, int fd, Bytes secrets, uint64_t rekey_bytes, bool may_pack) {
  const auto seal = [&](size_t at, AesGcm::Direction direction) -> std::unique_ptr<Seal> {
    if (secrets.length == 0) return nullptr;
    Secret secret;
    std::copy_n(secrets.data + at, secret.size(), secret.begin());
    auto made = Seal::Create(secret, direction, rekey_bytes);
    Cleanse(secret.data(), secret.size());
    return made;
  };
  auto sealing = seal(0, AesGcm::Direction::kSeal);
  auto opening = seal(kSecretBytes, AesGcm::Direction::kOpen);
  if (secrets.length > 0 && (sealing == nullptr || opening == nullptr)) return false;
  pipe->AddLane(fd, std::move(sealing), std::move(opening), may_pack);
  return true;
}

// `names` has the name of each block behind a byte with its length, and `pages` the number of pages of each.
RamLayout LayoutOf(uint32_t section_id, Bytes names, std::span<uint32_t> pages) {
  RamLayout layout = {section_id, {}};
  const uint8_t* name = names.data;
  uint64_t first_page = 0;
  for (const uint32_t count : pages) {
    layout.blocks.push_back({std::string(name + 1, name + 1 + *name), std::exchange(first_page, first_page + count), count});
    name += 1 + *name;
  }
  return layout;
}

FileExtents ExtentsOf(std::span<double> pairs) {
  FileExtents extents;
  for (size_t at = 0; at + 1 < pairs.size(); at += 2) extents[static_cast<uint32_t>(pairs[at])] = static_cast<uint64_t>(pairs[at + 1]);
  return extents;
}

Napi::Value HoldEnd(Napi::Env env, std::unique_ptr<PageSource> source) { return Hold(env, new HeldSource(std::move(source))); }
Napi::Value HoldEnd(Napi::Env env, std::unique_ptr<PageSink> sink) { return Hold(env, new HeldSink(std::move(sink))); }

void ExportRuns(Exports& exports) {
  exports.Call("pipeCreate", [](Napi::Env env) {
    auto pipe = std::make_shared<Pipe>();
    return pipe->is_usable() ? Hold(env, new HeldPipe(pipe)) : env.Undefined();
  });
  exports.Call("pipeAddLane", AddLane);
  exports.Call("pipeInterrupt", [](const HeldPipe& pipe) { pipe->Interrupt(); });
  exports.Call("pipeClose", [](HeldPipe* pipe) { std::exchange(*pipe, nullptr)->Stop(); });
  exports.Call("pipeSend", [](Napi::Env env, const HeldPipe& pipe, HeldSource* source, uint64_t known_end_page, bool packs_well,
                              int duration_ms) {
    return StartRun(env, pipe, [=, source = std::move(*source)] { return pipe->Send(*source, known_end_page, packs_well, duration_ms); });
  });
  exports.Call("pipeReceive", [](Napi::Env env, const HeldPipe& pipe, HeldSink* sink, bool uses_baseline, const HeldImage& image) {
    return StartRun(env, pipe, [=, sink = std::move(*sink)] { return pipe->Receive(*sink, uses_baseline, image.get()); });
  });
  exports.Call("pipeCopy", [](Napi::Env env, const HeldPipe& pipe, HeldSource* source, Napi::Value given, size_t threads, int duration_ms,
                              bool gives_way, bool runs_behind) {
    HeldSink sink = given.IsExternal() ? std::move(*From<HeldSink*>(given)) : nullptr;
    return StartRun(env, pipe, [=, source = std::move(*source), sink = std::move(sink)] {
      // The further threads inherit this.
      if (runs_behind) RunBehindOthers();
      else if (gives_way) GiveWay();
      return pipe->Copy(*source, sink.get(), threads, duration_ms);
    });
  });
}

void ExportEnds(Exports& exports) {
  exports.Call("memorySource", [](Napi::Env env, uint32_t lent, PageNumbers pages) { return HoldEnd(env, MemorySource(lent, pages)); });
  exports.Call("memorySink", [](Napi::Env env, uint32_t lent, uint64_t end_page) { return HoldEnd(env, MemorySink(lent, end_page)); });
  exports.Call("processSource", [](Napi::Env env, int pid, uint64_t address, PageNumbers pages) {
    return HoldEnd(env, ProcessSource(pid, address, pages));
  });
  exports.Call("fileSource", [](Napi::Env env, int fd, std::span<double> pairs, PageNumbers pages) {
    return HoldEnd(env, FileSource(fd, ExtentsOf(pairs), pages));
  });
  exports.Call("fileSink", [](Napi::Env env, int fd, std::span<double> pairs, uint64_t end_page, bool is_blank) {
    return HoldEnd(env, FileSink(fd, ExtentsOf(pairs), end_page, is_blank));
  });
  exports.Call("imageSink", [](Napi::Env env, const HeldImage& image) { return HoldEnd(env, ImageSink(image)); });
  exports.Call("nbdSource", [](Napi::Env env, std::span<int32_t> fds, PageNumbers pages) { return HoldEnd(env, NbdSource(fds, pages)); });
  exports.Call("nbdSink", [](Napi::Env env, std::span<int32_t> fds, uint64_t end_page) { return HoldEnd(env, NbdSink(fds, end_page)); });
  exports.Call("qemuSource", [](Napi::Env env, int fd, const HeldReader& reader) { return HoldEnd(env, QemuSource(fd, reader)); });
  exports.Job("pagesGather", [](Target to, Bytes is_due, HeldSource source) { return Gather(to, is_due.data, *source); });
  exports.Job("pagesScatter", [](Bytes from, PageNumbers pages, HeldSink sink) { return Scatter(from, pages, *sink); });
  exports.Call("sourceClose", [](HeldSource* source) { source->reset(); });
  exports.Call("sinkClose", [](HeldSink* sink) { sink->reset(); });
  exports.Call("mayWriteProcess", MayWrite);
  exports.Call("passSocket", PassSocket);
  exports.Call("qemuSink", [](Napi::Env env, int fd, uint32_t section_id, Bytes names, std::span<uint32_t> pages, size_t block, int pid,
                              uint64_t address, bool is_allowed) {
    const auto mapped = block < pages.size() ? std::optional<MappedBlock>({block, pid, address, is_allowed}) : std::nullopt;
    return HoldEnd(env, QemuSink(fd, LayoutOf(section_id, names, pages), mapped));
  });
}

void ExportStoredFiles(Exports& exports) {
  exports.Call("fileDigestProblem", [] { return FileDigestProblem(); });
  exports.Call("fileHashCreate", [](Napi::Env env, FileDigest kind, uint32_t crc) { return Hold(env, new HeldHash(new FileHash(kind, crc))); });
  exports.Job("fileHashUpdate", [](HeldHash hash, int fd, uint64_t offset, uint64_t length) { return hash->Update(fd, offset, length); });
  exports.Call("fileHashFinish", [](Napi::Env env, const HeldHash& hash) { return ArrayOf<Napi::Uint8Array>(env, hash->Finish()); });
  exports.Call("recordSink", [](Napi::Env env, int fd, uint32_t entry, bool keeps_zeros) {
    return HoldEnd(env, RecordSink(fd, static_cast<uint16_t>(entry), keeps_zeros));
  });
}

PageHash KeyOf(Bytes key) {
  PageHash copy;
  std::copy_n(key.data, copy.size(), copy.begin());
  return copy;
}

void ExportNamedPages(Exports& exports) {
  exports.Call("namingSource", [](Napi::Env env, int fd, PageNumbers pages, std::vector<double> offsets, Bytes key) {
    return HoldEnd(env, NamingSource(fd, pages, offsets, KeyOf(key)));
  });
  exports.Call("placedCreate", [](Napi::Env env, uint64_t end_page, Bytes key) {
    return Hold(env, new HeldPlaced(new PlacedPages(end_page, KeyOf(key))));
  });
  exports.Call("placedAdd", [](const HeldPlaced& placed, std::span<uint32_t> pages, Bytes names, size_t origin) {
    return placed->Add(pages, names, origin);
  });
  exports.Call("placedCounts", [](Napi::Env env, const HeldPlaced& placed) { return ArrayOf<Napi::Uint32Array>(env, placed->counts()); });
  exports.Call("placedClose", [](HeldPlaced* placed) { placed->reset(); });
  exports.Call("placedExpect", [](const HeldPlaced& placed, std::span<uint32_t> pages) { placed->Expect(pages); });
  exports.Call("placedWithdraw", [](const HeldPlaced& placed, std::span<uint32_t> pages) { placed->Withdraw(pages); });
  exports.Call("placedHoldFrom", [](const HeldPlaced& placed, uint64_t page) { placed->HoldFrom(page); });
  exports.Call("placedTakeOwed", [](Napi::Env env, const HeldPlaced& placed, bool is_last) {
    return ArrayOf<Napi::Uint32Array>(env, placed->TakeOwed(is_last));
  });
  exports.Call("placedIsAwaited", [](const HeldPlaced& placed) { return placed->is_awaited(); });
}

void ExportDiskReferences(Exports& exports) {
  exports.Call("diskIndexCreate", [](Napi::Env env, Bytes key, uint64_t first_page, uint64_t end_page) {
    return Hold(env, new HeldIndex(new DiskIndex(key.data, first_page, end_page)));
  });
  exports.Job("diskIndexFill", [](Bytes hints, HeldIndex index) { return index->Fill(hints); });
  exports.Call("diskIndexClose", [](HeldIndex* index) { index->reset(); });
  exports.Call("referringSource", [](Napi::Env env, HeldSource* source, const HeldIndex& index) {
    return HoldEnd(env, ReferringSource(std::move(*source), index));
  });
  exports.Call("referredCreate", [](Napi::Env env, Bytes key, uint64_t end_page, uint64_t page_wait_ns, uint64_t longest_wait_ns) {
    return Hold(env, new HeldReferred(new ReferredPages(key.data, end_page, page_wait_ns, longest_wait_ns)));
  });
  exports.Call("referredAdd", [](const HeldReferred& referred, int fd, std::span<double> offsets) { referred->Add(fd, offsets); });
  exports.Call("referredEnd", [](Napi::Env env, const HeldReferred& referred) { return ArrayOf<Napi::Uint32Array>(env, referred->End()); });
  exports.Call("referredCounts", [](Napi::Env env, const HeldReferred& referred) { return ArrayOf<Napi::Uint32Array>(env, referred->counts()); });
  exports.Call("referredClose", [](HeldReferred* referred) { referred->reset(); });
  exports.Call("resolvingSink", [](Napi::Env env, HeldSink* sink, const HeldReferred& referred) {
    return HoldEnd(env, ResolvingSink(std::move(*sink), referred));
  });
}

// No run may use the reader while these are called.
void ExportQemuReader(Exports& exports) {
  exports.Call("qemuReaderCreate", [](Napi::Env env, uint32_t section_id, Bytes names, std::span<uint32_t> pages, const HeldPlaced& placed) {
    return Hold(env, new HeldReader(new QemuReader(LayoutOf(section_id, names, pages), placed)));
  });
  exports.Call("qemuReaderEnter", [](const HeldReader& reader, Bytes bytes, bool is_last) { reader->Enter(bytes, is_last); });
  exports.Call("qemuReaderLeave", [](Napi::Env env, const HeldReader& reader) {
    return reader->has_left() ? ArrayOf<Napi::Uint8Array>(env, reader->TakeUnread()) : env.Undefined();
  });
  exports.Call("qemuReaderPages", [](Napi::Env env, const HeldReader& reader) {
    return ArrayOf<Napi::Uint32Array>(env, reader->PagesWithContent());
  });
}

}  // namespace

void ExportPipe(Exports& exports) {
  for (const auto part : {ExportRuns, ExportEnds, ExportStoredFiles, ExportNamedPages, ExportDiskReferences, ExportQemuReader}) part(exports);
}

}  // namespace dwcp
