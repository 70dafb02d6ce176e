#include "lent_memory.h"

#include <sys/mman.h>
#include <unistd.h>

#include <map>
#include <mutex>

#include "../hash/hash.h"
#include "../system/stop.h"
#include "page_format.h"
#include "page_scan.h"

namespace dwcp {
namespace {

struct Loans {
  std::mutex mutex;
  std::map<uint32_t, std::shared_ptr<LentMemory::Loan>> by_number;
  uint32_t last = 0;
};

bool IsReserved(uint8_t* from, size_t length) {
  const auto page_bytes = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
  auto* start = reinterpret_cast<uint8_t*>(reinterpret_cast<uintptr_t>(from) / page_bytes * page_bytes);
  // msync fails with ENOMEM if any part isn't mapped, and does nothing to memory without a file.
  return length == 0 || msync(start, length, MS_ASYNC) == 0;
}

}  // namespace

std::unique_ptr<LentMemory> LentMemory::Lend(uint8_t* data, size_t length, size_t reach) {
  if (data == nullptr || (reach > length && !IsReserved(data + length, reach - length))) return nullptr;
  auto loan = std::make_shared<Loan>();
  loan->data = data;
  loan->length = length;
  Loans& all = Lasting<Loans>();
  const std::lock_guard lock(all.mutex);
  // The number 0 stands for no memory.
  do ++all.last;
  while (all.last == 0 || all.by_number.count(all.last) != 0);
  all.by_number[all.last] = loan;
  return std::unique_ptr<LentMemory>(new LentMemory(std::move(loan), all.last));
}

bool LentMemory::Extend(const uint8_t* data, size_t length) {
  if (loan_->data == data && data != nullptr && length >= loan_->length) {
    loan_->length = length;
    return true;
  }
  TakeBack();
  return false;
}

void LentMemory::TakeBack() {
  {
    Loans& all = Lasting<Loans>();
    const std::lock_guard lock(all.mutex);
    all.by_number.erase(number_);
  }
  const std::unique_lock lock(loan_->mutex);
  loan_->data = nullptr;
  loan_->length = 0;
}

LentMemory::Use::Use(uint32_t number) {
  {
    Loans& all = Lasting<Loans>();
    const std::lock_guard lock(all.mutex);
    if (const auto found = all.by_number.find(number); found != all.by_number.end()) loan_ = found->second;
  }
  if (loan_ != nullptr) lock_ = std::shared_lock(loan_->mutex);
}

void Populate([[maybe_unused]] uint8_t* data, [[maybe_unused]] size_t length) {
#ifdef __linux__
  constexpr int kPopulateWrite = 23;  // MADV_POPULATE_WRITE, which Debian 12 has no name for.
  constexpr uintptr_t kPageBytes = 4096;
  const uintptr_t from = reinterpret_cast<uintptr_t>(data) / kPageBytes * kPageBytes;
  const uintptr_t to = (reinterpret_cast<uintptr_t>(data) + length + kPageBytes - 1) / kPageBytes * kPageBytes;
  madvise(reinterpret_cast<void*>(from), to - from, kPopulateWrite);
#endif
}

void HugePages::Provide([[maybe_unused]] const LentMemory::Use& memory, size_t offset, size_t length) {
  if (offset != to_) from_ = offset;
  to_ = offset + length;
#ifdef __linux__
  constexpr size_t kHugeBytes = 2 << 20;
  const size_t next = offset + -(reinterpret_cast<uintptr_t>(memory.data()) + offset) % kHugeBytes;
  if (next >= to_ || next - from_ < 4 * kHugeBytes || next + kHugeBytes > memory.length()) return;
  if (madvise(memory.data() + next, kHugeBytes, MADV_HUGEPAGE) == 0) Populate(memory.data() + next, 1);
#endif
}

Outcome CopyPages(const uint8_t* memory, size_t length, Bytes numbers, size_t page_bytes, uint8_t* to) {
  const size_t count = numbers.length / sizeof(uint32_t);
  const auto zero_hash = HashZeros(page_bytes);
  Outcome outcome;
  const size_t told = sizeof(uint32_t) + count * (kDigestBytes + 1);
  if (!outcome.bytes.Allocate(told)) return NoMemoryFor(told);
  uint8_t* hash = outcome.bytes.data() + sizeof(uint32_t);
  uint8_t* is_copied = hash + count * kDigestBytes;
  uint32_t copied = 0;
  for (size_t index = 0; index < count; ++index, hash += kDigestBytes) {
    if (index % kStopPages == 0 && IsStopped()) return Stopped();
    const uint32_t number = Load32(numbers.data + index * sizeof(uint32_t));
    const size_t at = number * page_bytes;
    if (at + page_bytes > length) return Outcome::Failed(Fault::kUnavailable, "page " + std::to_string(number) + " is behind its end");
    is_copied[index] = Scan().is_zero(memory + at, page_bytes) ? 0 : 1;
    if (is_copied[index] == 0) {
      std::copy(zero_hash.begin(), zero_hash.end(), hash);
      continue;
    }
    std::memcpy(to, memory + at, page_bytes);
    Hash({to, page_bytes}, hash);
    to += page_bytes;
    ++copied;
  }
  Store32(outcome.bytes.data(), copied);
  return outcome;
}

Outcome ChangedPages(const uint8_t* memory, size_t length, size_t first, size_t count, size_t page_bytes, Bytes known) {
  std::vector<uint32_t> changed;
  const size_t end = std::min(first + count, length / page_bytes);
  for (size_t page = first; page < end; ++page) {
    if (page % kStopPages == 0 && IsStopped()) return Stopped();
    uint8_t hash[kDigestBytes];
    Hash({memory + page * page_bytes, page_bytes}, hash);
    const bool is_known = (page + 1) * kDigestBytes <= known.length &&
                          std::memcmp(hash, known.data + page * kDigestBytes, kDigestBytes) == 0;
    if (!is_known) changed.push_back(static_cast<uint32_t>(page));
  }
  return Joined({BytesOf(changed)});
}

Outcome TakenBack() { return Outcome::Failed(Fault::kUnavailable, "its owner has taken it back"); }

}  // namespace dwcp
