#include "stored_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "../system/library.h"
#include "../system/stop.h"

namespace dwcp {
namespace {

constexpr size_t kSha256Bytes = 32;

// Node exports its OpenSSL and its zlib.
struct DigestLibrary {
  Library library{nullptr};
  void* (*newContext)() = library.Find("EVP_MD_CTX_new");
  void (*freeContext)(void*) = library.Find("EVP_MD_CTX_free");
  const void* (*sha256)() = library.Find("EVP_sha256");
  int (*init)(void*, const void*, void*) = library.Find("EVP_DigestInit_ex");
  int (*update)(void*, const void*, size_t) = library.Find("EVP_DigestUpdate");
  int (*finish)(void*, uint8_t*, unsigned*) = library.Find("EVP_DigestFinal_ex");
  unsigned long (*crc)(unsigned long, const uint8_t*, unsigned) = library.Find("crc32");
};

const DigestLibrary& Digests() { return Lasting<DigestLibrary>(); }

Outcome FileFailure(const char* verb) {
  const char* reason = errno == 0 ? "it ends early" : std::strerror(errno);
  return Outcome::Failed(Fault::kRefused, std::string("the file could not be ") + verb + ": " + reason);
}

// It does all its work in Admit, because the place of a record depends on all before it.
class ToRecords final : public AscendingSink {
 public:
  ToRecords(int fd, uint16_t entry, bool keeps_zeros)
      : AscendingSink(uint64_t{1} << 32), file_(fd), entry_(entry), keeps_zeros_(keeps_zeros) {}

  Outcome Admit(const Batch& batch, const Bell& stop) override {
    if (Outcome admitted = AscendingSink::Admit(batch, stop); admitted.failed()) return admitted;
    struct stat status;
    if (fstat(file_.fd(), &status) != 0) return FileFailure("written");
    end_ = status.st_size;
    for (size_t first = 0, end; first < batch.size(); first = end) {
      const bool is_zeros = IsZeros(batch, first);
      end = EndOfCluster(batch, first);
      while (end < batch.size() && Follows(batch, end, kRecordPages) && IsZeros(batch, end) == is_zeros) end = EndOfCluster(batch, end);
      if (is_zeros && !keeps_zeros_) continue;
      if (Outcome added = Add(batch, first, end, is_zeros); added.failed()) return added;
    }
    return {};
  }

  Outcome Write(const Batch&, const Bell&) override { return {}; }

 private:
  static constexpr size_t kHeadBytes = 15;
  // No record crosses a multiple of this, so that a delta finds it again in the next archive.
  static constexpr size_t kRecordPages = 256;
  // qcow2 takes room in clusters, so shorter runs of zeros are not worth telling apart.
  static constexpr size_t kZerosPages = 16;

  struct Record {
    uint64_t at = 0;
    uint64_t first_page = 0;
    uint64_t pages = 0;
    bool is_zeros = false;
  };

  // Whether a page comes right behind the one before it, and begins no group of `group_pages`.
  static bool Follows(const Batch& batch, size_t index, size_t group_pages) {
    return batch.numbers[index] == batch.numbers[index - 1] + 1 && batch.numbers[index] % group_pages != 0;
  }

  static size_t EndOfCluster(const Batch& batch, size_t first) {
    size_t end = first + 1;
    while (end < batch.size() && Follows(batch, end, kZerosPages)) ++end;
    return end;
  }

  static bool IsZeros(const Batch& batch, size_t first) {
    const auto pages = batch.contents.begin();
    return std::all_of(pages + first, pages + EndOfCluster(batch, first), [](const uint8_t* page) { return page == nullptr; });
  }

