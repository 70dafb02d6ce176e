#include "addon_fabric.h"

#include "../fabric/fabric_endpoint.h"

#ifdef DWCP_HAS_FABRIC

#include <sched.h>

#include <cstring>
#include <utility>

#include "../carrier/fabric_carrier.h"
#include "addon_carrier.h"
#include "arguments.h"

namespace dwcp {
namespace {

using namespace fabric;
using HeldRegion = std::shared_ptr<Region>;
using HeldLink = std::shared_ptr<Link>;

constexpr size_t kNotificationsMax = 65536;
// The job with this number is the closing of the endpoint.
constexpr double kClosing = 0;

// What the progress thread has for JavaScript. One call announces all that arrives until it is taken.
struct Mailbox {
  void Finish(double job, int error) {
    const std::lock_guard lock(mutex);
    finished.insert(finished.end(), {job, static_cast<double>(error)});
    has_finished = true;
    Announce();
  }

  void Notify(uint64_t value) {
    const std::lock_guard lock(mutex);
    if (notifications.size() < kNotificationsMax) notifications.push_back(static_cast<double>(value));
    else ++dropped;
    has_notifications = true;
    if (wants_notifications) Announce();
  }

  void Announce() {
    if (announce == nullptr || is_polled || std::exchange(is_announced, true)) return;
    napi_call_threadsafe_function(announce, nullptr, napi_tsfn_nonblocking);
  }

  std::mutex mutex;
  napi_threadsafe_function announce = nullptr;
  std::vector<double> finished;
  std::vector<double> notifications;
  double dropped = 0;
  std::atomic<bool> has_finished = false;
  std::atomic<bool> has_notifications = false;
  bool wants_notifications = false;
  bool is_announced = false;
  bool is_polled = false;
};

struct HeldEndpoint {
  ~HeldEndpoint() { endpoint->Close([] {}); }
  std::shared_ptr<Endpoint> endpoint;
  std::shared_ptr<Mailbox> mailbox = std::make_shared<Mailbox>();
};

// Runs `work` on the thread pool, and resolves with what the function that it returns makes.
class Opening : public Napi::AsyncWorker {
 public:
  using Result = std::function<Napi::Value(Napi::Env)>;

  static Napi::Value Start(Napi::Env env, std::function<Result()> work) {
    PrepareEnvironment();
    auto* opening = new Opening(env, std::move(work));
    opening->Queue();
    return opening->deferred_.Promise();
  }

 private:
  Opening(Napi::Env env, std::function<Result()> work) : AsyncWorker(env, "dwcp.fabric"), deferred_(env), work_(std::move(work)) {}
  void Execute() override { result_ = work_(); }
  void OnOK() override {
    const Napi::Value value = result_(Env());
    if (!value.IsEmpty()) deferred_.Resolve(value);
  }

