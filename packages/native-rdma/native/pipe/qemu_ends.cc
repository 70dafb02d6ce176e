#include "qemu_ends.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstring>
#include <map>
#include <shared_mutex>
#include <string_view>

namespace dwcp {
namespace {

constexpr uint8_t kPartSection = 2;
constexpr uint8_t kFooter = 0x7e;
// A footer, and the header of a section, are one of those bytes and the section's id.
constexpr size_t kMarkBytes = 5;
// These flags lie in the low 12 bits of the address of a page.
constexpr uint64_t kZeroFlag = 2;
constexpr uint64_t kFullFlag = 8;
constexpr uint64_t kEndOfSection = 0x10;
constexpr uint64_t kSameBlock = 0x20;
constexpr size_t kAddressBytes = 8;
constexpr size_t kLongestName = 255;
constexpr size_t kLongestHead = kAddressBytes + 1 + kLongestName + 1;
constexpr size_t kLongestRecord = kLongestHead + kPipePageBytes;
constexpr size_t kReadBytes = kCachedPages * kPipePageBytes + kLongestRecord;
// How long a batch that has pages waits for more.
constexpr int kGatherMs = 1;
// A job holds one of libuv's few threads, so it ends after this time. It looks at its flag after each step.
constexpr std::chrono::milliseconds kJobTime{100};
constexpr std::chrono::milliseconds kStepTime{2};
constexpr int kSocketBytes = 1 << 20;
constexpr char kQemuConnection[] = "the connection to QEMU";

Outcome Unknown(std::string what) { return Outcome::Failed(Fault::kRefused, std::move(what)); }

class FromQemu final : public PageSource {
 public:
  FromQemu(int fd, std::shared_ptr<QemuReader> reader) : qemu_(fd, Fault::kUnavailable, kQemuConnection), reader_(std::move(reader)) {}

  Outcome Claim(Batch& batch, const RunEnd& end) override { return reader_->Read(qemu_, batch, end); }
  Outcome Fill(Batch&, const Bell&) override { return {}; }

 private:
  Connection qemu_;
  const std::shared_ptr<QemuReader> reader_;
};

class ToQemu final : public PageSink {
 public:
  ToQemu(int fd, RamLayout layout) : qemu_(fd, Fault::kUnavailable, kQemuConnection), layout_(std::move(layout)) {
    // Best effort: with more room, QEMU and the threads wait less often for each other.
    setsockopt(qemu_.fd(), SOL_SOCKET, SO_SNDBUF, &kSocketBytes, sizeof(kSocketBytes));
  }

  Outcome Admit(const Batch& batch, const Bell& stop) override {
    parts_.clear();
    uint8_t* written = heads_.data();
    uint8_t* at = Mark(written, kPartSection);
    const RamBlock* block = nullptr;
    for (size_t index = 0; index < batch.size(); ++index) {
      const uint64_t page = batch.numbers[index];
      const auto holds = [page](const RamBlock& one) { return page >= one.first_page && page - one.first_page < one.pages; };
      const bool is_same_block = block != nullptr && holds(*block);
      if (!is_same_block) {
        const auto found = std::ranges::find_if(layout_.blocks, holds);
        if (found == layout_.blocks.end() || found->name.size() > kLongestName) {
          return Corrupt("page " + std::to_string(page) + " lies outside of the memory blocks");
        }
        block = &*found;
      }
      const uint8_t* content = batch.contents[index];
      const uint64_t flags = (content != nullptr ? kFullFlag : kZeroFlag) | (is_same_block ? kSameBlock : 0);
      at = StoreBig(at, (page - block->first_page) * kPipePageBytes | flags, kAddressBytes);
      if (!is_same_block) at = std::ranges::copy(block->name, StoreBig(at, block->name.size(), 1)).out;
      if (content == nullptr) {
        *at++ = 0;
        continue;
      }
      parts_.push_back(PartOf(written, at - written));
      parts_.push_back(PartOf(content, kPipePageBytes));
      written = at;
    }
    at = Mark(StoreBig(at, kEndOfSection, kAddressBytes), kFooter);
    parts_.push_back(PartOf(written, at - written));
    return qemu_.Write(parts_, stop);
  }

  Outcome Write(const Batch&, const Bell&) override { return {}; }

 private:
  uint8_t* Mark(uint8_t* at, uint8_t type) const { return StoreBig(StoreBig(at, type, 1), layout_.section_id, 4); }

