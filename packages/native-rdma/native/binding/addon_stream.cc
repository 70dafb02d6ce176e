#include "addon_stream.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "addon_carrier.h"
#include "arguments.h"
#include "loop_reader.h"
#include "../carrier/socket_carrier.h"
#include "../stream/stream_link.h"
#include "../stream/stream_thread.h"

namespace dwcp {
namespace {

// Below this a copy is cheaper than the finalizer of an external buffer.
constexpr size_t kMinExternalBytes = 64 << 10;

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

Bytes BytesOf(const Napi::Value& value) {
  const auto array = value.As<Napi::Uint8Array>();
  return {array.Data(), array.ByteLength()};
}

uint32_t NumberOf(const Napi::Value& value) { return value.As<Napi::Number>().Uint32Value(); }

std::unique_ptr<Seal> SealOf(const Napi::Value& value, AesGcm::Direction direction, uint64_t rekey_bytes) {
  Secret secret;
  std::copy_n(BytesOf(value).data, secret.size(), secret.data());
  return Seal::Create(secret, direction, rekey_bytes);
}

std::unique_ptr<Carrier> TakeCarrier(const Napi::Value& value) {
  if (!value.IsNumber()) return std::move(*HeldBy<HeldCarrier>(value));
  const int fd = fcntl(value.As<Napi::Number>().Int32Value(), F_DUPFD_CLOEXEC, 3);
  return fd < 0 ? nullptr : std::make_unique<SocketCarrier>(fd);
}

Napi::Value Open(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const auto problem = [&](const char* what) { return Napi::String::New(env, std::string(what) + ": " + std::strerror(errno)); };
  LinkOptions options;
  std::copy_n(info[1].As<Napi::Uint32Array>().Data(), options.rooms.size(), options.rooms.data());
  options.receive_queue_bytes = CountOf(info[2]);
  options.send_queue_bytes = CountOf(info[3]);
  if (!info[5].IsUndefined()) {
    const uint64_t rekey_bytes = CountOf(info[7]);
    options.sealing = SealOf(info[5], AesGcm::Direction::kSeal, rekey_bytes);
    options.opening = SealOf(info[6], AesGcm::Direction::kOpen, rekey_bytes);
    if (options.sealing == nullptr || options.opening == nullptr) return Napi::String::New(env, "OpenSSL refuses AES-256-GCM");
  }
  if (StreamThread::Get() == nullptr) return problem("no thread");
  auto held = std::make_unique<HeldLink>();
  held->env = env;
  if (napi_create_threadsafe_function(env, info[8], nullptr, Napi::String::New(env, "dwcp.stream"), 0, 1, nullptr, nullptr, nullptr, nullptr,
                                      &held->notify) != napi_ok ||
      napi_create_reference(env, info[8], 1, &held->hear) != napi_ok) {
    return Napi::String::New(env, "the environment is closing");
  }
  std::unique_ptr<Carrier> carrier = TakeCarrier(info[0]);
  if (carrier == nullptr) return problem("the descriptor cannot be taken over");
  const int fd = carrier->Await(false, false).fd;
  held->link = std::make_shared<StreamLink>(std::move(carrier), std::move(options), [held = held.get()] { held->Tell(); });
  // This comes after the thread-safe function, so that its cleanup runs first.
  held->reader = LoopReader::Open(env, fd, held.get());
  if (held->reader == nullptr) return Napi::String::New(env, "the loop does not take the descriptor");
  held->link->Begin(BytesOf(info[4]));
  held->Follow();
  return Hold(env, held.release());
}

void Write(const Napi::CallbackInfo& info) {
  auto* held = HeldBy<HeldLink>(info[0]);
  const Bytes body = BytesOf(info[5]);
  OutgoingFrame frame;
  frame.head = {static_cast<uint8_t>(NumberOf(info[1])), static_cast<uint32_t>(body.length), NumberOf(info[2]), NumberOf(info[3]),
                NumberOf(info[4])};
  frame.body = body.data;
  frame.has_digest = !info[6].IsUndefined();
  if (frame.has_digest) std::copy_n(BytesOf(info[6]).data, frame.digest.size(), frame.digest.data());
  held->is_flush_due = true;
  if (held->link->Write(frame)) held->Wake();
}

Napi::Value Flush(const Napi::CallbackInfo& info) {
  auto* held = HeldBy<HeldLink>(info[0]);
  held->is_flush_due = false;
  uint64_t sent_frames = 0;
  if (held->link->Flush(sent_frames)) {
    held->Wake();
  } else {
    held->Follow();
  }
  return Napi::Number::New(info.Env(), static_cast<double>(sent_frames));
}

// Returns null if an exception is pending.
napi_value ToArrayBuffer(napi_env env, PooledBody body) {
  napi_value buffer = nullptr;
  if (body.length() >= kMinExternalBytes) {
    auto held = std::make_unique<PooledBody>(std::move(body));
    const auto release = [](napi_env, void*, void* hint) { delete static_cast<PooledBody*>(hint); };
    if (napi_create_external_arraybuffer(env, held->data(), held->length(), release, held.get(), &buffer) == napi_ok) {
      held.release();
      return buffer;
    }
    // Runtimes with a memory cage allow no external buffers, so the bytes are copied there.
    body = std::move(*held);
  }
  void* data = nullptr;
  if (napi_create_arraybuffer(env, body.length(), &data, &buffer) != napi_ok) return nullptr;
  if (body.length() > 0) std::copy_n(body.data(), body.length(), static_cast<uint8_t*>(data));
  return buffer;
}

constexpr size_t kNumbersPerFrame = 5 + kDigestBytes / sizeof(uint32_t);

// Adds the bodies to the array in info[2], and returns numbers: how many frames were sent, how the link ended, and the system's error. For
// each received frame there follow its type, id, sequence and ack, whether it is intact, and the bytes of its digest.
Napi::Value Take(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  auto* held = HeldBy<HeldLink>(info[0]);
  auto bodies = info[2].As<Napi::Array>();
  LinkNews news;
  if (held->link->Take(news, info[1].As<Napi::Boolean>().Value()) && held->link->is_on_thread) StreamThread::Get()->Wake();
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

void End(const Napi::CallbackInfo& info) {
  auto* held = HeldBy<HeldLink>(info[0]);
  if (held->link->End()) held->Wake();
}

void Close(const Napi::CallbackInfo& info) { HeldBy<HeldLink>(info[0])->Release(); }

// Returns the descriptor (-1 once it is closed), and how many bytes were sent and received.
Napi::Value Counts(const Napi::CallbackInfo& info) {
  const StreamLink& link = *HeldBy<HeldLink>(info[0])->link;
  return ArrayOf<Napi::Float64Array>(info.Env(), std::array<double, 3>{static_cast<double>(link.socket()), static_cast<double>(link.sent_bytes()),
                                                                       static_cast<double>(link.received_bytes())});
}

void GiveBack(const Napi::CallbackInfo& info) { napi_detach_arraybuffer(info.Env(), info[0]); }

}  // namespace

const std::string& StreamProblem() { return HashProblem(); }

void ExportStreams(Napi::Env env, Napi::Object exports) {
  exports.Set("streamOpen", Napi::Function::New(env, Open, "streamOpen"));
  exports.Set("streamWrite", Napi::Function::New(env, Write, "streamWrite"));
  exports.Set("streamFlush", Napi::Function::New(env, Flush, "streamFlush"));
  exports.Set("streamTake", Napi::Function::New(env, Take, "streamTake"));
  exports.Set("streamEnd", Napi::Function::New(env, End, "streamEnd"));
  exports.Set("streamClose", Napi::Function::New(env, Close, "streamClose"));
  exports.Set("streamCounts", Napi::Function::New(env, Counts, "streamCounts"));
  exports.Set("streamGiveBack", Napi::Function::New(env, GiveBack, "streamGiveBack"));
}

}  // namespace dwcp
