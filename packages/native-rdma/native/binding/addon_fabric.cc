#include "../carrier/fabric_carrier.h"
#include "exports.h"

#ifdef DWCP_HAS_FABRIC

#include <sched.h>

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

// Copies a structure out of the bytes in which JavaScript keeps it. Missing bytes are zeros.
template <class Plain>
Plain PlainOf(Bytes bytes) {
  Plain plain{};
  std::copy_n(bytes.data, std::min(sizeof(plain), bytes.length), reinterpret_cast<uint8_t*>(&plain));
  return plain;
}

Napi::Value Probe(Napi::Env env, const std::string& provider) {
  PrepareEnvironment();
  if (!LibraryProblem().empty()) return Napi::String::New(env, LibraryProblem());
  auto found = Napi::Object::New(env);
  found.Set("version", LibraryVersion());
  found.Set("memlockBytes", MemlockBytes());
  found.Set("hasDevice", FindProvider(provider, "") != nullptr);
  return found;
}

Napi::Value Open(Napi::Env env, const std::string& provider, const std::string& host) {
  return Opening::Start(env, [=]() -> Opening::Result {
    std::string problem;
    auto endpoint = Endpoint::Open(provider, host, problem);
    if (endpoint == nullptr) return [problem](Napi::Env env) { return Napi::String::New(env, problem); };
    auto held = std::make_shared<std::unique_ptr<HeldEndpoint>>(new HeldEndpoint{std::move(endpoint)});
    return [held](Napi::Env env) { return Hold(env, held->release()); };
  });
}

Napi::Value PrepareCarrier(Napi::Env env, const std::string& provider, const std::string& host, bool takes_any_device) {
  return Opening::Start(env, [=]() -> Opening::Result {
    std::string problem;
    const auto carrier = std::make_shared<HeldCarrier>(PrepareFabricCarrier(provider, host, takes_any_device, problem));
    if (*carrier == nullptr) return [problem](Napi::Env env) { return Napi::String::New(env, problem); };
    return [carrier](Napi::Env env) { return Hold(env, new HeldCarrier(std::move(*carrier))); };
  });
}

Napi::Value Start(Napi::Env env, HeldEndpoint* held, Bytes token, Napi::Value announce) {
  const auto& [endpoint, mailbox] = *held;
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
  napi_create_threadsafe_function(env, announce, nullptr, Napi::String::New(env, "dwcp.fabric"), 0, 1,
                                  new std::shared_ptr(mailbox), forget, nullptr, call, &mailbox->announce);
  endpoint->Listen(PlainOf<uint64_t>(token), {[mailbox = mailbox](const Note& note) { mailbox->Notify(note.value); }, nullptr});
  return ArrayOf<Napi::Uint8Array>(env, endpoint->name());
}