  Connection qemu_;
  const RamLayout layout_;
  // All of a section but the contents of its pages.
  std::array<uint8_t, kBatchPages * kLongestHead + kAddressBytes + 2 * kMarkBytes> heads_;
  std::vector<iovec> parts_;
};

#ifdef __linux__
class IntoQemu final : public PageSink {
 public:
  IntoQemu(int fd, const RamLayout& layout, MappedBlock mapped)
      : stream_(fd, layout), socket_(fd), block_(layout.blocks[mapped.index]), mapped_(mapped), is_written_(block_.pages) {}

  Outcome Admit(const Batch& batch, const Bell& stop) override {
    Batch others;
    bool is_repeated = false;
    for (size_t index = 0; index < batch.size(); ++index) {
      if (const uint64_t page = PageInBlock(batch, index); page < block_.pages) {
        is_repeated = is_repeated || is_written_[page];
        is_written_[page] = true;
      } else {
        others.numbers.push_back(batch.numbers[index]);
        others.contents.push_back(batch.contents[index]);
      }
    }
    if (Outcome written = others.size() > 0 ? stream_.Admit(others, stop) : Outcome{}; written.failed()) return written;
    // Another thread may still be writing the older content of a page.
    if (is_repeated) const std::lock_guard waited(writing_);
    writing_.lock_shared();
    return {};
  }

  Outcome Write(const Batch& batch, const Bell&) override {
    const std::shared_lock lock(writing_, std::adopt_lock);
    std::vector<iovec> here, there;
    ssize_t length = 0;
    for (size_t index = 0; index < batch.size(); ++index) {
      const uint64_t page = PageInBlock(batch, index);
      if (page >= block_.pages) continue;
      Append(here, batch.ContentOf(index), kPipePageBytes);
      Append(there, reinterpret_cast<const uint8_t*>(mapped_.address + page * kPipePageBytes), kPipePageBytes);
      length += kPipePageBytes;
    }
    if (HasEnded(socket_.fd())) return Outcome::Failed(Fault::kUnavailable, std::string(kQemuConnection) + " ended early");
    errno = EFAULT;
    if (process_vm_writev(mapped_.pid, here.data(), here.size(), there.data(), there.size(), 0) == length) return {};
    return Outcome::Failed(Fault::kUnavailable, std::string("the memory of QEMU could not be written: ") + std::strerror(errno));
  }

  // While QEMU holds its end of the stream, no other process can have its number.
  static bool HasEnded(int fd) {
    pollfd polled = {fd, POLLRDHUP, 0};
    return fd < 0 || poll(&polled, 1, 0) > 0;
  }

 private:
  // A page before the block wraps around, and so lies behind it too.
  uint64_t PageInBlock(const Batch& batch, size_t index) const { return batch.numbers[index] - block_.first_page; }

