#include "lane.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstring>

#include "../compression/lz4.h"
#include "../compression/zstd.h"
#include "../pages/page_scan.h"
#include "../system/words.h"

namespace dwcp {
namespace {

// A frame lists each page with its number and its outcome, or in an offer with its number and its hash.
constexpr size_t kNumberBytes = sizeof(uint32_t);
constexpr size_t kListedBytes = kNumberBytes + 1;
constexpr size_t kOfferedBytes = kNumberBytes + kDigestBytes;
// Each page with this outcome has its place and its name at the end of the list.
constexpr uint8_t kReferred = 5;
constexpr size_t kReferenceBytes = kNumberBytes + kDigestBytes;
constexpr size_t kOfferedPages = 8192;
constexpr size_t kMaxBodyBytes = kBatchPages * kListedBytes + kBatchBytes;
constexpr size_t kOwnCheckedBytes = 12;
constexpr size_t kCheckedHeadBytes = 16;

// While less than this waits in the socket, the link would run dry during packing.
constexpr uint32_t kDryBytes = 16 << 10;
constexpr uint32_t kBacklogBytes = 1 << 20;
// Raw and zstd in turn cost more than LZ4 for the same bytes, so each is chosen only after so many batches in a row have called for it.
constexpr uint64_t kDryBatches = 8;
constexpr uint64_t kFullBatches = 4;
// This takes LZ4 a quarter less time, for a tenth more bytes.
constexpr int kQuickAcceleration = 6;
constexpr int kZstdLevel = 1;
// A receiver whose window is full and this small has stopped reading.
constexpr uint32_t kClosedWindowBytes = 64 << 10;

uint32_t OwnCheckOf(const void* head) {
  return Load32(HashPage(static_cast<const uint8_t*>(head), kOwnCheckedBytes).data());
}

uint8_t* Room(std::vector<uint8_t>& bytes, size_t length) {
  if (bytes.size() < length) bytes.resize(length);
  return bytes.data();
}

size_t LengthOf(std::span<const iovec> parts) {
  size_t length = 0;
  for (const iovec& part : parts) length += part.iov_len;
  return length;
}

}  // namespace

void HashBatch(Batch& batch) {
  static const PageHash zero_hash = HashZeros(kPipePageBytes);
  batch.hashes.clear();
  for (const uint8_t*& content : batch.contents) {
    batch.hashes.push_back(content != nullptr ? HashPage(content, kPipePageBytes) : zero_hash);
    if (content != nullptr && batch.hashes.back() == zero_hash) content = nullptr;
  }
}

bool ShrinkingBaseline::Copy(uint32_t number, uint8_t* to) {
  const std::shared_lock lock(mutex_);
  const uint8_t* content = image_ != nullptr ? image_->Content(0, number) : nullptr;
  return content != nullptr && std::memcpy(to, content, kPipePageBytes) != nullptr;
}

void ShrinkingBaseline::Free(const Batch& batch) {
  if (image_ == nullptr) return;
  const std::lock_guard lock(mutex_);
  for (const uint32_t number : batch.numbers) {
    if (image_->Content(0, number) != nullptr) image_->Write(0, number, nullptr, {});
  }
}

Lane::Lane(int fd, std::unique_ptr<Seal> sealing, std::unique_ptr<Seal> opening, bool may_pack, const Bell& stop)
    : socket_(fd, Fault::kLost, "a lane"),
      sealing_(std::move(sealing)),
      opening_(std::move(opening)),
      may_pack_(may_pack && Lz4Problem().empty() && ZstdProblem().empty()),
      stop_(stop) {
  if (may_pack) socket_.Deepen();
}

Outcome Lane::Send(const Batch& batch, uint32_t sequence, bool packs_well, Tally& tally) {
  uint8_t list[kBatchPages * (kListedBytes + kReferenceBytes)];
  uint8_t* const outcomes = list + batch.size() * kNumberBytes;
  uint8_t* list_end = outcomes + batch.size();
  auto reference = batch.references.begin();
  std::vector<iovec> payload;
  for (size_t index = 0; index < batch.size(); ++index) {
    Store32(list + index * kNumberBytes, batch.numbers[index]);
    if (reference != batch.references.end() && reference->index == index) {
      outcomes[index] = kReferred;
      Store32(list_end, reference++->place);
      list_end = std::ranges::copy(batch.hashes[index], list_end + kNumberBytes).out;
      continue;
    }
    const bool is_known = !batch.known.empty() && batch.known[index] == batch.hashes[index];
    const auto [outcome, count] = batch.contents[index] == nullptr ? std::pair(PageOutcome::kZero, kZeroPages)
                                  : is_known                       ? std::pair(PageOutcome::kUnchanged, kUnchangedPages)
                                                                   : std::pair(PageOutcome::kFull, kFullPages);
    outcomes[index] = static_cast<uint8_t>(outcome);
    tally.Add(count, 1);
    if (outcome == PageOutcome::kFull) Append(payload, batch.contents[index], kPipePageBytes);
  }
  Packing packing = payload.empty() ? Packing{} : packs_well && may_pack_ ? Packing{PackMethod::kZstd} : ChoosePacking();
  Buffer packed;
  if (Outcome outcome = Pack(payload, packing, packed); outcome.failed()) return outcome;
  const PackMethod method = packing.method;
  tally.Add(static_cast<Count>(kRawBytes + static_cast<size_t>(method)), LengthOf(payload));
  tally.Spent(kPackNs);
  const Head head = {sequence, static_cast<uint16_t>(batch.size()), Kind::kPages, static_cast<uint8_t>(method), 0, 0, {}};
  return WriteFrame(head, {list, static_cast<size_t>(list_end - list)}, batch.hashes, payload, tally);
}

// Packing pays only while the link is what the lane waits for, and not the receiver or this host.
Lane::Packing Lane::ChoosePacking() {
#ifdef __linux__
  // These are places in tcp_info of Linux 5.4 and later, counted in 32-bit words. The C libraries declare only its beginning.
  constexpr size_t kSegmentBytes = 4, kSegmentsUnderWay = 6, kUnsentBytes = 36, kWindowBytes = 57;
  uint32_t info[kWindowBytes + 1] = {};
  socklen_t length = sizeof(info);
  if (!may_pack_ || getsockopt(socket_.fd(), IPPROTO_TCP, TCP_INFO, info, &length) != 0) return {};
  const bool is_window_full = length == sizeof(info) && (uint64_t{info[kSegmentsUnderWay]} + 1) * info[kSegmentBytes] > info[kWindowBytes];
  const bool is_receiver_behind = is_window_full && info[kWindowBytes] < kClosedWindowBytes;
  const bool is_dry = info[kUnsentBytes] < kDryBytes || is_receiver_behind;
  pollfd polled = {socket_.fd(), POLLOUT, 0};
  const bool is_full = !is_dry && poll(&polled, 1, 0) == 0;
  dry_streak_ = is_dry ? dry_streak_ + 1 : 0;
  full_streak_ = is_full ? full_streak_ + 1 : 0;
  if (dry_streak_ > kDryBatches) return {};
  if (full_streak_ > kFullBatches) return {PackMethod::kZstd};
  return {PackMethod::kLz4, is_full || info[kUnsentBytes] > kBacklogBytes ? 1 : kQuickAcceleration};
#else
  return {may_pack_ ? PackMethod::kLz4 : PackMethod::kRaw};
#endif
}

Outcome Lane::Pack(std::vector<iovec>& payload, Packing& packing, Buffer& packed) {
  auto& [method, acceleration] = packing;
  if (method == PackMethod::kRaw) return {};
  Bytes plain = {static_cast<const uint8_t*>(payload[0].iov_base), LengthOf(payload)};
  if (payload.size() > 1) {
    uint8_t* to = Room(outgoing_, plain.length);
    plain.data = to;
    for (const iovec& part : payload) to = std::copy_n(static_cast<const uint8_t*>(part.iov_base), part.iov_len, to);
  }
  Outcome outcome = method == PackMethod::kLz4 ? Lz4Compress(plain, {}, acceleration) : ZstdCompress(plain, {}, kZstdLevel);
  if (outcome.failed()) return outcome;
  packed = std::move(outcome.bytes);
  if (packed.length() < plain.length) payload = {PartOf(packed.data(), packed.length())};
  else method = PackMethod::kRaw;
  return {};
}

Outcome Lane::Receive(Batch& batch, uint32_t& sequence, ShrinkingBaseline& baseline, Tally& tally) {
  Head head;
  if (Outcome read = ReadFrame(head, Kind::kPages, tally); read.failed()) return read;
  Bytes list = {incoming_.data(), head.count * kListedBytes};
  if (head.count > kBatchPages || list.length > head.body_bytes) return Corrupt("a frame lists more pages than it may");
  const uint8_t* const outcomes = list.data + head.count * kNumberBytes;
  const uint8_t* const references = outcomes + head.count;
  list.length += std::count(outcomes, references, kReferred) * kReferenceBytes;
  if (list.length > head.body_bytes) return Corrupt("a frame lacks some of its references");
  const uint8_t* full = nullptr;
  const size_t full_pages = std::count(outcomes, outcomes + head.count, static_cast<uint8_t>(PageOutcome::kFull));
  if (Outcome unpacked = Unpack(head, list.length, full_pages, batch, full); unpacked.failed()) return unpacked;
  tally.Spent(kPackNs);
  uint8_t* spare = batch.buffer + full_pages * kPipePageBytes;
  for (uint32_t index = 0; index < head.count; ++index) {
    const uint32_t number = Load32(list.data + index * kNumberBytes);
    const auto outcome = static_cast<PageOutcome>(outcomes[index]);
    const uint8_t* content = nullptr;
    if (outcome == PageOutcome::kFull) content = std::exchange(full, full + kPipePageBytes);
    if (outcome == PageOutcome::kUnchanged && baseline.Copy(number, spare)) content = std::exchange(spare, spare + kPipePageBytes);
    if (outcomes[index] == kReferred) {
      const uint32_t place = Load32(references + batch.references.size() * kReferenceBytes);
      batch.references.push_back({index, place, std::exchange(spare, spare + kPipePageBytes)});
    } else if (content == nullptr && outcome != PageOutcome::kZero) {
      return Corrupt("page " + std::to_string(number) + " comes without content");
    }
    batch.numbers.push_back(number);
    batch.contents.push_back(content);
  }
  HashBatch(batch);
  for (size_t at = 0; at < batch.references.size(); ++at) {
    std::copy_n(references + at * kReferenceBytes + kNumberBytes, kDigestBytes, batch.hashes[batch.references[at].index].begin());
  }
  if (CheckOf(head, list, batch.hashes) != head.check) return Corrupt("the pages of a frame do not match its check");
  tally.Spent(kHashNs);
  sequence = batch.sequence = head.sequence;
  return {};
}

Outcome Lane::Unpack(const Head& head, size_t list_bytes, size_t full_pages, Batch& batch, const uint8_t*& pages) {
  const Bytes payload = {incoming_.data() + list_bytes, head.body_bytes - list_bytes};
  const size_t length = full_pages * kPipePageBytes;
  const auto method = static_cast<PackMethod>(head.method);
  pages = method == PackMethod::kRaw ? payload.data : batch.buffer;
  if (method == PackMethod::kRaw && payload.length == length) return {};
  if (method == PackMethod::kLz4 && Lz4Problem().empty()) return Lz4DecompressTo(payload, {}, batch.buffer, length);
  if (method == PackMethod::kZstd && ZstdProblem().empty()) return ZstdDecompressTo(payload, {}, batch.buffer, length);
  return Corrupt("a frame has a payload of another length, or of a method that this host lacks");
}

Outcome Lane::Offer(const PageImage* image, Tally& tally) {
  const uint64_t end_page = image != nullptr ? image->shape(0).max_pages : 0;
  std::vector<uint8_t> list(kOfferedPages * kOfferedBytes);
  uint64_t page = 0;
  uint32_t sequence = 0;
  // An empty frame ends the offer.
  for (uint16_t count = 1; count > 0; ++sequence) {
    for (count = 0; count < kOfferedPages && page < end_page; ++page) {
      if (image->Content(0, page) == nullptr) continue;
      uint8_t* entry = list.data() + count++ * kOfferedBytes;
      Store32(entry, static_cast<uint32_t>(page));
      std::ranges::copy(image->HashOf(0, page), entry + kNumberBytes);
    }
    const Head head = {sequence, count, Kind::kHashes, 0, 0, 0, {}};
    if (Outcome written = WriteFrame(head, {list.data(), count * kOfferedBytes}, {}, {}, tally); written.failed()) return written;
  }
  return {};
}

Outcome Lane::TakeOffer(KnownPages& known, uint64_t end_page, Tally& tally) {
  // The pages must ascend, which bounds the offer.
  for (uint64_t next = 0;;) {
    Head head;
    if (Outcome read = ReadFrame(head, Kind::kHashes, tally); read.failed()) return read;
    const Bytes list = {incoming_.data(), head.body_bytes};
    if (list.length != head.count * kOfferedBytes || CheckOf(head, list, {}) != head.check) return Corrupt("an offer is damaged");
    if (head.count == 0) return {};
    for (const uint8_t* entry = list.data; entry < list.data + list.length; entry += kOfferedBytes) {
      const uint64_t page = Load32(entry);
      if (page < std::exchange(next, page + 1)) return Corrupt("the pages of an offer do not ascend");
      if (page >= end_page) continue;
      known.resize(next);
      std::copy_n(entry + kNumberBytes, kDigestBytes, known[page].begin());
    }
  }
}

PageHash Lane::CheckOf(const Head& head, Bytes list, std::span<const PageHash> hashes) {
  const size_t length = kCheckedHeadBytes + list.length + hashes.size_bytes();
  uint8_t* to = Room(checked_, length);
  to = std::copy_n(reinterpret_cast<const uint8_t*>(&head), kCheckedHeadBytes, to);
  to = std::copy_n(list.data, list.length, to);
  std::copy_n(BytesOf(hashes).data, hashes.size_bytes(), to);
  return HashPage(checked_.data(), length);
}

Outcome Lane::WriteFrame(Head head, Bytes list, std::span<const PageHash> hashes, std::span<const iovec> payload, Tally& tally) {
  static_assert(sizeof(Head) == kCheckedHeadBytes + kDigestBytes);
  head.body_bytes = static_cast<uint32_t>(list.length + LengthOf(payload));
  head.own_check = OwnCheckOf(&head);
  head.check = CheckOf(head, list, hashes);
  std::vector<iovec> parts = {{&head, sizeof(head)}, PartOf(list.data, list.length)};
  parts.insert(parts.end(), payload.begin(), payload.end());
  if (sealing_ != nullptr) {
    const size_t length = LengthOf(parts) + 2 * kTagBytes;
    uint8_t* to = Room(outgoing_, length);
    const auto seal = [&](std::span<const iovec> record) {
      if (!sealing_->BeginRecord()) return false;
      for (const iovec& part : record) {
        if (!sealing_->Update(static_cast<const uint8_t*>(part.iov_base), part.iov_len, std::exchange(to, to + part.iov_len))) return false;
      }
      return sealing_->FinishSealed(std::exchange(to, to + kTagBytes));
    };
    if (!sealing_->BeginFrame() || !seal(std::span(parts).first(1)) || !seal(std::span(parts).subspan(1))) {
      return Outcome::Failed(Fault::kLost, "a frame could not be encrypted");
    }
    parts = {PartOf(outgoing_.data(), length)};
    tally.Spent(kSealNs);
  }
  tally.Add(kWireBytes, LengthOf(parts));
  Outcome written = socket_.Write(parts, stop_);
  tally.Spent(kLaneNs);
  return written;
}

Outcome Lane::ReadFrame(Head& head, Kind kind, Tally& tally) {
  const size_t tag_bytes = opening_ != nullptr ? kTagBytes : 0;
  uint8_t first[sizeof(Head) + kTagBytes];
  if (Outcome read = socket_.Read(first, sizeof(Head) + tag_bytes, stop_); read.failed()) return read;
  if ((opening_ != nullptr && !opening_->BeginFrame()) || !Open(first, sizeof(Head))) return Corrupt("the head of a frame is forged");
  std::memcpy(&head, first, sizeof(head));
  if (head.own_check != OwnCheckOf(&head)) return Corrupt("the head of a frame is damaged");
  if (head.kind != kind || head.body_bytes > kMaxBodyBytes) return Corrupt("a frame is of another kind, or too long");
  // Even an empty body gets an address.
  uint8_t* body = Room(incoming_, head.body_bytes + kTagBytes);
  if (Outcome read = socket_.Read(body, head.body_bytes + tag_bytes, stop_); read.failed()) return read;
  tally.Add(kWireBytes, sizeof(Head) + head.body_bytes + 2 * tag_bytes);
  tally.Spent(kLaneNs);
  if (opening_ == nullptr) return {};
  const bool is_authentic = Open(body, head.body_bytes);
  tally.Spent(kSealNs);
  return is_authentic ? Outcome{} : Corrupt("the body of a frame is forged");
}

bool Lane::Open(uint8_t* record, size_t length) {
  if (opening_ == nullptr) return true;
  return opening_->BeginRecord() && opening_->Update(record, length, record) && opening_->FinishOpened(record + length);
}

}  // namespace dwcp