Napi::Value Allocate(Napi::Env env, HeldEndpoint* held, size_t length, bool is_readable, bool is_writable, bool pins) {
  const uint64_t access = (is_readable ? FI_REMOTE_READ : 0) | (is_writable ? FI_REMOTE_WRITE : 0);
  Domain& domain = held->endpoint->domain();
  // rxm registers each region as the destination of reads, and iWARP lets peers write into those.
  if (domain.is_iwarp && access == FI_REMOTE_READ) return env.Undefined();
  std::string problem;
  HeldRegion region = domain.Allocate(length, access, pins, problem);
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

void Revoke(HeldRegion* held) {
  if (const HeldRegion region = std::move(*held)) region->Revoke();
}

Napi::Value Connect(Napi::Env env, HeldEndpoint* held, const Name& name) {
  std::string problem;
  HeldLink link = held->endpoint->Connect(name, problem);
  return link != nullptr ? Hold(env, new HeldLink(std::move(link))) : Napi::String::New(env, problem);
}

void Disconnect(HeldEndpoint* held, HeldLink* link) {
  if (*link != nullptr) held->endpoint->Disconnect(std::exchange(*link, nullptr));
}

bool Submit(HeldEndpoint* held, const HeldLink& link, double number, Job job) {
  job.done = [mailbox = held->mailbox, number](int error) { mailbox->Finish(number, error); };
  return link != nullptr && held->endpoint->Submit(link, std::move(job));
}

bool Transfer(HeldEndpoint* held, HeldLink* link, double job_number, HeldRegion* region, Bytes remote, std::span<double> all, bool reads) {
  Job job;
  job.region = *region;
  job.remote = PlainOf<Remote>(remote);
  job.reads = reads;
  const auto is_count = [](double number) { return number >= 0 && number < 0x1p53 && number == static_cast<double>(uint64_t(number)); };
  if (job.region == nullptr || all.size() % 3 != 0 || !std::ranges::all_of(all, is_count)) return false;
  job.pieces.reserve(all.size() / 3);
  for (size_t at = 0; at < all.size(); at += 3) job.pieces.push_back({uint64_t(all[at]), uint64_t(all[at + 1]), uint64_t(all[at + 2])});
  return Submit(held, *link, job_number, std::move(job));
}

bool Notify(HeldEndpoint* held, HeldLink* link, double job_number, Bytes token, uint64_t value) {
  Job job;
  job.note = {PlainOf<uint64_t>(token), 0, value};
  return Submit(held, *link, job_number, std::move(job));
}

void Poll(const std::atomic<bool>& has_arrived, uint64_t patience_us) {
  for (const auto until = Clock::now() + std::chrono::microseconds(patience_us); !has_arrived && Clock::now() < until;) sched_yield();
}

Napi::Value TakeFinished(Napi::Env env, HeldEndpoint* held, uint64_t patience_us) {
  Mailbox& mailbox = *held->mailbox;
  std::unique_lock lock(mailbox.mutex);
  if (patience_us > 0) {
    mailbox.is_polled = true;
    lock.unlock();
    Poll(mailbox.has_finished, patience_us);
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
  auto array = Napi::Array::New(env, finished.size());
  for (uint32_t index = 0; index < finished.size() && !array.IsEmpty(); ++index) array.Set(index, finished[index]);
  return array;
}

Napi::Value TakeNotifications(Napi::Env env, HeldEndpoint* held, uint64_t patience_us) {
  Mailbox& mailbox = *held->mailbox;
  Poll(mailbox.has_notifications, patience_us);
  std::unique_lock lock(mailbox.mutex);
  mailbox.has_notifications = false;
  mailbox.wants_notifications = mailbox.notifications.empty() && mailbox.dropped == 0;
  if (mailbox.wants_notifications) return env.Undefined();
  if (mailbox.notifications.empty()) return Napi::Number::New(env, std::exchange(mailbox.dropped, 0));
  const std::vector<double> values = std::exchange(mailbox.notifications, {});
  lock.unlock();
  return ArrayOf<Napi::Float64Array>(env, values);
}

void Release(HeldEndpoint* held) {
  Mailbox& mailbox = *held->mailbox;
  const std::lock_guard lock(mailbox.mutex);
  if (mailbox.announce != nullptr) napi_release_threadsafe_function(std::exchange(mailbox.announce, nullptr), napi_tsfn_abort);
}

}  // namespace

void ExportFabric(Exports& exports) {
  exports.Call("fabricProbe", Probe);
  exports.Call("fabricOpen", Open);
  exports.Call("fabricPrepareCarrier", PrepareCarrier);
  exports.Call("fabricStart", Start);
  exports.Call("fabricAllocate", Allocate);
  exports.Call("fabricRevoke", Revoke);
  exports.Call("fabricConnect", Connect);
  exports.Call("fabricDisconnect", Disconnect);
  exports.Call("fabricTransfer", Transfer);
  exports.Call("fabricNotify", Notify);
  exports.Call("fabricTakeFinished", TakeFinished);
  exports.Call("fabricTakeNotifications", TakeNotifications);
  exports.Call("fabricDescribe", ErrorText);
  exports.Call("fabricClose", [](HeldEndpoint* held) {
    held->endpoint->Close([mailbox = held->mailbox] { mailbox->Finish(kClosing, 0); });
  });
  exports.Call("fabricRelease", Release);
}

}  // namespace dwcp

#else

void dwcp::ExportFabric(Exports&) {}

#endif