  ToQemu stream_;
  const Descriptor socket_;
  const RamBlock block_;
  const MappedBlock mapped_;
  // The pages that this run has admitted.
  std::vector<bool> is_written_;
  // Each thread holds this shared from its Admit to the end of its Write.
  std::shared_mutex writing_;
};
#endif

}  // namespace

QemuReader::QemuReader(RamLayout layout, std::shared_ptr<PlacedPages> placed) : layout_(std::move(layout)), placed_(std::move(placed)) {
  for (const RamBlock& block : layout_.blocks) has_content_.resize(std::max<uint64_t>(has_content_.size(), block.first_page + block.pages));
}

void QemuReader::Enter(Bytes bytes, bool is_last_section) {
  unread_.assign(bytes.data, bytes.data + bytes.length);
  place_ = Place::kAmongPages;
  is_last_section_ = is_last_section;
}

std::vector<uint32_t> QemuReader::PagesWithContent() const {
  std::vector<uint32_t> pages;
  for (size_t page = 0; page < has_content_.size(); ++page) {
    if (has_content_[page]) pages.push_back(static_cast<uint32_t>(page));
  }
  return pages;
}

Outcome QemuReader::Read(Connection& qemu, Batch& batch, const RunEnd& end) {
  const uint8_t* at = batch.buffer;
  uint8_t* filled = batch.buffer;
  for (bool is_first = true; !is_halted() && batch.size() < kBatchPages; is_first = false) {
    if (batch.size() == 0) {
      // Nothing points into the buffer yet, so it is used again from its start.
      const size_t kept = filled - at;
      std::memmove(batch.buffer, at, kept);
      at = batch.buffer;
      filled = batch.buffer + kept;
    }
    const size_t room = batch.buffer + kReadBytes - filled;
    if (room < kLongestRecord || (!is_first && end.IsDue())) break;
    size_t count = std::min(room, unread_.size());
    if (count > 0) {
      std::copy_n(unread_.begin(), count, filled);
      unread_.erase(unread_.begin(), unread_.begin() + count);
    } else if (Outcome read = qemu.ReadSome(filled, room, count); read.failed()) {
      return read;
    }
    filled += count;
    const size_t first = batch.size();
    if (Outcome parsed = Parse(at, filled, batch); parsed.failed()) return parsed;
    const bool is_full = batch.size() == kBatchPages;
    if (placed_ != nullptr) placed_->Drop(batch, first);
    // What a full batch has left unparsed must not wait for further bytes.
    if (is_full || is_halted()) continue;
    if (count == 0 && !qemu.Await(POLLIN, batch.size() > 0 ? kGatherMs : end.LeftMs(), end.stop, end.interrupt)) break;
  }
  unread_.insert(unread_.begin(), at, static_cast<const uint8_t*>(filled));
  return {};
}

Outcome QemuReader::Parse(const uint8_t*& at, const uint8_t* end, Batch& batch) {
  for (const uint8_t* before = nullptr; at != before && !has_left() && batch.size() < kBatchPages;) {
    before = at;
    if (place_ == Place::kAtFooter) ParseFooter(at, end);
    else if (Outcome parsed = ParseRecord(at, end, batch); parsed.failed()) return parsed;
  }
  return {};
}

Outcome QemuReader::ParseRecord(const uint8_t*& at, const uint8_t* end, Batch& batch) {
  const size_t length = end - at;
  if (length < kAddressBytes) return {};
  const uint64_t address = LoadBig(at, kAddressBytes);
  const uint64_t flags = address % kPipePageBytes;
  if (flags == kEndOfSection) {
    at += kAddressBytes;
    place_ = is_last_section_ ? Place::kLeft : Place::kAtFooter;
    return {};
  }
  const uint64_t kind = flags & ~kSameBlock;
  if (kind != kZeroFlag && kind != kFullFlag) return Unknown("a page with the flags " + std::to_string(flags));
  if (length == kAddressBytes) return {};
  const bool is_named = kind == flags;
  const bool is_full = kind == kFullFlag;
  const size_t content_at = kAddressBytes + (is_named ? 1 + at[kAddressBytes] : 0);
  const size_t record_bytes = content_at + (is_full ? kPipePageBytes : 1);
  if (length < record_bytes) return {};
  if (is_named) {
    const std::string_view name(reinterpret_cast<const char*>(at) + kAddressBytes + 1, at[kAddressBytes]);
    const auto found = std::ranges::find(layout_.blocks, name, &RamBlock::name);
    block_ = found != layout_.blocks.end() ? &*found : nullptr;
  }
  if (block_ == nullptr || address / kPipePageBytes >= block_->pages) return Unknown("a page outside of its blocks");
  if (!is_full && at[content_at] != 0) return Unknown("a page that is filled with another byte than zero");
  const uint64_t page = block_->first_page + address / kPipePageBytes;
  if (placed_ != nullptr && placed_->Awaits(page)) return {};
  if (is_full || has_content_[page] || (placed_ != nullptr && placed_->Has(page))) {
    batch.numbers.push_back(static_cast<uint32_t>(page));
    batch.contents.push_back(is_full ? at + content_at : nullptr);
    has_content_[page] = is_full;
  }
  at += record_bytes;
  return {};
}

void QemuReader::ParseFooter(const uint8_t*& at, const uint8_t* end) {
  const auto is_mark = [this](const uint8_t* mark, uint8_t type) { return *mark == type && LoadBig(mark + 1, 4) == layout_.section_id; };
  const size_t length = end - at;
  if (length <= kMarkBytes || (at[kMarkBytes] == kPartSection && length < 2 * kMarkBytes)) return;
  const bool goes_on = is_mark(at, kFooter) && at[kMarkBytes] == kPartSection && is_mark(at + kMarkBytes, kPartSection);
  place_ = goes_on ? Place::kAmongPages : Place::kLeft;
  if (goes_on) at += 2 * kMarkBytes;
}

Outcome Gather(std::span<uint8_t> to, const uint8_t* is_due, PageSource& source) {
  using Clock = std::chrono::steady_clock;
  const Bell never;
  Buffer buffer;
  if (!buffer.Allocate(kReadBytes)) return NoMemoryFor(kReadBytes);
  std::map<uint32_t, size_t> places;
  bool is_ascending = true;
  for (const auto due = Clock::now() + kJobTime; places.size() + kBatchPages <= to.size() / kPipePageBytes && Clock::now() < due;) {
    Batch batch = {0, buffer.data(), {}, {}, {}, {}};
    const RunEnd step = {never, nullptr, Clock::now() + kStepTime};
    if (Outcome claimed = source.Claim(batch, step); claimed.failed()) return claimed;
    if (batch.size() == 0 && !step.IsDue()) break;
    if (Outcome filled = source.Fill(batch, never); filled.failed()) return filled;
    for (size_t index = 0; index < batch.size(); ++index) {
      is_ascending = is_ascending && (places.empty() || batch.numbers[index] > places.rbegin()->first);
      const size_t place = places.emplace_hint(places.end(), batch.numbers[index], places.size())->second;
      std::memcpy(&to[place * kPipePageBytes], batch.ContentOf(index), kPipePageBytes);
    }
    if (__atomic_load_n(is_due, __ATOMIC_RELAXED) != 0) break;
  }
  const std::vector<uint8_t> unsorted(to.begin(), to.begin() + (is_ascending ? 0 : places.size() * kPipePageBytes));
  std::vector<uint32_t> numbers;
  for (const auto& [number, place] : places) {
    if (!is_ascending) std::memcpy(&to[numbers.size() * kPipePageBytes], &unsorted[place * kPipePageBytes], kPipePageBytes);
    numbers.push_back(number);
  }
  return Joined({BytesOf(numbers)});
}

Outcome Scatter(Bytes from, std::span<const uint32_t> numbers, PageSink& sink) {
  const Bell never;
  for (size_t index = 0; index < numbers.size();) {
    Batch batch;
    for (; index < numbers.size() && batch.size() < kBatchPages; ++index) {
      batch.numbers.push_back(numbers[index]);
      batch.contents.push_back(from.data + index * kPipePageBytes);
    }
    if (Outcome admitted = sink.Admit(batch, never); admitted.failed()) return admitted;
    if (Outcome written = sink.Write(batch, never); written.failed()) return written;
  }
  return {};
}

bool MayWrite([[maybe_unused]] int pid, [[maybe_unused]] uint64_t address) {
#ifdef __linux__
  uint8_t byte;
  const iovec here = {&byte, 1}, there = {reinterpret_cast<void*>(address), 1};
  return process_vm_readv(pid, &here, 1, &there, 1, 0) == 1 && process_vm_writev(pid, &here, 1, &there, 1, 0) == 1;
#else
  return false;
#endif
}

int PassSocket([[maybe_unused]] int monitor) {
#ifdef __linux__
  // Linux doubles this. Without a privilege, it is cut to net.core.wmem_max first.
  constexpr int kBytes = 512 << 10;
  int fds[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) return -1;
  if (setsockopt(fds[1], SOL_SOCKET, SO_SNDBUFFORCE, &kBytes, sizeof(int)) != 0) setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &kBytes, sizeof(int));
  char space = ' ';
  iovec part = {&space, 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  msghdr message = {};
  message.msg_iov = &part;
  message.msg_iovlen = 1;
  message.msg_control = control;
  message.msg_controllen = sizeof(control);
  cmsghdr* const rights = CMSG_FIRSTHDR(&message);
  rights->cmsg_level = SOL_SOCKET;
  rights->cmsg_type = SCM_RIGHTS;
  rights->cmsg_len = CMSG_LEN(sizeof(int));
  std::memcpy(CMSG_DATA(rights), &fds[1], sizeof(int));
  const bool is_sent = sendmsg(monitor, &message, MSG_NOSIGNAL | MSG_DONTWAIT) == 1;
  close(fds[1]);
  if (is_sent) return fds[0];
  close(fds[0]);
#endif
  return -1;
}

std::unique_ptr<PageSource> QemuSource(int fd, std::shared_ptr<QemuReader> reader) {
  return std::make_unique<FromQemu>(fd, std::move(reader));
}

std::unique_ptr<PageSink> QemuSink(int fd, RamLayout layout, [[maybe_unused]] std::optional<MappedBlock> mapped) {
#ifdef __linux__
  const bool is_direct = mapped && (mapped->is_allowed || (!IntoQemu::HasEnded(fd) && MayWrite(mapped->pid, mapped->address)));
  if (is_direct) return std::make_unique<IntoQemu>(fd, layout, *mapped);
#endif
  return std::make_unique<ToQemu>(fd, std::move(layout));
}

}  // namespace dwcp
