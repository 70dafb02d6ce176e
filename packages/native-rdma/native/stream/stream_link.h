#pragma once

#include <array>
#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

#include "../carrier/carrier.h"
#include "stream_frame.h"
#include "stream_pool.h"
#include "stream_seal.h"

namespace dwcp {

// The reason why a link ended. The values are the codes that the addon hands to JavaScript.
enum class LinkEnd : uint32_t {
  kOpen = 0,
  // The peer ended the connection between two frames, and everything that was queued here is sent.
  kEnded = 1,
  // The connection ended within a frame.
  kCutOff = 2,
  kDamagedHead = 3,
  kRefusedLength = 4,
  kForged = 5,
  kOutOfMemory = 6,
  kSystem = 7,
  kClosed = 8,
};

struct OutgoingFrame {
  FrameHead head;
  // The link reads this memory until it counts the frame as sent, or until Close has returned.
  const uint8_t* body = nullptr;
  std::array<uint8_t, kDigestBytes> digest{};
  bool has_digest = false;
};

struct IncomingFrame {
  FrameHead head;
  // This is computed here, over the received and decrypted body.
  std::array<uint8_t, kDigestBytes> digest{};
  bool is_intact = true;
  PooledBody body;
};

struct LinkOptions {
  // The index is the type of the frame. 0 refuses the type, and n allows bodies of at most n - 1 bytes.
  std::array<uint32_t, 256> rooms{};
  size_t receive_queue_bytes = 0;
  // Sent frames are reported once the queue has drained to half of this.
  size_t send_queue_bytes = 0;
  // Either both are set, and frames are encrypted, or neither.
  std::unique_ptr<Seal> sealing;
  std::unique_ptr<Seal> opening;
};

// What a link received and sent since the previous Take. Flush reports and resets the count of sent frames too.
struct LinkNews {
  std::deque<IncomingFrame> frames;
  uint64_t sent_frames = 0;
  LinkEnd end = LinkEnd::kOpen;
  int system_error = 0;
};

// One connection that carries frames (docs/internals/wire/amst.md). Only one thread at a time may call OnReady and Wants.
// The other functions may be called from another thread.
class StreamLink {
 public:
  // `notify` is called when there is news, and then not again before Take. Any thread that works on the link may call it, but none does
  // after Close has returned.
  StreamLink(std::unique_ptr<Carrier> carrier, LinkOptions options, std::function<void()> notify);

  // Takes the bytes that were read from the descriptor earlier. Call it before StreamThread gets the link.
  void Begin(Bytes received);

  // Write, Flush and End return true if StreamThread must do the rest. The caller then wakes it, and adds the link first if the thread
  // doesn't have it. After Write, call Flush or wake the thread.
  bool Write(const OutgoingFrame& frame);
  // Sends queued frames on the calling thread if they are short and no other thread works on the link, because waking a thread costs more
  // than sending them. `sent_frames` becomes the count that Take would report.
  bool Flush(uint64_t& sent_frames);
  // Without `wants_frames` the received frames stay queued, and the link stops reading once receive_queue_bytes are queued. Returns true if
  // it had stopped and can read again.
  bool Take(LinkNews& news, bool wants_frames);
  // Shuts down the sending direction once all queued frames are sent.
  bool End();
  // Waits until no thread works on the link, then closes the carrier. After that the link reads no frame's body any more.
  void Close();

  using Interest = Carrier::Interest;
  // `fd` is -1 once the link has ended.
  Interest Wants();
  // Returns whether the link carries bulk data, which StreamThread should handle.
  bool OnReady(bool readable, bool writable);

  // Whether StreamThread serves the link. Otherwise the thread that opened it calls OnReady.
  std::atomic<bool> is_on_thread{false};
  // StreamThread calls this when it stops serving the link. It notifies the owner, who calls Take and then serves the link itself.
  void Release();

  // Returns -1 once the link is closed, and if its carrier is no socket.
  int socket() const { return socket_; }
  uint64_t sent_bytes() const { return sent_bytes_.load(std::memory_order_relaxed); }
  uint64_t received_bytes() const { return received_bytes_.load(std::memory_order_relaxed); }

 private:
  struct Sending {
    OutgoingFrame frame;
    std::array<uint8_t, kOpenHeadBytes> head{};
  };

  bool IsSealed() const { return options_.sealing != nullptr; }
  void Finish(LinkEnd end, int system_error = 0);
  void Tell();

  void Send();
  bool SendOpen(size_t& budget);
  bool SendSealed(size_t& budget);
  bool NextToSend(Sending& sending);
  bool FillScratch();
  void CountSent(uint64_t frames, size_t cost);
  void TellNews();
  // Returns how many bytes the system accepted. That is 0 if it accepts none now, or if the link has ended.
  size_t Push(iovec* parts, size_t count);

  void Receive();
  void EndWithPeer();
  void Consume(const uint8_t* bytes, size_t length);
  void TakeHead();
  void AdvanceBody(size_t length);
  void FinishBody();
  bool HasRoom();

  std::mutex io_;
  LinkOptions options_;
  std::function<void()> notify_;
  std::unique_ptr<Carrier> carrier_;
  std::atomic<int> socket_;
  LinkEnd end_ = LinkEnd::kOpen;
  bool is_shut_ = false;
  bool has_peer_ended_ = false;

  std::deque<Sending> sending_;
  size_t sending_offset_ = 0;
  std::vector<uint8_t> scratch_;
  size_t scratch_from_ = 0;
  size_t scratch_to_ = 0;
  // How many bytes of the body of sending_.front() are encrypted.
  size_t sealed_ = 0;
  bool has_sealed_head_ = false;

  std::unique_ptr<uint8_t[]> staging_;
  std::array<uint8_t, kOpenHeadBytes> head_{};
  size_t head_filled_ = 0;
  bool in_body_ = false;
  IncomingFrame arriving_;
  size_t body_filled_ = 0;
  size_t body_opened_ = 0;
  bool has_bulk_ = false;

  std::mutex queues_;
  std::deque<OutgoingFrame> outgoing_;
  bool is_ending_ = false;
  bool is_full_ = false;
  bool is_told_ = false;
  size_t incoming_cost_ = 0;
  size_t outgoing_cost_ = 0;
  // The owner is notified only at the end of a turn, because each notification costs its thread a turn of the event loop.
  bool has_news_ = false;
  LinkNews news_;

  std::atomic<uint64_t> sent_bytes_{0};
  std::atomic<uint64_t> received_bytes_{0};
};

}  // namespace dwcp
