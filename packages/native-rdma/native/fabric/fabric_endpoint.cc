#include "fabric_endpoint.h"

#ifdef DWCP_HAS_FABRIC

#include <poll.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "../system/threads.h"

namespace dwcp::fabric {
namespace {

using namespace std::chrono_literals;

constexpr int kTickMs = 250;
// rxm handles connections only when its queue is read, at most every 10 ms, and its descriptor does not stay readable for that.
constexpr int kConnectingMs = 5;
constexpr auto kConnectingTime = 50ms;
// Waking a thread takes longer than a small operation, so it polls for this long before it sleeps again.
constexpr auto kPollTime = 200us;
// Nothing wakes the thread when an operation of shm has ended, so it polls for longer then.
constexpr auto kPollForJobs = 2ms;

// libfabric frees its providers when the process exits, so the threads must be out of it by then.
struct Running {
  std::mutex mutex;
  std::vector<Endpoint*> endpoints;
  std::atomic<int> users = 0;
  bool is_exiting = false;
};

Running& AllRunning() {
  static Running* const running = [] {
    std::atexit([] {
      Running& all = AllRunning();
      {
        const std::lock_guard lock(all.mutex);
        all.is_exiting = true;
        for (Endpoint* endpoint : all.endpoints) endpoint->Close([] {});
      }
      for (int waited_ms = 0; all.users > 0 && waited_ms < 2000; ++waited_ms) std::this_thread::sleep_for(1ms);
    });
    return new Running();
  }();
  return *running;
}

struct User {
  User() { ++AllRunning().users; }
  ~User() { --AllRunning().users; }
};

}  // namespace

std::shared_ptr<Endpoint> Endpoint::Open(const std::string& provider, const std::string& host, std::string& problem) {
  struct Start {
    User user;
    std::shared_ptr<Endpoint> endpoint = std::make_shared<Endpoint>();
  };
  const auto start = std::make_shared<Start>();
  const auto self = start->endpoint;
  if ((self->domain_ = Domain::Open(provider, host, problem)) == nullptr) return nullptr;
  self->domain_->reserved = self->reserved_;
  if (self->domain_->is_shm) RemoveOrphanedFiles();
  if ((self->notes_ = self->domain_->Allocate(kReceives * sizeof(Note), 0, false, problem)) == nullptr) return nullptr;
  if ((self->port_ = Port::Open(*self->domain_, problem)) == nullptr) return nullptr;
  self->name_ = self->port_->name;
  for (Operation& operation : self->receives_) self->unposted_.push_back(&operation);
  self->wake_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  const auto serve = [start] {
    pthread_setname_np(pthread_self(), "dwcp-fabric");
    start->endpoint->Serve();
  };
  const std::lock_guard lock(AllRunning().mutex);
  const int error = self->wake_ < 0 ? EMFILE : AllRunning().is_exiting ? ECANCELED : StartThread(serve);
  if (error != 0) {
    problem = std::string("no progress thread: ") + std::strerror(error);
    return nullptr;
  }
  AllRunning().endpoints.push_back(self.get());
  return self;
}

Endpoint::~Endpoint() {
  if (wake_ >= 0) close(wake_);
}

std::shared_ptr<Link> Endpoint::Connect(const Name& name, std::string& problem) {
  if (const std::lock_guard lock(mutex_); is_closed_ || !port_->CanReach(name)) {
    problem = is_closed_ ? "the endpoint is closed" : "its address is of another kind, or shm is used within one process";
    return nullptr;
  }
  auto notes = domain_->Allocate(Link::kWindow * sizeof(Note), 0, false, problem);
  if (notes == nullptr) return nullptr;
  auto link = std::make_shared<Link>(name, std::move(notes));
  Run([this, link] {
    links_.push_back(link);
    link->Start(*port_);
  });
  return link;
}

bool Endpoint::Submit(const std::shared_ptr<Link>& link, Job job) {
  if (job.region != nullptr && (job.region->domain != domain_ || !job.IsInBounds())) return false;
  return Run([link, job = std::move(job)]() mutable { link->Add(std::move(job)); });
}

void Endpoint::Disconnect(const std::shared_ptr<Link>& link) {
  Run([link] { link->Break(ECANCELED); });
}

void Endpoint::Listen(uint64_t token, Listener listener) {
  Run([this, token, listener = std::move(listener)] { listeners_[token] = listener; });
}

void Endpoint::Close(std::function<void()> done) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(is_closed_, true)) return;
  on_closed_ = std::move(done);
  tasks_.push_back([this] { is_serving_ = false; });
  eventfd_write(wake_, 1);
}

bool Endpoint::Run(std::function<void()> task) {
  std::unique_lock lock(mutex_);
  if (is_closed_) return false;
  tasks_.push_back(std::move(task));
  const bool was_asleep = std::exchange(is_asleep_, false);
  lock.unlock();
  if (was_asleep) eventfd_write(wake_, 1);
  return true;
}

