#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "../carrier/shared_carrier.h"
#include "../carrier/socket_carrier.h"
#include "../stream/stream_link.h"
#include "../stream/stream_thread.h"
#include "exports.h"
#include "loop_reader.h"

namespace dwcp {
namespace {

// The functions that may run while the environment is torn down use plain Node-API. node-addon-api would abort when a call fails.
struct HeldLink final : LoopReader::Owner {
  napi_env env = nullptr;
  napi_threadsafe_function notify = nullptr;
  napi_ref hear = nullptr;
  std::shared_ptr<StreamLink> link;
  // Reads the link while it carries little data.
  LoopReader* reader = nullptr;
  // While the event loop reads the link, its notification is kept in has_news. It is delivered after reading.
  std::atomic<bool> is_loop_at_it{false};
  bool has_news = false;
  // Frames were written that the next streamFlush is to send.
  bool is_flush_due = false;

  // After this, the link reads no more memory that JavaScript lent it.
  void Close() {
    if (reader == nullptr) return;
    // libuv must stop polling the descriptor before it is closed.
    std::exchange(reader, nullptr)->Close();
    link->Close();
    if (link->is_on_thread) StreamThread::Get()->Wake();
  }

  // Wakes StreamThread for this link, and hands the link over first if the event loop has served it so far.
  void Wake() {
    if (reader == nullptr) return;
    if (link->is_on_thread) return StreamThread::Get()->Wake();
    reader->Read(false);
    link->is_on_thread = true;
    StreamThread::Get()->Add(link);
  }

  // Lets the event loop serve the link if StreamThread doesn't. Call this after each Take, because the thread may have released the link
  // just before, even with frames still queued.
  void Follow() {
    if (reader == nullptr || link->is_on_thread) return;
    const StreamLink::Interest wants = link->Wants();
    if (wants.writes && !is_flush_due) return Wake();
    reader->Read(wants.reads);
  }

  void Tell() {
    if (is_loop_at_it) {
      has_news = true;
    } else {
      napi_call_threadsafe_function(notify, nullptr, napi_tsfn_nonblocking);
    }
  }

  void OnReadable() override {
    is_loop_at_it = true;
    const bool is_bulk = link->OnReady(true, false);
    is_loop_at_it = false;
    if (is_bulk) {
      Wake();
    } else {
      Follow();
    }
    if (std::exchange(has_news, false)) CallFromLoop(env, hear, 0);
  }

  void OnCleanup() override {
    Close();
    // The function and its reference are freed with the environment.
    notify = nullptr;
  }

  ~HeldLink() { Release(); }

