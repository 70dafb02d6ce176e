#include "disk_references.h"

#include <fcntl.h>
#include <sys/uio.h>

#include <cstring>

#include "../system/words.h"

namespace dwcp {
namespace {

constexpr size_t kHintBytes = 6;
constexpr size_t kProbedSlots = 64;
// A slot is fetched so many hints before its turn, since nearly each one misses the cache.
constexpr size_t kFetchedAhead = 16;

uint64_t HintAt(const uint8_t* at) { return Load32(at) | uint64_t{at[4]} << 32 | uint64_t{at[5]} << 40; }

// No two pages of a pipe have the same frame and index, so no nonce is used twice.
bool NameOf(AesGcm& cipher, const Batch& batch, uint32_t index, const uint8_t* content, PageHash& name) {
  static_assert(sizeof(name) == kTagBytes);
  uint8_t nonce[kGcmNonceBytes] = {};
  Store32(nonce, batch.sequence);
  Store32(nonce + 4, index);
  return cipher.Authenticate(nonce, content, kPipePageBytes, name.data());
}

class Referring final : public PageSource {
 public:
  Referring(std::shared_ptr<PageSource> source, std::shared_ptr<const DiskIndex> index) : source_(std::move(source)), index_(std::move(index)) {}

  Outcome Claim(Batch& batch, const RunEnd& end) override { return source_->Claim(batch, end); }
  Outcome Fill(Batch& batch, const Bell& stop) override { return source_->Fill(batch, stop); }
  void Hash(Batch& batch) override {
    source_->Hash(batch);
    index_->Refer(batch);
  }

 private:
  const std::shared_ptr<PageSource> source_;
  const std::shared_ptr<const DiskIndex> index_;
};

class Resolving final : public PageSink {
 public:
  Resolving(std::shared_ptr<PageSink> sink, std::shared_ptr<ReferredPages> referred) : sink_(std::move(sink)), referred_(std::move(referred)) {}

  Outcome Resolve(Batch& batch) override { return referred_->Resolve(batch); }
  Outcome Admit(const Batch& batch, const Bell& stop) override {
    referred_->Note(batch);
    return sink_->Admit(batch, stop);
  }
  Outcome Write(const Batch& batch, const Bell& stop) override { return sink_->Write(batch, stop); }

