#include "ring_carrier.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace dwcp {
namespace {

// Progress is reported after this many bytes, so that both ends copy at the same time.
constexpr size_t kStepBytes = 256 << 10;

ssize_t Fail(int error) {
  errno = error;
  return -1;
}

// Calls `copy` with each piece of the parts that is contiguous in the ring, up to `most` bytes in all. It advances `position`.
template <class Copy>
size_t ForPieces(const iovec* parts, size_t count, size_t most, uint64_t& position, Copy copy) {
  size_t left = most;
  for (const iovec& part : std::span(parts, count)) {
    for (size_t done = 0; done < part.iov_len && left > 0;) {
      const size_t offset = position % Inbox::kRingBytes;
      const size_t length = std::min({part.iov_len - done, left, kStepBytes - offset % kStepBytes});
      position += length;
      copy(static_cast<uint8_t*>(part.iov_base) + done, offset, length);
      done += length;
      left -= length;
    }
  }
  return most - left;
}

}  // namespace

ssize_t RingCarrier::Send(const iovec* parts, size_t count) {
  if (is_peer_gone_) return Fail(EPIPE);
  const uint64_t unread = sent_ - inbox_->consumed.load();
  if (unread > Inbox::kRingBytes) return Fail(EPROTO);
  if (unread == Inbox::kRingBytes) return Fail(EAGAIN);
  uint64_t delivered = sent_;
  const auto deliver = [&] {
    if (delivered < sent_) Deliver(delivered % Inbox::kRingBytes, sent_ - delivered, sent_);
    delivered = sent_;
  };
  const size_t sent = ForPieces(parts, count, Inbox::kRingBytes - unread, sent_, [&](const uint8_t* from, size_t offset, size_t length) {
    std::memcpy(outgoing_ + offset, from, length);
    if (sent_ % kStepBytes == 0) deliver();
  });
  deliver();
  return static_cast<ssize_t>(sent);
}

ssize_t RingCarrier::Receive(const iovec* parts, size_t count) {
  const uint64_t delivered = inbox_->delivered.load();
  const uint64_t unread = (delivered & ~Inbox::kEnded) - received_;
  if (unread > Inbox::kRingBytes) return Fail(EPROTO);
  if (unread == 0) return is_peer_gone_ || (delivered & Inbox::kEnded) != 0 ? 0 : Fail(EAGAIN);
  return static_cast<ssize_t>(ForPieces(parts, count, unread, received_, [&](uint8_t* to, size_t offset, size_t length) {
    std::memcpy(to, inbox_->ring + offset, length);
    // The sender stalls only on a full ring, so less than a step may stay unacknowledged.
    if (received_ - acknowledged_ >= kStepBytes) Acknowledge(acknowledged_ = received_);
  }));
}

Carrier::Interest RingCarrier::Await(bool reads, bool writes) {
  // The wish is stored before the counters are read. So either this end sees the peer's progress, or the peer sees the wish.
  inbox_->awaited = (reads ? Inbox::kData : 0) | (writes ? Inbox::kRoom : 0);
  const bool can_read = is_peer_gone_ || inbox_->delivered.load() != received_;
  const bool can_write = is_peer_gone_ || sent_ - inbox_->consumed.load() != Inbox::kRingBytes;
  // A poll for writing returns at once.
  return {bell_, reads || writes, (reads && can_read) || (writes && can_write)};
}

Carrier::Interest RingCarrier::OnPolled(Interest reported) {
  inbox_->awaited = 0;
  if (reported.reads && !Silence()) is_peer_gone_ = true;
  return {bell_, true, true};
}

}  // namespace dwcp
