#include "memory_ends.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "../pages/lent_memory.h"
#include "../pages/page_scan.h"

namespace dwcp {
namespace {

Outcome SystemFailure(const char* what) {
  return Outcome::Failed(Fault::kRefused, std::string(what) + ": " + (errno == 0 ? "it ends early" : std::strerror(errno)));
}

class FromMemory final : public ListedSource {
 public:
  FromMemory(uint32_t lent, std::vector<uint32_t> numbers) : ListedSource(std::move(numbers), kCachedPages), lent_(lent) {}

  Outcome Fill(Batch& batch, const Bell&) override {
    const LentMemory::Use memory(lent_);
    for (size_t index = 0; index < batch.size(); ++index) {
      if (batch.numbers[index] >= memory.length() / kPipePageBytes) return TakenBack();
      const uint8_t* page = memory.data() + batch.numbers[index] * kPipePageBytes;
      if (Scan().is_zero(page, kPipePageBytes)) batch.contents[index] = nullptr;
      else std::memcpy(batch.buffer + index * kPipePageBytes, page, kPipePageBytes);
    }
    return {};
  }

 private:
  const uint32_t lent_;
};

class ToMemory final : public AscendingSink {
 public:
  ToMemory(uint32_t lent, uint64_t end_page) : AscendingSink(end_page), lent_(lent) {}

  Outcome Admit(const Batch& batch, const Bell& stop) override {
    Outcome admitted = AscendingSink::Admit(batch, stop);
    if (admitted.failed() || !IsDense(batch)) return admitted;
    huge_pages_.Provide(LentMemory::Use(lent_), batch.numbers[0] * kPipePageBytes, batch.size() * kPipePageBytes);
    return {};
  }

  Outcome Write(const Batch& batch, const Bell&) override {
    const LentMemory::Use memory(lent_);
    if (batch.numbers.back() >= memory.length() / kPipePageBytes) return TakenBack();
    const auto place = [&](size_t index) { return memory.data() + batch.numbers[index] * kPipePageBytes; };
    if (IsDense(batch)) Populate(place(0), batch.size() * kPipePageBytes);
    for (size_t index = 0; index < batch.size(); ++index) {
      // A page that was never written takes no memory, and reading it leaves that so.
      if (batch.contents[index] == nullptr && Scan().is_zero(place(index), kPipePageBytes)) continue;
      std::memcpy(place(index), batch.ContentOf(index), kPipePageBytes);
    }
    return {};
  }

 private:
  static bool IsDense(const Batch& batch) { return batch.EndOfRange(0) == batch.size() && std::ranges::count(batch.contents, nullptr) == 0; }

  const uint32_t lent_;
  HugePages huge_pages_;
};

class FromProcess final : public ListedSource {
 public:
  FromProcess(int pid, uint64_t address, std::vector<uint32_t> numbers)
      : ListedSource(std::move(numbers), kCachedPages), pid_(pid), address_(address) {}

  Outcome Fill(Batch& batch, const Bell&) override {
    std::vector<iovec> there;
    for (const uint32_t number : batch.numbers) {
      Append(there, reinterpret_cast<const uint8_t*>(address_ + number * kPipePageBytes), kPipePageBytes);
    }
    errno = ENOSYS;
#ifdef __linux__
    errno = 0;
    const iovec here = PartOf(batch.buffer, batch.size() * kPipePageBytes);
    if (process_vm_readv(pid_, &here, 1, there.data(), there.size(), 0) == static_cast<ssize_t>(here.iov_len)) return {};
#endif
    return SystemFailure("the memory of the process could not be read");
  }

 private:
  [[maybe_unused]] const int pid_;
  const uint64_t address_;
};

// Finds the offset of a range of a batch's pages, and ends the range where its extent does.
Outcome Locate(const FileExtents& extents, const Batch& batch, size_t first, size_t& end, uint64_t& offset) {
  const uint32_t number = batch.numbers[first];
  const auto next = extents.upper_bound(number);
  if (next == extents.begin()) return Corrupt("page " + std::to_string(number) + " is not in the file");
  if (next != extents.end()) end = std::min<size_t>(end, first + (next->first - number));
  offset = std::prev(next)->second + (number - std::prev(next)->first) * kPipePageBytes;
  return {};
}

class FromFile final : public ListedSource {
 public:
  FromFile(int fd, FileExtents extents, std::vector<uint32_t> numbers)
      : ListedSource(std::move(numbers), kCachedPages), file_(fd), extents_(std::move(extents)) {}

