#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>

namespace dwcp {

struct Bytes {
  const uint8_t* data = nullptr;
  size_t length = 0;
};

template <class Numbers>
Bytes BytesOf(const Numbers& numbers) {
  return {reinterpret_cast<const uint8_t*>(std::data(numbers)), std::size(numbers) * sizeof(numbers[0])};
}

// The values are the codes that the addon hands to JavaScript.
enum class Fault : uint32_t {
  kNone = 0,
  kUnavailable = 1,
  kTooLarge = 2,
  kCorrupt = 3,
  kOutOfMemory = 4,
  kStopped = 5,
  // The connection to a peer has ended or failed.
  kLost = 6,
  // A source or a sink of pages has failed for a reason of its own, such as a full disk.
  kRefused = 7,
};

struct Free {
  void operator()(void* pointer) const { std::free(pointer); }
};

// Returns the one object of this type. It is never destroyed, because threads may still use it while the process runs its exit handlers.
template <class Object>
Object& Lasting() {
  static Object& object = *new Object();
  return object;
}

// Allocates memory for std::free. From 8 MiB on it asks for large pages, because faults of small ones took half of the time of reading a
// file.
void* AllocateBytes(size_t length);

// Memory that isn't initialised, so that its pages are touched only when they are filled. JavaScript can take it over without a copy.
class Buffer {
 public:
  bool Allocate(size_t length) {
    data_.reset(static_cast<uint8_t*>(AllocateBytes(length)));
    length_ = data_ ? length : 0;
    return data_ != nullptr;
  }

  void Shrink(size_t length) {
    uint8_t* kept = data_.release();
    void* moved = std::realloc(kept, length > 0 ? length : 1);
    data_.reset(moved != nullptr ? static_cast<uint8_t*>(moved) : kept);
    length_ = length;
  }

  uint8_t* data() const { return data_.get(); }
  size_t length() const { return length_; }
  Bytes View() const { return {data(), length_}; }

 private:
  std::unique_ptr<uint8_t, Free> data_;
  size_t length_ = 0;
};

struct Outcome {
  Fault fault = Fault::kNone;
  std::string message;
  Buffer bytes;

  static Outcome Failed(Fault fault, std::string message) { return Outcome{fault, std::move(message), Buffer()}; }
  bool failed() const { return fault != Fault::kNone; }
};

inline Outcome Corrupt(std::string what) { return Outcome::Failed(Fault::kCorrupt, std::move(what)); }
inline Outcome NoMemoryFor(size_t bytes) {
  return Outcome::Failed(Fault::kOutOfMemory, "no memory for " + std::to_string(bytes) + " bytes");
}

// Returns a copy of the parts, one after the other.
inline Outcome Joined(std::initializer_list<Bytes> parts) {
  size_t length = 0;
  for (const Bytes part : parts) length += part.length;
  Outcome outcome;
  if (!outcome.bytes.Allocate(length)) return NoMemoryFor(length);
  uint8_t* to = outcome.bytes.data();
  for (const Bytes part : parts) to = std::copy_n(part.data, part.length, to);
  return outcome;
}

}  // namespace dwcp
