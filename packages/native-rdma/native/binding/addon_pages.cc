#include "../pages/lent_memory.h"
#include "../pages/memory.h"
#include "../pages/page_frame.h"
#include "exports.h"

namespace dwcp {
namespace {

// Jobs hold a reference to what they work on, so that JavaScript may drop or close it while they run.
using Image = std::shared_ptr<PageImage>;
using Batch = std::shared_ptr<PageBatch>;
using Reader = std::shared_ptr<FrameReader>;
using Numbers = std::vector<uint32_t>;

// Reads three numbers for each region: the length of a page in bytes, the most pages it can have, and the number of its first page among
// the pages of all regions.
std::vector<RegionShape> ShapesOf(std::span<double> numbers) {
  std::vector<RegionShape> shapes;
  for (size_t at = 0; at + 3 <= numbers.size(); at += 3) {
    shapes.push_back({static_cast<size_t>(numbers[at]), static_cast<uint64_t>(numbers[at + 1]), static_cast<uint64_t>(numbers[at + 2])});
  }
  return shapes;
}

Napi::Value ForkImage(Napi::Env env, const Image& origin, std::span<double> shapes, Napi::Array list) {
  std::vector<Image> others;
  for (uint32_t at = 0; at < list.Length(); ++at) {
    const Napi::Value other = list.Get(at);
    // An environment that is being terminated reads no elements any more.
    if (other.IsEmpty()) return env.Undefined();
    others.push_back(From<Image>(other));
  }
  return Hold(env, new Image(new PageImage(*origin, ShapesOf(shapes), others)));
}

// Populates the memory only where many full pages follow one another. Zero pages aren't written to new memory, so they shall take none.
void PopulateFull(const PageFrame& frame, uint8_t* memory) {
  constexpr size_t kWorthwhilePages = 16;
  const auto& pages = frame.pages;
  for (size_t first = 0, next; first < pages.size(); first = next) {
    next = first + 1;
    const bool is_full = frame.outcomes[first] == static_cast<uint8_t>(PageOutcome::kFull);
    while (is_full && next < pages.size() && pages[next] == pages[next - 1] + 1 && frame.outcomes[next] == frame.outcomes[first]) ++next;
    if (next - first >= kWorthwhilePages) Populate(memory + pages[first] * frame.page_bytes, (next - first) * frame.page_bytes);
  }
}

Outcome ReadFrame(Bytes payload, Target memory, const Reader& reader, size_t region, size_t page_bytes, const Numbers& pages,
                  const std::vector<uint8_t>& outcomes, const Numbers& references, const Numbers& sources, PackMethod method,
                  const std::vector<uint8_t>& head, const std::vector<uint8_t>& check, uint32_t number) {
  PageFrame frame = {region, page_bytes, pages, outcomes, references, sources, method, head, {}};
  if (check.size() == kDigestBytes) std::ranges::copy(check, frame.check.emplace().begin());
  if (number == 0) return reader->Read(frame, payload, memory.empty() ? nullptr : memory.data());
  const LentMemory::Use lent(number);
  const size_t end = pages.empty() ? 0 : (pages.back() + size_t{1}) * page_bytes;
  if (lent.data() == nullptr || lent.length() < end) return TakenBack();
  PopulateFull(frame, lent.data());
  return reader->Read(frame, payload, lent.data());
}

void ExportImages(Exports& exports) {
  exports.Call("imageCreate", [](Napi::Env env, std::span<double> shapes) {
    return Hold(env, new Image(new PageImage(ShapesOf(shapes))));
  });
  exports.Call("imageFork", ForkImage);
  exports.Call("imageClose", [](Image* image) { image->reset(); });
  exports.Call("imageKeep", [](const Image& image) { return image->Keep(); });
  exports.Call("imageUnkeep", [](const Image& image) { return image->Unkeep(); });
  exports.Call("imageLength", [](const Image& image) { return image->LengthBytes(); });
  exports.Job("imageCountKnown", [](Bytes pages, const Image& image, size_t page_bytes) {
    const uint32_t known[] = {static_cast<uint32_t>(image->CountKnown(pages, page_bytes))};
    return Joined({BytesOf(known)});
  });
  exports.Call("readerCreate", [](Napi::Env env, const Image& image) { return Hold(env, new Reader(new FrameReader(image))); });
  exports.Call("readerClose", [](Reader* reader) { reader->reset(); });
  exports.Job("readerRead", ReadFrame);
  exports.Call("batchCreate", [](Napi::Env env, const Image& image) { return Hold(env, new Batch(new PageBatch(image))); });
  exports.Call("batchClose", [](Batch* batch) { batch->reset(); });
  exports.Job("batchTake", [](Bytes pages, Bytes numbers, const Batch& batch, size_t region, size_t page_bytes, bool zeros, bool duplicates,
                              bool delta, size_t changed_pages) {
    return batch->Take(pages, numbers, {region, page_bytes, zeros, duplicates, delta, changed_pages});
  });
  exports.Job("batchPack", [](const Batch& batch, PackMethod method, int level, size_t spare) {
    return batch->Pack(method, level, spare, kDigestBytes);
  });
  // This runs on the calling thread, because it copies only a few pages.
  exports.Call("batchSample", [](const Batch& batch, Target now, uint8_t* old, size_t page_bytes) {
    return batch->Sample(now.size() / page_bytes, now.data(), old);
  });
}

void ExportPageDeltas(Exports& exports) {
  exports.Job("pageDeltaEncode", [](Bytes now, Bytes old, size_t page_bytes, int level) {
    return EncodePageDelta(now, old, page_bytes, level);
  });
  exports.Job("pageDeltaApply", [](Bytes encoding, Target pages, size_t count, size_t page_bytes) {
    return ApplyPageDelta(encoding, pages.data(), pages.size(), count, page_bytes);
  });
  exports.Call("scanPages", [](Bytes old, Bytes now, size_t page_bytes, uint8_t* kinds) {
    ScanPages(old.data, now.data, now.length / page_bytes, page_bytes, kinds);
  });
  exports.Call("tagPages", [](Bytes pages, size_t page_bytes, uint32_t* tags) {
    TagPages(pages.data, pages.length / page_bytes, page_bytes, tags);
  });
}

// A string that these return says why the written pages can't be known.
void ExportTracking(Exports& exports) {
  exports.Call("dirtyPagesStart", [](Napi::Env env, Napi::ArrayBuffer memory) -> Napi::Value {
    auto pages = std::make_unique<DirtyPages>();
    if (!pages->Start(reinterpret_cast<uintptr_t>(memory.Data()), memory.ByteLength())) return Napi::String::New(env, pages->problem());
    return Hold(env, pages.release());
  });
  exports.Call("dirtyPagesCollect", [](Napi::Env env, DirtyPages* pages, Napi::ArrayBuffer memory) -> Napi::Value {
    if (reinterpret_cast<uintptr_t>(memory.Data()) != pages->base()) return Napi::String::New(env, "the memory has moved");
    Numbers written;
    if (!pages->Collect(memory.ByteLength(), written)) return Napi::String::New(env, pages->problem());
    return ArrayOf<Napi::Uint32Array>(env, written);
  });
  exports.Call("dirtyPagesStop", [](DirtyPages* pages) { pages->Stop(); });
}

// A memory is taken back when its owner is gone, or has moved as it grew. At the latest that happens before the environment frees it.
void ExportLentMemories(Exports& exports) {
  exports.Call("memoryLend", [](Napi::Env env, Napi::ArrayBuffer buffer, size_t reach) {
    auto memory = LentMemory::Lend(static_cast<uint8_t*>(buffer.Data()), buffer.ByteLength(), reach);
    return memory != nullptr ? Hold(env, memory.release()) : env.Undefined();
  });
  exports.Call("memoryNumber", [](LentMemory* memory) { return memory->number(); });
  exports.Call("memoryExtend", [](LentMemory* memory, Napi::ArrayBuffer buffer) {
    return memory->Extend(static_cast<uint8_t*>(buffer.Data()), buffer.ByteLength());
  });
  exports.Call("memoryTakeBack", [](LentMemory* memory) { memory->TakeBack(); });
  exports.Job("memoryCopy", [](Bytes numbers, Target into, uint32_t number, size_t page_bytes, size_t offset) {
    const LentMemory::Use memory(number);
    return memory.data() == nullptr ? TakenBack() : CopyPages(memory.data(), memory.length(), numbers, page_bytes, into.data() + offset);
  });
  exports.Job("memoryChanged", [](Bytes known, uint32_t number, size_t page_bytes, size_t first, size_t count) {
    const LentMemory::Use memory(number);
    return memory.data() == nullptr ? TakenBack() : ChangedPages(memory.data(), memory.length(), first, count, page_bytes, known);
  });
}

}  // namespace

void ExportPages(Exports& exports) {
  for (const auto part : {ExportImages, ExportPageDeltas, ExportTracking, ExportLentMemories}) part(exports);
}

}  // namespace dwcp