  void Release() {
    Close();
    if (notify == nullptr) return;
    napi_release_threadsafe_function(std::exchange(notify, nullptr), napi_tsfn_abort);
    napi_delete_reference(env, hear);
  }
};

std::unique_ptr<Seal> SealOf(const Napi::Value& value, AesGcm::Direction direction, uint64_t rekey_bytes) {
  Secret secret;
  std::copy_n(From<uint8_t*>(value), secret.size(), secret.data());
  return Seal::Create(secret, direction, rekey_bytes);
}

std::unique_ptr<Carrier> TakeCarrier(const Napi::Value& value) {
  if (!value.IsNumber()) return std::move(*From<HeldCarrier*>(value));
  const int fd = fcntl(From<int>(value), F_DUPFD_CLOEXEC, 3);
  return fd < 0 ? nullptr : std::make_unique<SocketCarrier>(fd);
}

Napi::Value Open(Napi::Env env, Napi::Value carrier_or_fd, uint32_t* rooms, size_t receive_queue_bytes, size_t send_queue_bytes,
                 Bytes received, Napi::Value send_secret, Napi::Value receive_secret, uint64_t rekey_bytes, Napi::Value notify) {
  const auto problem = [&](const char* what) { return Napi::String::New(env, std::string(what) + ": " + std::strerror(errno)); };
  LinkOptions options;
  std::copy_n(rooms, options.rooms.size(), options.rooms.data());
  options.receive_queue_bytes = receive_queue_bytes;
  options.send_queue_bytes = send_queue_bytes;
  if (!send_secret.IsUndefined()) {
    options.sealing = SealOf(send_secret, AesGcm::Direction::kSeal, rekey_bytes);
    options.opening = SealOf(receive_secret, AesGcm::Direction::kOpen, rekey_bytes);
    if (options.sealing == nullptr || options.opening == nullptr) return Napi::String::New(env, "OpenSSL refuses AES-256-GCM");
  }
  if (StreamThread::Get() == nullptr) return problem("no thread");
  auto held = std::make_unique<HeldLink>();
  held->env = env;
  if (napi_create_threadsafe_function(env, notify, nullptr, Napi::String::New(env, "dwcp.stream"), 0, 1, nullptr, nullptr, nullptr, nullptr,
                                      &held->notify) != napi_ok ||
      napi_create_reference(env, notify, 1, &held->hear) != napi_ok) {
    return Napi::String::New(env, "the environment is closing");
  }
  std::unique_ptr<Carrier> carrier = TakeCarrier(carrier_or_fd);
  if (carrier == nullptr) return problem("the descriptor cannot be taken over");
  const int fd = carrier->Await(false, false).fd;
  held->link = std::make_shared<StreamLink>(std::move(carrier), std::move(options), [held = held.get()] { held->Tell(); });
  // This comes after the thread-safe function, so that its cleanup runs first.
  held->reader = LoopReader::Open(env, fd, held.get());
  if (held->reader == nullptr) return Napi::String::New(env, "the loop does not take the descriptor");
  held->link->Begin(received);
  held->Follow();
  return Hold(env, held.release());
}

void Write(HeldLink* held, uint32_t type, uint32_t id, uint32_t sequence, uint32_t ack, Bytes body, Napi::Value digest) {
  OutgoingFrame frame;
  frame.head = {static_cast<uint8_t>(type), static_cast<uint32_t>(body.length), id, sequence, ack};
  frame.body = body.data;
  frame.has_digest = !digest.IsUndefined();
  if (frame.has_digest) std::copy_n(From<uint8_t*>(digest), frame.digest.size(), frame.digest.data());
  held->is_flush_due = true;
  if (held->link->Write(frame)) held->Wake();
}

uint64_t Flush(HeldLink* held) {
  held->is_flush_due = false;
  uint64_t sent_frames = 0;
  if (held->link->Flush(sent_frames)) {
    held->Wake();
  } else {
    held->Follow();
  }
  return sent_frames;
}

constexpr size_t kNumbersPerFrame = 5 + kDigestBytes / sizeof(uint32_t);

// Adds the bodies to the array, and returns numbers: how many frames were sent, how the link ended, and the system's error. For
// each received frame there follow its type, id, sequence and ack, whether it is intact, and the bytes of its digest.
Napi::Value Take(Napi::Env env, HeldLink* held, bool wants_frames, Napi::Array bodies) {
  LinkNews news;
  if (held->link->Take(news, wants_frames) && held->link->is_on_thread) StreamThread::Get()->Wake();
  held->Follow();
  auto numbers = Napi::Uint32Array::New(env, 3 + kNumbersPerFrame * news.frames.size());
  // An environment that is being terminated makes no arrays any more.
  if (numbers.IsEmpty()) return env.Undefined();
  uint32_t* to = numbers.Data();
  *to++ = static_cast<uint32_t>(news.sent_frames);
  *to++ = static_cast<uint32_t>(news.end);
  *to++ = static_cast<uint32_t>(news.system_error);
  uint32_t at = 0;
  for (IncomingFrame& frame : news.frames) {
    for (const uint32_t number : {static_cast<uint32_t>(frame.head.type), frame.head.id, frame.head.sequence, frame.head.ack}) *to++ = number;
    *to++ = frame.is_intact ? 1 : 0;
    std::memcpy(to, frame.digest.data(), kDigestBytes);
    to += kDigestBytes / sizeof(uint32_t);
    const napi_value buffer = ToArrayBuffer(env, std::move(frame.body));
    if (buffer == nullptr) return env.Undefined();
    bodies.Set(at++, Napi::Value(env, buffer));
  }
  return numbers;
}

// Returns the descriptor (-1 once it is closed), the bytes that were sent, or those that were received.
double CountOf(HeldLink* held, uint32_t which) {
  const StreamLink& link = *held->link;
  return which == 0 ? double(link.socket()) : which == 1 ? link.sent_bytes() : link.received_bytes();
}

}  // namespace

void ExportStreams(Exports& exports) {
  exports.Call("streamOpen", Open);
  exports.Call("streamWrite", Write);
  exports.Call("streamFlush", Flush);
  exports.Call("streamTake", Take);
  exports.Call("streamEnd", [](HeldLink* held) {
    if (held->link->End()) held->Wake();
  });
  exports.Call("streamClose", [](HeldLink* held) { held->Release(); });
  exports.Call("streamCount", CountOf);
  exports.Call("streamGiveBack", [](Napi::Env env, Napi::Value buffer) { napi_detach_arraybuffer(env, buffer); });
  exports.Call("carrierPrepareShared", [](Napi::Env env, bool is_caller) {
    std::string problem;
    HeldCarrier carrier = PrepareSharedCarrier(is_caller, problem);
    return carrier != nullptr ? Hold(env, new HeldCarrier(std::move(carrier))) : Napi::String::New(env, problem);
  });
  exports.Call("carrierInvitation", [](Napi::Env env, HeldCarrier* held) { return ArrayOf<Napi::Uint8Array>(env, (*held)->Invitation()); });
  exports.Call("carrierJoin", [](HeldCarrier* held, Target invitation) {
    return *held ? (*held)->Join(invitation) : "it is closed or in use";
  });
  exports.Call("carrierClose", [](HeldCarrier* held) { held->reset(); });
}

}  // namespace dwcp
