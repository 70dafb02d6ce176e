#include "background.h"

#include <condition_variable>
#include <mutex>

#include "schedule.h"
#include "thread.h"

namespace dwcp {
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
