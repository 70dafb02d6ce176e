#pragma once

#include <pthread.h>

#include <functional>
#include <memory>

namespace dwcp {

// Runs `work` on a new thread, which is detached unless `joinable` is given. Returns 0 or the system's error number. std::thread would
// throw if the system has no thread left, and the addon is built without exceptions.
inline int StartThread(std::function<void()> work, pthread_t* joinable = nullptr) {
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

}  // namespace dwcp
