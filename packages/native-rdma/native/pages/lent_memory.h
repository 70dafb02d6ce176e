#pragma once

#include <atomic>
#include <shared_mutex>

#include "../system/outcome.h"

namespace dwcp {

// Memory of one thread that jobs on other threads read and write. They find it by its number. The owner takes it back before it is freed,
// which waits for the jobs that are using it. Any thread may call these functions.
class LentMemory {
 public:
  struct Loan {
    // Jobs share this lock. The owner locks it alone to take the memory back, after removing the number. No new job can find the memory
    // then, so the owner waits only for those that are running.
    std::shared_mutex mutex;
    uint8_t* data = nullptr;
    std::atomic<size_t> length = 0;
  };

  // Returns null if the memory could move when it grows to `reach` bytes, because less address space is reserved for it.
  static std::unique_ptr<LentMemory> Lend(uint8_t* data, size_t length, size_t reach);
  ~LentMemory() { TakeBack(); }
  LentMemory(const LentMemory&) = delete;
  LentMemory& operator=(const LentMemory&) = delete;

  // Call this after the memory has grown. If it has moved as well, this takes it back and returns false.
  bool Extend(const uint8_t* data, size_t length);
  void TakeBack();
  uint32_t number() const { return number_; }

  // The memory isn't taken back while this is in scope. data() is null if no memory has this number.
  class Use {
   public:
    explicit Use(uint32_t number);
    uint8_t* data() const { return loan_ == nullptr ? nullptr : loan_->data; }
    size_t length() const { return loan_ == nullptr ? 0 : loan_->length.load(); }

   private:
    std::shared_ptr<Loan> loan_;
    std::shared_lock<std::shared_mutex> lock_;
  };

 private:
  LentMemory(std::shared_ptr<Loan> loan, uint32_t number) : loan_(std::move(loan)), number_(number) {}

  const std::shared_ptr<Loan> loan_;
  const uint32_t number_;
};

// Lets the kernel provide a range of memory at once before it is filled, because a fault for each page costs half as much again. Before
// Linux 5.14 this does nothing.
void Populate(uint8_t* data, size_t length);

// Provides huge pages for a memory that is being filled without gaps, because small ones cost several times as much. A huge page is taken
// only behind four times as many filled bytes, so a memory with gaps takes at most a quarter more than it needs.
class HugePages {
 public:
  // Call this from one thread at a time, before each range is filled. Two threads that met the same missing huge page would both clear one.
  void Provide(const LentMemory::Use& memory, size_t offset, size_t length);

 private:
  // The filled bytes that end with the last range.
  size_t from_ = 0;
  size_t to_ = 0;
};

// Copies the pages with these numbers to `to`, one after the other, but leaves out those that are all zeros. `to` must have room for all
// pages. Their owner may be writing to them, so the copies are hashed and not the originals. The outcome is a 32-bit number of copied
// pages, then the hash of each page, then one byte for each page: 1 if it was copied, else 0.
Outcome CopyPages(const uint8_t* memory, size_t length, Bytes numbers, size_t page_bytes, uint8_t* to);

// Compares the hashes of `count` pages from `first` on with `known`, which has them in the order of the page numbers. The outcome is the
// 32-bit numbers of the pages whose hash differs or isn't in `known`.
Outcome ChangedPages(const uint8_t* memory, size_t length, size_t first, size_t count, size_t page_bytes, Bytes known);

// Returns the outcome of a job whose memory was taken back.
Outcome TakenBack();

}  // namespace dwcp