void Endpoint::Serve() {
  Clock::time_point progressed_at, woken_at, ticked_at;
  while (is_serving_) {
    bool has_progressed = RunTasks();
    Receive();
    has_progressed |= Drain(*port_);
    const auto now = Clock::now();
    has_progressed |= Advance(now);
    if (now - ticked_at >= std::chrono::milliseconds(kTickMs)) {
      ticked_at = now;
      std::erase_if(listeners_, [now](const auto& entry) { return entry.second.on_tick && !entry.second.on_tick(now); });
    }
    if (has_progressed) {
      progressed_at = now;
      continue;
    }
    const bool has_jobs = std::ranges::any_of(links_, &Link::has_jobs);
    if (now - woken_at < kPollTime || now - progressed_at < (domain_->is_shm && has_jobs ? kPollForJobs : kPollTime)) {
      sched_yield();
    } else if (!domain_->is_shm) {
      fid* queue = &port_->queue->fid;
      const bool has_work = std::ranges::any_of(links_, [](const auto& link) { return link->has_jobs() && !link->is_broken(); });
      const int sleep_ms = has_work || now - woken_at < kConnectingTime ? kConnectingMs : kTickMs;
      if (fi_trywait(domain_->fabric.get(), &queue, 1) == -FI_EAGAIN || Sleep(sleep_ms)) woken_at = Clock::now();
    } else if (port_->Silence() || Sleep(has_jobs ? 1 : kTickMs)) {
      woken_at = Clock::now();
    }
  }
  Finish();
}

bool Endpoint::RunTasks() {
  std::vector<std::function<void()>> tasks;
  {
    const std::lock_guard lock(mutex_);
    tasks.swap(tasks_);
    is_asleep_ = false;
  }
  for (const auto& task : tasks) task();
  return !tasks.empty();
}

void Endpoint::Receive() {
  for (; !unposted_.empty(); unposted_.pop_back()) {
    uint8_t* slot = notes_->memory->bytes.data() + (unposted_.back() - receives_.data()) * sizeof(Note);
    if (fi_recv(port_->endpoint.get(), slot, sizeof(Note), notes_->descriptor, FI_ADDR_UNSPEC, unposted_.back()) != 0) return;
  }
}

bool Endpoint::Drain(Port& port) {
  const auto complete = [this](void* context, size_t length, int error) {
    auto* operation = static_cast<Operation*>(context);
    if (operation == nullptr) return;
    if (operation->link != nullptr) return operation->link->Complete(*operation, error);
    unposted_.push_back(operation);
    if (error != 0 || length != sizeof(Note)) return;
    Note note;
    std::memcpy(&note, notes_->memory->bytes.data() + (operation - receives_.data()) * sizeof(Note), sizeof(Note));
    if (const auto found = listeners_.find(note.token); found != listeners_.end()) found->second.on_note(note);
  };
  fi_cq_msg_entry entries[64];
  const ssize_t count = fi_cq_read(port.queue.get(), entries, std::size(entries));
  for (ssize_t index = 0; index < count; ++index) complete(entries[index].op_context, entries[index].len, 0);
  fi_cq_err_entry failure = {};
  if (count != -FI_EAVAIL || fi_cq_readerr(port.queue.get(), &failure, 0) != 1) return count > 0;
  complete(failure.op_context, 0, failure.err != 0 ? std::abs(failure.err) : EIO);
  return true;
}

bool Endpoint::Advance(Clock::time_point now) {
  bool has_progressed = false;
  for (const auto& link : links_) {
    if (link->own_port != nullptr && link->has_jobs()) has_progressed |= Drain(*link->own_port);
    link->Post(now);
    link->Retire();
    if (!link->is_broken() || link->own_port == nullptr) continue;
    link->own_port.reset();
    link->Abandon();
  }
  std::erase_if(links_, [](const auto& link) { return link->is_broken() && !link->has_jobs(); });
  return has_progressed;
}

// Returns whether the port's descriptor has ended the sleep.
bool Endpoint::Sleep(int milliseconds) {
  {
    const std::lock_guard lock(mutex_);
    if (!tasks_.empty()) return false;
    is_asleep_ = true;
  }
  pollfd descriptors[] = {{port_->descriptor, POLLIN, 0}, {wake_, POLLIN, 0}};
  poll(descriptors, 2, milliseconds);
  eventfd_t count;
  if (descriptors[1].revents != 0) eventfd_read(wake_, &count);
  return descriptors[0].revents != 0;
}

void Endpoint::Finish() {
  port_.reset();
  for (const auto& link : links_) {
    link->Break(ECANCELED);
    link->own_port.reset();
    link->Abandon();
  }
  links_.clear();
  listeners_.clear();
  notes_.reset();
  reserved_.reset();
  if (domain_->is_shm) RemoveOrphanedFiles();
  {
    const std::lock_guard lock(AllRunning().mutex);
    std::erase(AllRunning().endpoints, this);
  }
  std::exchange(on_closed_, nullptr)();
}

}  // namespace dwcp::fabric

#endif
