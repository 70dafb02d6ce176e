#pragma once

#include <sys/uio.h>

#include <atomic>
#include <span>

#include "../system/outcome.h"

namespace dwcp {

// Wakes all threads that wait for it, and stays rung until it is cleared. Any thread may ring it.
class Bell {
 public:
  Bell();
  ~Bell();
  Bell(const Bell&) = delete;

  void Ring();
  // Call this only while no thread waits for the bell or rings it.
  void Clear();
  bool is_rung() const { return is_rung_; }
  // The descriptor is readable while the bell is rung. It is -1 if the system had none left.
  int fd() const { return fds_[0]; }

 private:
  int fds_[2] = {-1, -1};
  std::atomic<bool> is_rung_{false};
};

// Owns a duplicate of a descriptor, so that its owner may close the original at any time.
class Descriptor {
 public:
  explicit Descriptor(int original);
  ~Descriptor();
  Descriptor(const Descriptor&) = delete;

  // Each use of it fails if the system could not make the duplicate.
  int fd() const { return fd_; }

 private:
  const int fd_;
};

// Reads and writes a socket as if it blocked. Each wait ends when `stop` rings.
class Connection : public Descriptor {
 public:
  // A connection that ends or fails gives `fault`, and a message that begins with `name`. An `original` of -1 has ended already.
  Connection(int original, Fault fault, const char* name) : Descriptor(original), fault_(fault), name_(name), had_ended_(original < 0) {}

  // Keeps a TCP connection going for some tens of milliseconds in which the thread at either end is busy or gets no processor. It is best
  // effort. Afterwards only Read may wait for input.
  void Deepen();
  // Reads what has arrived, and doesn't wait. `count` becomes 0 if that is nothing.
  Outcome ReadSome(uint8_t* to, size_t length, size_t& count);
  Outcome Read(uint8_t* to, size_t length, const Bell& stop);
  // Changes `parts` as it goes.
  Outcome Write(std::span<iovec> parts, const Bell& stop);
  // Returns whether the socket is ready for these events of poll. A negative `timeout_ms` means no limit.
  bool Await(short events, int timeout_ms, const Bell& stop, const Bell* other = nullptr);

 private:
  Outcome Broken(int error) const;
  void SetLowWater(int bytes);

  const Fault fault_;
  const char* const name_;
  const bool had_ended_;
  bool is_deep_ = false;
};

inline iovec PartOf(const uint8_t* data, size_t length) { return {const_cast<uint8_t*>(data), length}; }

// Skips so many bytes of the parts, and returns the parts that are left.
std::span<iovec> Advance(std::span<iovec> parts, size_t bytes);

// Adds bytes to the parts. They join the last part if they follow it in memory.
template <class Parts>
void Append(Parts& parts, const uint8_t* data, size_t length) {
  if (!parts.empty() && static_cast<uint8_t*>(parts.back().iov_base) + parts.back().iov_len == data) parts.back().iov_len += length;
  else parts.push_back(PartOf(data, length));
}

// QEMU's stream and NBD have big-endian numbers of `bytes` bytes.
inline uint64_t LoadBig(const uint8_t* at, size_t bytes) {
  uint64_t value = 0;
  for (size_t index = 0; index < bytes; ++index) value = value << 8 | at[index];
  return value;
}
inline uint8_t* StoreBig(uint8_t* at, uint64_t value, size_t bytes) {
  for (size_t index = 0; index < bytes; ++index) at[index] = static_cast<uint8_t>(value >> 8 * (bytes - 1 - index));
  return at + bytes;
}

}  // namespace dwcp
