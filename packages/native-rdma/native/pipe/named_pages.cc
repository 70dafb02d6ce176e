#include "named_pages.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cstring>

#include "../hash/blake3.h"

namespace dwcp {
namespace {

// A name is too short to rule out a collision that was searched for. The key makes that search impossible.
std::vector<PageHash> NamesOf(std::span<const uint8_t* const> contents, const PageHash& key) {
  std::vector<uint8_t> digests(contents.size() * kBlake3Bytes);
  Blake3Pages(contents.data(), contents.size(), digests.data());
  std::vector<PageHash> names(contents.size());
  uint8_t keyed[sizeof(key) + kBlake3Bytes];
  uint8_t digest[kBlake3Bytes];
  std::ranges::copy(key, keyed);
  for (size_t index = 0; index < names.size(); ++index) {
    std::copy_n(digests.data() + index * kBlake3Bytes, kBlake3Bytes, keyed + sizeof(key));
    Blake3({keyed, sizeof(keyed)}, digest);
    std::copy_n(digest, sizeof(PageHash), names[index].begin());
  }
  return names;
}

class FromOffsets final : public ListedSource {
 public:
  FromOffsets(int fd, std::vector<uint32_t> numbers, std::vector<double> offsets, PageHash key)
      : ListedSource(std::move(numbers), kCachedPages), file_(fd), offsets_(std::move(offsets)), key_(key) {}

  Outcome Fill(Batch& batch, const Bell&) override {
    const double* const offsets = offsets_.data() + batch.place;
    for (size_t first = 0, end; first < batch.size(); first = end) {
      for (end = first + 1; end < batch.size() && offsets[end] == offsets[end - 1] + kPipePageBytes;) ++end;
      uint8_t* const to = batch.buffer + first * kPipePageBytes;
      const size_t length = (end - first) * kPipePageBytes;
      const size_t count = Read({to, length}, static_cast<off_t>(offsets[first]), batch);
      std::memset(to + count, 0, length - count);
    }
    return {};
  }

  void Hash(Batch& batch) override { batch.hashes = NamesOf(batch.contents, key_); }

 private:
  // A read from the page cache is not timed, since a busy host would make it look like a slow disk.
  size_t Read(iovec to, off_t offset, Batch& batch) {
#ifdef RWF_NOWAIT
    if (preadv2(file_.fd(), &to, 1, offset, RWF_NOWAIT) == static_cast<ssize_t>(to.iov_len)) return to.iov_len;
#endif
    const auto began = std::chrono::steady_clock::now();
    if (!has_read_ahead_.exchange(true)) ReadAhead(batch.place);
    const ssize_t count = pread(file_.fd(), to.iov_base, to.iov_len, offset);
    batch.waited_ns += std::chrono::nanoseconds(std::chrono::steady_clock::now() - began).count();
    return std::max<ssize_t>(0, count);
  }

  // Gives the disk all requests at once, so that the threads do not wait for each in turn. Short gaps are read too, which saves requests.
  void ReadAhead([[maybe_unused]] size_t first) const {
#ifdef __linux__
    constexpr double kGapBytes = 32 << 10;
    // Linux cuts a longer advice off at the largest request of the device.
    constexpr double kAdviceBytes = 1 << 20;
    for (size_t end; first < offsets_.size(); first = end) {
      const auto joins = [&](double last, double next) { return next >= last && next - last <= kGapBytes && next - offsets_[first] < kAdviceBytes; };
      for (end = first + 1; end < offsets_.size() && joins(offsets_[end - 1], offsets_[end]);) ++end;
      posix_fadvise(file_.fd(), offsets_[first], offsets_[end - 1] - offsets_[first] + kPipePageBytes, POSIX_FADV_WILLNEED);
    }
#endif
  }

  std::atomic<bool> has_read_ahead_{false};
  const Descriptor file_;
  const std::vector<double> offsets_;
  const PageHash key_;
};

}  // namespace

std::unique_ptr<PageSource> NamingSource(int fd, std::vector<uint32_t> numbers, std::vector<double> offsets, PageHash key) {
  return std::make_unique<FromOffsets>(fd, std::move(numbers), std::move(offsets), key);
}

void PlacedPages::Expect(std::span<const uint32_t> numbers) {
  for (const uint32_t number : numbers) {
    if (number < states_.size()) states_[number].step = kExpected;
  }
}

void PlacedPages::Withdraw(std::span<const uint32_t> numbers) {
  for (const uint32_t number : numbers) {
    if (number < states_.size() && IsUnderWay(states_[number])) states_[number].step = states_[number].step == kLeftOut ? kOwed : kUnknown;
  }
}

bool PlacedPages::Add(std::span<const uint32_t> numbers, Bytes names, size_t origin) {
  for (size_t index = 0; index < numbers.size(); ++index) {
    const uint32_t number = numbers[index];
    if (number >= states_.size() || !IsUnderWay(states_[number])) return false;
    PageHash name;
    std::copy_n(names.data + index * name.size(), name.size(), name.begin());
    State& state = states_[number];
    state.origin = origin;
    if (state.step == kLeftOut) Matches(number, name, kOwed);
    else state.step = kPlaced;
    names_[number] = name;
  }
  return true;
}

std::vector<uint32_t> PlacedPages::TakeOwed(bool is_last) {
  has_begun_ = true;
  has_ended_ = is_last;
  is_awaited_ = false;
  std::vector<uint32_t> owed;
  for (size_t number = 0; number < states_.size(); ++number) {
    if (states_[number].step != kOwed && !(is_last && states_[number].step == kLeftOut)) continue;
    states_[number].step = kSent;
    owed.push_back(static_cast<uint32_t>(number));
  }
  return owed;
}

bool PlacedPages::Matches(uint32_t number, const PageHash& name, Step otherwise) {
  State& state = states_[number];
  const bool is_equal = name == names_[number];
  state.step = is_equal ? kPlaced : otherwise;
  if (is_equal && !state.is_counted) ++counts_[state.origin];
  state.is_counted = true;
  return is_equal;
}

void PlacedPages::Drop(Batch& batch, size_t first) {
  std::vector<bool> is_named;
  std::vector<const uint8_t*> contents;
  for (size_t index = first; index < batch.size(); ++index) {
    const uint32_t number = batch.numbers[index];
    is_named.push_back(Has(number) && (states_[number].step == kPlaced || IsUnderWay(states_[number])));
    if (is_named.back()) contents.push_back(batch.ContentOf(index));
  }
  const std::vector<PageHash> names = NamesOf(contents, key_);
  size_t kept = first;
  for (size_t index = first, named = 0; index < batch.size(); ++index) {
    const uint32_t number = batch.numbers[index];
    if (is_named[index - first]) {
      const PageHash& name = names[named++];
      State& state = states_[number];
      if (IsUnderWay(state)) {
        state.step = kLeftOut;
        names_[number] = name;
        continue;
      }
      // A batch may have a page twice.
      if (state.step == kPlaced && Matches(number, name, kSent)) continue;
    }
    if (!has_begun_) {
      states_[number].step = kOwed;
      continue;
    }
    if (Has(number)) states_[number].step = kSent;
    batch.numbers[kept] = number;
    batch.contents[kept++] = batch.contents[index];
  }
  batch.numbers.resize(kept);
  batch.contents.resize(kept);
}

}  // namespace dwcp