  Napi::Promise::Deferred deferred_;
  std::function<Result()> work_;
  Result result_;
};

std::string TextOf(const Napi::Value& value) { return value.As<Napi::String>().Utf8Value(); }

// Copies a structure out of the bytes in which JavaScript keeps it. Missing bytes are zeros.
template <class Plain>
Plain PlainOf(const Napi::Value& value) {
  const auto bytes = value.As<Napi::Uint8Array>();
  Plain plain{};
  std::copy_n(bytes.Data(), std::min(sizeof(plain), bytes.ByteLength()), reinterpret_cast<uint8_t*>(&plain));
  return plain;
}

Napi::Value Probe(const Napi::CallbackInfo& info) {
  PrepareEnvironment();
  if (!LibraryProblem().empty()) return Napi::String::New(info.Env(), LibraryProblem());
  auto found = Napi::Object::New(info.Env());
  found.Set("version", LibraryVersion());
  found.Set("memlockBytes", MemlockBytes());
  found.Set("hasDevice", FindProvider(TextOf(info[0]), "") != nullptr);
  return found;
}

Napi::Value Open(const Napi::CallbackInfo& info) {
  return Opening::Start(info.Env(), [provider = TextOf(info[0]), host = TextOf(info[1])]() -> Opening::Result {
    std::string problem;
    auto endpoint = Endpoint::Open(provider, host, problem);
    if (endpoint == nullptr) return [problem](Napi::Env env) { return Napi::String::New(env, problem); };
    auto held = std::make_shared<std::unique_ptr<HeldEndpoint>>(new HeldEndpoint{std::move(endpoint)});
    return [held](Napi::Env env) { return Hold(env, held->release()); };
  });
}

Napi::Value PrepareCarrier(const Napi::CallbackInfo& info) {
  const bool takes_any_device = info[2].As<Napi::Boolean>().Value();
  return Opening::Start(info.Env(), [provider = TextOf(info[0]), host = TextOf(info[1]), takes_any_device]() -> Opening::Result {
    std::string problem;
    const auto carrier = std::make_shared<HeldCarrier>(PrepareFabricCarrier(provider, host, takes_any_device, problem));
    if (*carrier == nullptr) return [problem](Napi::Env env) { return Napi::String::New(env, problem); };
    return [carrier](Napi::Env env) { return Hold(env, new HeldCarrier(std::move(*carrier))); };
  });
}

Napi::Value Start(const Napi::CallbackInfo& info) {
  const auto& [endpoint, mailbox] = *HeldBy<HeldEndpoint>(info[0]);
  // Node calls this before it frees the function, also when a worker is terminated.
  const auto forget = [](napi_env, void* data, void*) {
    const std::unique_ptr<std::shared_ptr<Mailbox>> held(static_cast<std::shared_ptr<Mailbox>*>(data));
    const std::lock_guard lock((*held)->mutex);
    (*held)->announce = nullptr;
  };
  const auto call = [](napi_env env, napi_value function, void*, void*) {
    napi_value undefined;
    if (env != nullptr && napi_get_undefined(env, &undefined) == napi_ok) napi_call_function(env, undefined, function, 0, nullptr, nullptr);
  };
  napi_create_threadsafe_function(info.Env(), info[2], nullptr, Napi::String::New(info.Env(), "dwcp.fabric"), 0, 1,
                                  new std::shared_ptr(mailbox), forget, nullptr, call, &mailbox->announce);
  endpoint->Listen(PlainOf<uint64_t>(info[1]), {[mailbox = mailbox](const Note& note) { mailbox->Notify(note.value); }, nullptr});
  return ArrayOf<Napi::Uint8Array>(info.Env(), endpoint->name());
}

Napi::Value Allocate(const Napi::CallbackInfo& info) {
  const Napi::Env env = info.Env();
  const auto is_set = [&info](size_t at) { return info[at].As<Napi::Boolean>().Value(); };
  const uint64_t access = (is_set(2) ? FI_REMOTE_READ : 0) | (is_set(3) ? FI_REMOTE_WRITE : 0);
  Domain& domain = HeldBy<HeldEndpoint>(info[0])->endpoint->domain();
  // rxm registers each region as the destination of reads, and iWARP lets peers write into those.
  if (domain.is_iwarp && access == FI_REMOTE_READ) return env.Undefined();
  std::string problem;
  HeldRegion region = domain.Allocate(CountOf(info[1]), access, is_set(4), problem);
  if (region == nullptr) return Napi::String::New(env, problem);
  // The buffer holds the pages by itself, so they outlive the region for as long as JavaScript can reach them.
  const auto release = [](Napi::Env, void*, std::shared_ptr<Memory>* memory) { delete memory; };
  const auto bytes = region->memory->bytes;
  auto made = Napi::Object::New(env);
  made.Set("buffer", Napi::ArrayBuffer::New(env, bytes.data(), bytes.size(), release, new std::shared_ptr(region->memory)));
  made.Set("remote", ArrayOf<Napi::Uint8Array>(env, std::span(reinterpret_cast<const uint8_t*>(&region->remote), sizeof(Remote))));
  made.Set("handle", Hold(env, new HeldRegion(std::move(region))));
  return made;
}

void Revoke(const Napi::CallbackInfo& info) {
  if (const HeldRegion region = std::move(*HeldBy<HeldRegion>(info[0]))) region->Revoke();
}

Napi::Value Connect(const Napi::CallbackInfo& info) {
  const auto name = info[1].As<Napi::Uint8Array>();
  std::string problem;
  HeldLink link = HeldBy<HeldEndpoint>(info[0])->endpoint->Connect({name.Data(), name.Data() + name.ByteLength()}, problem);
  return link != nullptr ? Hold(info.Env(), new HeldLink(std::move(link))) : Napi::String::New(info.Env(), problem);
}

void Disconnect(const Napi::CallbackInfo& info) {
  HeldLink& link = *HeldBy<HeldLink>(info[1]);
  if (link != nullptr) HeldBy<HeldEndpoint>(info[0])->endpoint->Disconnect(std::exchange(link, nullptr));
}

// The first three arguments are the endpoint, the link and the job's number.
Napi::Value Submit(const Napi::CallbackInfo& info, Job job) {
  const auto& [endpoint, mailbox] = *HeldBy<HeldEndpoint>(info[0]);
  const HeldLink& link = *HeldBy<HeldLink>(info[1]);
  job.done = [mailbox = mailbox, number = info[2].As<Napi::Number>().DoubleValue()](int error) { mailbox->Finish(number, error); };
  return Napi::Boolean::New(info.Env(), link != nullptr && endpoint->Submit(link, std::move(job)));
}

Napi::Value Transfer(const Napi::CallbackInfo& info) {
  Job job;
  job.region = *HeldBy<HeldRegion>(info[3]);
  job.remote = PlainOf<Remote>(info[4]);
  job.reads = info[6].As<Napi::Boolean>().Value();
  const auto numbers = info[5].As<Napi::Float64Array>();
  const auto is_count = [](double number) { return number >= 0 && number < 0x1p53 && number == static_cast<double>(uint64_t(number)); };
  const std::span all(numbers.Data(), numbers.ElementLength());
  if (job.region == nullptr || all.size() % 3 != 0 || !std::ranges::all_of(all, is_count)) return Napi::Boolean::New(info.Env(), false);
  job.pieces.reserve(all.size() / 3);
  for (size_t at = 0; at < all.size(); at += 3) job.pieces.push_back({uint64_t(all[at]), uint64_t(all[at + 1]), uint64_t(all[at + 2])});
  return Submit(info, std::move(job));
}

Napi::Value Notify(const Napi::CallbackInfo& info) {
  Job job;
  job.note = {PlainOf<uint64_t>(info[3]), 0, CountOf(info[4])};
  return Submit(info, std::move(job));
}

void Poll(const std::atomic<bool>& has_arrived, std::chrono::microseconds patience) {
  for (const auto until = Clock::now() + patience; !has_arrived && Clock::now() < until;) sched_yield();
}

Napi::Value TakeFinished(const Napi::CallbackInfo& info) {
  Mailbox& mailbox = *HeldBy<HeldEndpoint>(info[0])->mailbox;
  std::unique_lock lock(mailbox.mutex);
  const std::chrono::microseconds patience(CountOf(info[1]));
  if (patience.count() > 0) {
    mailbox.is_polled = true;
    lock.unlock();
    Poll(mailbox.has_finished, patience);
    lock.lock();
    mailbox.is_polled = false;
    if (mailbox.wants_notifications && !mailbox.notifications.empty()) mailbox.Announce();
  } else {
    mailbox.is_announced = false;
  }
  mailbox.has_finished = false;
  const std::vector<double> finished = std::exchange(mailbox.finished, {});
  lock.unlock();
  // A short array of numbers is made several times faster than a typed array.
  auto array = Napi::Array::New(info.Env(), finished.size());
  for (uint32_t index = 0; index < finished.size() && !array.IsEmpty(); ++index) array.Set(index, finished[index]);
  return array;
}

Napi::Value TakeNotifications(const Napi::CallbackInfo& info) {
  Mailbox& mailbox = *HeldBy<HeldEndpoint>(info[0])->mailbox;
  Poll(mailbox.has_notifications, std::chrono::microseconds(CountOf(info[1])));
  std::unique_lock lock(mailbox.mutex);
  mailbox.has_notifications = false;
  mailbox.wants_notifications = mailbox.notifications.empty() && mailbox.dropped == 0;
  if (mailbox.wants_notifications) return info.Env().Undefined();
  if (mailbox.notifications.empty()) return Napi::Number::New(info.Env(), std::exchange(mailbox.dropped, 0));
  const std::vector<double> values = std::exchange(mailbox.notifications, {});
  lock.unlock();
  return ArrayOf<Napi::Float64Array>(info.Env(), values);
}

Napi::Value Describe(const Napi::CallbackInfo& info) {
  return Napi::String::New(info.Env(), ErrorText(info[0].As<Napi::Number>().Int32Value()));
}

void Close(const Napi::CallbackInfo& info) {
  const auto& [endpoint, mailbox] = *HeldBy<HeldEndpoint>(info[0]);
  endpoint->Close([mailbox = mailbox] { mailbox->Finish(kClosing, 0); });
}

void Release(const Napi::CallbackInfo& info) {
  Mailbox& mailbox = *HeldBy<HeldEndpoint>(info[0])->mailbox;
  const std::lock_guard lock(mailbox.mutex);
  if (mailbox.announce != nullptr) napi_release_threadsafe_function(std::exchange(mailbox.announce, nullptr), napi_tsfn_abort);
}

}  // namespace

std::string FabricBuildProblem() { return ""; }

void ExportFabric(Napi::Env env, Napi::Object exports) {
  const auto add = [&](const char* name, auto function) { exports.Set(name, Napi::Function::New(env, function, name)); };
  add("fabricProbe", Probe);
  add("fabricOpen", Open);
  add("fabricPrepareCarrier", PrepareCarrier);
  add("fabricStart", Start);
  add("fabricAllocate", Allocate);
  add("fabricRevoke", Revoke);
  add("fabricConnect", Connect);
  add("fabricDisconnect", Disconnect);
  add("fabricTransfer", Transfer);
  add("fabricNotify", Notify);
  add("fabricTakeFinished", TakeFinished);
  add("fabricTakeNotifications", TakeNotifications);
  add("fabricDescribe", Describe);
  add("fabricClose", Close);
  add("fabricRelease", Release);
}

}  // namespace dwcp

#else

namespace dwcp {

std::string FabricBuildProblem() { return "the addon was built without the headers of libfabric (libfabric-dev, on Linux with glibc)"; }

void ExportFabric(Napi::Env, Napi::Object) {}

}  // namespace dwcp

#endif