  Outcome Fill(Batch& batch, const Bell&) override {
    for (size_t first = 0, end; first < batch.size(); first = end) {
      end = batch.EndOfRange(first);
      uint64_t start;
      if (Outcome found = Locate(extents_, batch, first, end, start); found.failed()) return found;
      for (size_t done = 0, length = (end - first) * kPipePageBytes; done < length;) {
        errno = 0;
        const ssize_t count = pread(file_.fd(), batch.buffer + first * kPipePageBytes + done, length - done, start + done);
        if (count > 0) done += count;
        else if (errno != EINTR) return SystemFailure("the file could not be read");
      }
    }
    return {};
  }

 private:
  const Descriptor file_;
  const FileExtents extents_;
};

class ToFile final : public AscendingSink {
 public:
  ToFile(int fd, FileExtents extents, uint64_t end_page, bool is_blank)
      : AscendingSink(end_page), file_(fd), extents_(std::move(extents)), is_blank_(is_blank) {}

  Outcome Write(const Batch& batch, const Bell&) override {
    const auto is_left_out = [&](size_t index) { return is_blank_ && batch.contents[index] == nullptr; };
    for (size_t first = 0, end; first < batch.size(); first = end) {
      end = first + 1;
      if (is_left_out(first)) continue;
      while (end < batch.size() && batch.numbers[end] == batch.numbers[end - 1] + 1 && !is_left_out(end)) ++end;
      uint64_t at;
      if (Outcome found = Locate(extents_, batch, first, end, at); found.failed()) return found;
      std::vector<iovec> parts;
      for (size_t index = first; index < end; ++index) Append(parts, batch.ContentOf(index), kPipePageBytes);
      for (std::span<iovec> left = parts; !left.empty();) {
        errno = 0;
        const ssize_t count = pwritev(file_.fd(), left.data(), static_cast<int>(left.size()), at);
        if (count <= 0 && errno != EINTR) return SystemFailure("the file could not be written");
        if (count <= 0) continue;
        left = Advance(left, count);
        at += count;
      }
    }
    return {};
  }

 private:
  const Descriptor file_;
  const FileExtents extents_;
  const bool is_blank_;
};

class ToImage final : public AscendingSink {
 public:
  explicit ToImage(std::shared_ptr<PageImage> image) : AscendingSink(image->shape(0).max_pages), image_(std::move(image)) {}

  Outcome Write(const Batch& batch, const Bell&) override {
    PagePool& pool = PagePool::For(kPipePageBytes);
    for (size_t index = 0; index < batch.size(); ++index) {
      uint8_t* content = nullptr;
      if (batch.contents[index] != nullptr) {
        content = pool.Take();
        if (content == nullptr) return NoMemoryFor(kPipePageBytes);
        std::memcpy(content, batch.contents[index], kPipePageBytes);
      }
      const std::lock_guard lock(writing_);
      image_->Write(0, batch.numbers[index], content, batch.hashes[index]);
    }
    return {};
  }

 private:
  const std::shared_ptr<PageImage> image_;
  std::mutex writing_;
};

}  // namespace

std::unique_ptr<PageSource> MemorySource(uint32_t lent, std::vector<uint32_t> numbers) {
  return std::make_unique<FromMemory>(lent, std::move(numbers));
}
std::unique_ptr<PageSink> MemorySink(uint32_t lent, uint64_t end_page) { return std::make_unique<ToMemory>(lent, end_page); }
std::unique_ptr<PageSource> ProcessSource(int pid, uint64_t address, std::vector<uint32_t> numbers) {
  return std::make_unique<FromProcess>(pid, address, std::move(numbers));
}
std::unique_ptr<PageSource> FileSource(int fd, FileExtents extents, std::vector<uint32_t> numbers) {
  return std::make_unique<FromFile>(fd, std::move(extents), std::move(numbers));
}
std::unique_ptr<PageSink> FileSink(int fd, FileExtents extents, uint64_t end_page, bool is_blank) {
  return std::make_unique<ToFile>(fd, std::move(extents), end_page, is_blank);
}
std::unique_ptr<PageSink> ImageSink(std::shared_ptr<PageImage> image) {
  image->ForgetIndexes();
  return std::make_unique<ToImage>(std::move(image));
}

}  // namespace dwcp