 private:
  const std::shared_ptr<PageSink> sink_;
  const std::shared_ptr<ReferredPages> referred_;
};

}  // namespace

std::unique_ptr<AesGcm> PageNamer::Cipher() const {
  auto cipher = AesGcm::Create(AesGcm::Direction::kSeal);
  return cipher->UseKey(key_.data()) ? std::move(cipher) : nullptr;
}

Outcome DiskIndex::Fill(Bytes hints) {
  const size_t places = std::min(hints.length / kHintBytes, size_t{1} << kPlaceBits);
  const auto hint_of = [&](size_t place) { return place < places ? HintAt(hints.data + place * kHintBytes) : 0; };
  size_t count = 0;
  for (size_t place = 0; place < places; ++place) count += hint_of(place) != 0;
  homes_ = count + count / 2;
  const size_t bytes = (homes_ + kProbedSlots) * sizeof(uint64_t);
  if (!slots_.Allocate(bytes)) return NoMemoryFor(bytes);
  std::memset(slots_.data(), 0, bytes);
  for (size_t place = 0; place < places; ++place) {
    __builtin_prefetch(HomeOf(hint_of(place + kFetchedAhead)));
    const uint64_t hint = hint_of(place);
    if (uint64_t* slot = hint != 0 ? Find(hint) : nullptr; slot != nullptr && *slot == 0) *slot = hint << kPlaceBits | place;
  }
  return {};
}

uint64_t* DiskIndex::HomeOf(uint64_t hint) const { return reinterpret_cast<uint64_t*>(slots_.data()) + ((hint >> 16) * homes_ >> 32); }

uint64_t* DiskIndex::Find(uint64_t hint) const {
  for (uint64_t& slot : std::span(HomeOf(hint), kProbedSlots)) {
    if (slot == 0 || (slot ^ hint << kPlaceBits) >> kPlaceBits == 0) return &slot;
  }
  return nullptr;
}

void DiskIndex::Refer(Batch& batch) const {
  for (const PageHash& hash : batch.hashes) __builtin_prefetch(HomeOf(HintAt(hash.data())));
  const auto cipher = namer_.Cipher();
  for (uint32_t index = 0; cipher != nullptr && index < batch.size(); ++index) {
    if (batch.contents[index] == nullptr || batch.numbers[index] < first_page_ || batch.numbers[index] >= end_page_) continue;
    const uint64_t* slot = Find(HintAt(batch.hashes[index].data()));
    PageHash name;
    if (slot == nullptr || *slot == 0 || !NameOf(*cipher, batch, index, batch.contents[index], name)) continue;
    batch.hashes[index] = name;
    batch.references.push_back({index, static_cast<uint32_t>(*slot % (1 << kPlaceBits))});
  }
}

void ReferredPages::Add(int fd, std::span<const double> offsets) {
  const int own = files_.emplace_back(fd).fd();
  for (const double offset : offsets) clusters_.push_back({own, offset > 0 && offset < 0x1p62 ? static_cast<off_t>(offset) : 0});
}

std::vector<uint32_t> ReferredPages::End() {
  has_ended_ = true;
  files_.clear();
  clusters_ = std::vector<Location>();
  std::vector<uint32_t> pages;
  for (size_t page = 0; pages.size() < missing_; ++page) {
    if (is_missing_[page]) pages.push_back(static_cast<uint32_t>(page));
  }
  return pages;
}

Outcome ReferredPages::Resolve(Batch& batch) {
  if (has_ended_) return Corrupt("a frame refers to disks after the missing pages have been listed");
  for (const Reference& reference : batch.references) {
    if (batch.numbers[reference.index] >= is_missing_.size()) return Corrupt("a reference is for a page outside of the memory");
  }
  const auto cipher = is_slow_ ? nullptr : namer_.Cipher();
  if (cipher == nullptr) return {};
  int64_t earned_ns = 0;
  for (const Reference* reference : Read(batch)) {
    PageHash name;
    if (!NameOf(*cipher, batch, reference->index, reference->room, name) || name != batch.hashes[reference->index]) continue;
    batch.contents[reference->index] = reference->room;
    earned_ns += page_wait_ns_;
  }
  left_ns_ += std::min(earned_ns, longest_wait_ns_ - left_ns_);
  return {};
}

std::vector<const Reference*> ReferredPages::Read(const Batch& batch) {
  std::vector<std::pair<Location, const Reference*>> wanted;
  for (const Reference& reference : batch.references) {
    const size_t cluster = reference.place / kClusterPages;
    if (cluster >= clusters_.size() || clusters_[cluster].offset == 0) continue;
    wanted.emplace_back(clusters_[cluster], &reference).first.offset += reference.place % kClusterPages * kPipePageBytes;
  }
  std::ranges::sort(wanted);
  // Returns the index behind the pages that follow that at `first` in its file.
  const auto end_of_range = [&](size_t first) {
    size_t end = first + 1;
    for (Location next = wanted[first].first; end < wanted.size(); ++end) {
      next.offset += kPipePageBytes;
      if (wanted[end].first != next) break;
    }
    return end;
  };
  std::vector<const Reference*> read;
  std::vector<iovec> parts;
  [[maybe_unused]] bool has_advised = false;
  for (size_t first = 0, end; first < wanted.size() && !is_slow_; first = end) {
    end = end_of_range(first);
    parts.clear();
    for (size_t at = first; at < end; ++at) Append(parts, wanted[at].second->room, kPipePageBytes);
    const auto [fd, offset] = wanted[first].first;
    ssize_t count = -1;
#ifdef RWF_NOWAIT
    // A read from the page cache is not timed, since a busy host would make it look like a slow disk.
    count = preadv2(fd, parts.data(), static_cast<int>(parts.size()), offset, RWF_NOWAIT);
#endif
    if (count != static_cast<ssize_t>((end - first) * kPipePageBytes)) {
      const auto began = std::chrono::steady_clock::now();
#ifdef __linux__
      // The disk gets all requests of the batch at once.
      for (size_t at = has_advised ? wanted.size() : first, after; at < wanted.size(); at = after) {
        after = end_of_range(at);
        posix_fadvise(wanted[at].first.fd, wanted[at].first.offset, (after - at) * kPipePageBytes, POSIX_FADV_WILLNEED);
      }
      has_advised = true;
#endif
      count = preadv(fd, parts.data(), static_cast<int>(parts.size()), offset);
      if ((left_ns_ -= std::chrono::nanoseconds(std::chrono::steady_clock::now() - began).count()) < 0) is_slow_ = true;
    }
    for (size_t at = 0; at < std::max<ssize_t>(0, count) / kPipePageBytes; ++at) read.push_back(wanted[first + at].second);
  }
  return read;
}

void ReferredPages::Note(const Batch& batch) {
  auto reference = batch.references.begin();
  for (size_t index = 0; index < batch.size(); ++index) {
    const uint32_t number = batch.numbers[index];
    const bool is_referred = reference != batch.references.end() && reference->index == index;
    const bool is_missing = is_referred && batch.contents[index] == nullptr;
    reference += is_referred;
    found_ += is_referred && !is_missing;
    if (number >= is_missing_.size()) continue;
    missing_ += is_missing - is_missing_[number];
    is_missing_[number] = is_missing;
  }
}

std::unique_ptr<PageSource> ReferringSource(std::shared_ptr<PageSource> source, std::shared_ptr<const DiskIndex> index) {
  return std::make_unique<Referring>(std::move(source), std::move(index));
}

std::unique_ptr<PageSink> ResolvingSink(std::shared_ptr<PageSink> sink, std::shared_ptr<ReferredPages> referred) {
  return std::make_unique<Resolving>(std::move(sink), std::move(referred));
}

}  // namespace dwcp