  // The last record grows if the end of a batch has cut it short.
  Outcome Add(const Batch& batch, size_t first, size_t end, bool is_zeros) {
    const uint64_t page = batch.numbers[first];
    if (last_.first_page + last_.pages != page || page % kRecordPages == 0 || last_.is_zeros != is_zeros) {
      last_ = {std::exchange(end_, end_ + kHeadBytes), page, 0, is_zeros};
    }
    last_.pages += end - first;
    uint8_t head[kHeadBytes] = {static_cast<uint8_t>(is_zeros ? 2 : 1)};
    StoreBig(StoreBig(StoreBig(head + 1, entry_, 2), last_.first_page * kPipePageBytes, 8), last_.pages * kPipePageBytes, 4);
    std::vector<iovec> parts = {PartOf(head, kHeadBytes)};
    if (Outcome written = WriteAt(last_.at, parts); written.failed() || is_zeros) return written;
    parts.clear();
    for (size_t index = first; index < end; ++index) Append(parts, batch.ContentOf(index), kPipePageBytes);
    return WriteAt(std::exchange(end_, end_ + (end - first) * kPipePageBytes), parts);
  }

  Outcome WriteAt(uint64_t at, std::span<iovec> left) {
    while (!left.empty()) {
      errno = 0;
      const ssize_t count = pwritev(file_.fd(), left.data(), static_cast<int>(left.size()), at);
      if (count <= 0 && errno != EINTR) return FileFailure("written");
      if (count <= 0) continue;
      left = Advance(left, count);
      at += count;
    }
    return {};
  }

  const Descriptor file_;
  const uint16_t entry_;
  const bool keeps_zeros_;
  uint64_t end_ = 0;
  Record last_;
};

}  // namespace

const std::string& FileDigestProblem() { return Digests().library.problem(); }

FileHash::FileHash(FileDigest kind, uint32_t crc) : kind_(kind), crc_(crc), sha256_(nullptr, Digests().freeContext) {
  if (kind == FileDigest::kXxh3) {
    xxh3_.reset(HashStream::Create());
    is_sound_ = xxh3_ != nullptr;
  } else if (kind == FileDigest::kSha256) {
    sha256_.reset(Digests().newContext());
    is_sound_ = sha256_ != nullptr && Digests().init(sha256_.get(), Digests().sha256(), nullptr) == 1;
  }
}

Outcome FileHash::Update(int fd, uint64_t offset, uint64_t length) {
  Buffer buffer;
  if (!buffer.Allocate(kCachedPages * kPipePageBytes)) return NoMemoryFor(kCachedPages * kPipePageBytes);
  for (uint64_t done = 0; done < length && is_sound_;) {
    if (IsStopped()) return Stopped();
    errno = 0;
    const ssize_t count = pread(fd, buffer.data(), std::min<uint64_t>(buffer.length(), length - done), offset + done);
    if (count <= 0 && errno != EINTR) return FileFailure("read");
    if (count <= 0) continue;
    Take({buffer.data(), static_cast<size_t>(count)});
    done += count;
  }
  return {};
}

void FileHash::Take(Bytes bytes) {
  if (kind_ == FileDigest::kCrc32) crc_ = Digests().crc(crc_, bytes.data, bytes.length);
  else if (kind_ == FileDigest::kXxh3) xxh3_->Update(bytes);
  else is_sound_ = Digests().update(sha256_.get(), bytes.data, bytes.length) == 1;
}

std::vector<uint8_t> FileHash::Finish() {
  if (!std::exchange(is_sound_, false)) return {};
  std::vector<uint8_t> digest(kind_ == FileDigest::kCrc32 ? sizeof(crc_) : kind_ == FileDigest::kXxh3 ? kDigestBytes : kSha256Bytes);
  if (kind_ == FileDigest::kCrc32) StoreBig(digest.data(), crc_, sizeof(crc_));
  else if (kind_ == FileDigest::kXxh3) xxh3_->Digest(digest.data());
  else if (Digests().finish(sha256_.get(), digest.data(), nullptr) != 1) return {};
  return digest;
}

std::unique_ptr<PageSink> RecordSink(int fd, uint16_t entry, bool keeps_zeros) { return std::make_unique<ToRecords>(fd, entry, keeps_zeros); }

}  // namespace dwcp
