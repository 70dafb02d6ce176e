#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "carrier.h"

namespace dwcp {

// The memory into which the peer writes (docs/internals/wire/carriers.md). The peer can change all of it at any time, so each counter is
// read once and checked, and bytes are copied out before anybody looks at them.
struct Inbox {
  static constexpr size_t kRingBytes = 2 << 20;
  // This bit of `delivered` says that nothing more follows.
  static constexpr uint64_t kEnded = uint64_t{1} << 63;
  // The bits of `awaited`.
  static constexpr uint32_t kData = 1;
  static constexpr uint32_t kRoom = 2;

  // How many bytes the peer has ever put into this ring.
  alignas(64) std::atomic<uint64_t> delivered;
  // How many bytes the peer has ever taken out of its own ring.
  alignas(64) std::atomic<uint64_t> consumed;
  // What the owner wants to be woken for. A peer that can read this wakes it for nothing else.
  alignas(64) std::atomic<uint32_t> awaited;
  alignas(4096) uint8_t ring[kRingBytes];
};

// Carries a stream through a ring of bytes at each end. A subclass says how writes get there, and how the peer is woken.
class RingCarrier : public Carrier {
 public:
  // What the peer needs in order to join. It must travel over an authenticated session.
  virtual std::vector<uint8_t> Invitation() const = 0;
  // Connects to the peer whose invitation this is. Returns why it can't, or an empty string. Nothing below may be called before that.
  virtual std::string Join(std::span<const uint8_t> invitation) = 0;

  ssize_t Send(const iovec* parts, size_t count) final;
  ssize_t Receive(const iovec* parts, size_t count) final;
  void EndSending() final { Deliver(0, 0, sent_ | Inbox::kEnded); }
  Interest Await(bool reads, bool writes) final;
  Interest OnPolled(Interest reported) final;

 protected:
  // Gets this part of `outgoing_` into the peer's ring, then sets the peer's `delivered`, and wakes it.
  virtual void Deliver(size_t offset, size_t length, uint64_t delivered) = 0;
  // Sets the peer's `consumed`, and wakes it.
  virtual void Acknowledge(uint64_t consumed) = 0;
  // Resets `bell_`. Returns false once the peer is gone.
  virtual bool Silence() = 0;

  Inbox* inbox_ = nullptr;
  // The peer's ring, or a copy of it.
  uint8_t* outgoing_ = nullptr;
  // A descriptor that becomes readable when the peer wakes this end, and is always writable.
  int bell_ = -1;

 private:
  uint64_t sent_ = 0;
  uint64_t received_ = 0;
  uint64_t acknowledged_ = 0;
  bool is_peer_gone_ = false;
};

}  // namespace dwcp
