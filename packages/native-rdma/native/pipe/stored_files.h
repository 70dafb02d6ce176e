#pragma once

#include "batch.h"

// What the files of backups need: digests of their bytes, and the records of a machine's archive. docs/internals/wire/backup.md has the
// formats.
namespace dwcp {

// The values are the indexes of `ALGORITHMS` in src/pipe/stored-files.ts.
enum class FileDigest : uint32_t { kSha256, kXxh3, kCrc32 };

// Returns why this process cannot compute all of these digests, or an empty string.
const std::string& FileDigestProblem();

// A digest of ranges of a file. One thread at a time may use it.
class FileHash {
 public:
  // A CRC goes on from `crc`. Call this only if FileDigestProblem() is empty.
  FileHash(FileDigest kind, uint32_t crc);

  // Adds a range, all of which must be in the file. A job that runs this can be stopped.
  Outcome Update(int fd, uint64_t offset, uint64_t length);
  // Returns the big-endian digest, or nothing if a step has failed. Call it once.
  std::vector<uint8_t> Finish();

 private:
  void Take(Bytes bytes);

  const FileDigest kind_;
  uint32_t crc_;
  std::unique_ptr<HashStream> xxh3_;
  std::unique_ptr<void, void (*)(void*)> sha256_;
  bool is_sound_ = true;
};

// Adds the pages to the end of a file, as records of the disk `entry`. Clusters of zeros get a record only if it `keeps_zeros`.
std::unique_ptr<PageSink> RecordSink(int fd, uint16_t entry, bool keeps_zeros);

}  // namespace dwcp
