#include "threads.h"

#include <condition_variable>
#include <memory>
#include <mutex>

#ifdef __linux__
#include <sched.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#endif

namespace dwcp {

#if defined(__linux__) && defined(SYS_sched_setattr)

namespace {

// This is sched_attr of linux/sched/types.h. It has another name here, because newer C libraries define that one.
struct Attributes {
  uint32_t size = sizeof(Attributes);
  uint32_t policy = 0;
  uint64_t flags = 0;
  int32_t nice = 0;
  uint32_t priority = 0;
  uint64_t runtime = 0;
  uint64_t deadline = 0;
  uint64_t period = 0;
};

// This is a fifth of the longest time slice that the kernel accepts.
constexpr uint64_t kLongSliceNanoseconds = 20'000'000;
constexpr int32_t kNicer = 5;
constexpr int32_t kNicest = 19;

void GiveWayBy(int32_t nicer) {
  Attributes attributes;
  if (syscall(SYS_sched_getattr, 0, &attributes, sizeof(attributes), 0) == 0 && attributes.policy == SCHED_OTHER) {
    attributes.policy = SCHED_BATCH;
    attributes.nice = std::min(attributes.nice + nicer, kNicest);
    attributes.runtime = kLongSliceNanoseconds;
    // Some sandboxes refuse this call. The thread then works with its usual priority.
    syscall(SYS_sched_setattr, 0, &attributes, 0);
  }
  // By default, sleeps may last 50 microseconds longer than asked for.
  prctl(PR_SET_TIMERSLACK, 1);
}

}  // namespace

void GiveWay() { GiveWayBy(0); }
void RunBehindOthers() { GiveWayBy(kNicer); }

void LetOthersRun() {
  const timespec least = {0, 1};
  nanosleep(&least, nullptr);
}

#else

void GiveWay() {}
void RunBehindOthers() {}
void LetOthersRun() {}

#endif

int StartThread(std::function<void()> work, pthread_t* joinable) {
  using Work = std::function<void()>;
  // glibc gives a thread this much by default, and musl only 128 KiB.
  constexpr size_t kStackBytes = 8 << 20;
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  pthread_attr_setstacksize(&attributes, kStackBytes);
  if (joinable == nullptr) pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
  const auto run = [](void* data) -> void* {
    (*std::unique_ptr<Work>(static_cast<Work*>(data)))();
    return nullptr;
  };
  auto* held = new Work(std::move(work));
  pthread_t detached;
  const int error = pthread_create(joinable != nullptr ? joinable : &detached, &attributes, run, held);
  pthread_attr_destroy(&attributes);
  if (error != 0) delete held;
  return error;
}

namespace {

class Companion {
 public:
  bool Start() { return StartThread([this] { Serve(); }) == 0; }

  void Run(const std::function<void()>& work) {
    std::unique_lock lock(mutex_);
    work_ = &work;
    changed_.notify_all();
    changed_.wait(lock, [this] { return work_ == nullptr; });
  }

 private:
  // The thread runs until the process ends.
  void Serve() {
    RunBehindOthers();
    std::unique_lock lock(mutex_);
    for (;;) {
      changed_.wait(lock, [this] { return work_ != nullptr; });
      lock.unlock();
      (*work_)();
      lock.lock();
      work_ = nullptr;
      changed_.notify_all();
    }
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  const std::function<void()>* work_ = nullptr;
};

}  // namespace

void RunInBackground(const std::function<void()>& work) {
  // This is never destroyed, because libuv's threads end with the process.
  thread_local Companion* const companion = [] {
    auto* made = new Companion();
    return made->Start() ? made : nullptr;
  }();
  if (companion == nullptr) return work();
  companion->Run(work);
}

}  // namespace dwcp
