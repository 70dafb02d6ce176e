#pragma once

#include <optional>

#include "named_pages.h"

// The ends of a pipe at QEMU's migration stream, which docs/internals/wire/machines.md describes. They know only its sections of memory.
namespace dwcp {

// A block of memory. The numbers of the pages run on from block to block.
struct RamBlock {
  std::string name;
  uint64_t first_page;
  uint64_t pages;
};

// What the head of a stream has said.
struct RamLayout {
  uint32_t section_id;
  std::vector<RamBlock> blocks;
};

// Where the reading of a stream stands between two runs.
class QemuReader {
 public:
  // The pages that `placed` has are left out, and one that it awaits ends the run. It may be null.
  explicit QemuReader(RamLayout layout, std::shared_ptr<PlacedPages> placed = nullptr);

  // Takes over behind the header of a section. `bytes` is what has been read beyond it.
  void Enter(Bytes bytes, bool is_last_section);
  // Whether the reader has come to the footer of the last section, or to one that no further section of memory follows.
  bool has_left() const { return place_ == Place::kLeft; }
  // Returns what has been read from that footer on.
  std::vector<uint8_t> TakeUnread() { return std::exchange(unread_, {}); }
  // Returns the numbers of the pages that had content when they were last read.
  std::vector<uint32_t> PagesWithContent() const;

  // Reads the next pages. Those of zeros are left out unless they have had content, since the target begins with zeros.
  Outcome Read(Connection& qemu, Batch& batch, const RunEnd& end);

 private:
  enum class Place { kAmongPages, kAtFooter, kLeft };

  bool is_halted() const { return has_left() || (placed_ != nullptr && placed_->is_awaited()); }
  // These take what is whole between `at` and `end`, and move `at` behind it.
  Outcome Parse(const uint8_t*& at, const uint8_t* end, Batch& batch);
  Outcome ParseRecord(const uint8_t*& at, const uint8_t* end, Batch& batch);
  void ParseFooter(const uint8_t*& at, const uint8_t* end);

  const RamLayout layout_;
  const std::shared_ptr<PlacedPages> placed_;
  std::vector<bool> has_content_;
  std::vector<uint8_t> unread_;
  const RamBlock* block_ = nullptr;
  Place place_ = Place::kLeft;
  bool is_last_section_ = false;
};

// Makes a pair of sockets, and passes one with a large send buffer through QEMU's monitor, beside a space. Returns the other, or -1.
int PassSocket(int monitor);

std::unique_ptr<PageSource> QemuSource(int fd, std::shared_ptr<QemuReader> reader);

// These two join such ends to an encoder and a decoder. Gather writes the next pages in ascending order, each with its last content, and
// the outcome has their numbers. It stops when `to` has no room for a further batch, or when another thread sets `is_due`.
// Scatter's sink must never wait.
Outcome Gather(std::span<uint8_t> to, const uint8_t* is_due, PageSource& source);
Outcome Scatter(Bytes from, std::span<const uint32_t> numbers, PageSink& sink);

// Where a block lies in the process at the other end of a stream.
struct MappedBlock {
  size_t index;
  int pid;
  uint64_t address;
  // Whether the caller has found that the system allows it. A write that is refused then fails, and never goes through the stream.
  bool is_allowed = false;
};

// Whether this process may write to the memory of another. Yama or a filter of system calls may forbid it.
bool MayWrite(int pid, uint64_t address);

// Writes each batch as one section. The pages of `mapped` go straight into the process instead, if the system allows that: this saves two
// copies, and the threads share the page faults, which QEMU would take alone.
std::unique_ptr<PageSink> QemuSink(int fd, RamLayout layout, std::optional<MappedBlock> mapped = {});

}  // namespace dwcp
