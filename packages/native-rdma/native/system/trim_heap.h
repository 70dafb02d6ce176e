// Gives the free pages of glibc's allocator back to the system.
#pragma once

#include <cstdlib>

#ifdef __GLIBC__
#include <malloc.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <mutex>

namespace dwcp {

// `malloc_trim` leaves the free end of each arena but the first. `free` releases that once it is longer than a threshold, which rises to
// 64 MiB. So this makes it that long for a moment, with blocks that are too small to be mapped by themselves.
inline void TrimOwnArena() {
  constexpr size_t kBlockBytes = 120 << 10;
  void* volatile blocks[(64 << 20) / kBlockBytes];
  for (auto& block : blocks) block = std::malloc(kBlockBytes);
  for (auto& block : blocks) std::free(block);
}

inline void TrimHeap() {
  // A thread keeps its arena until it ends, so threads that live at the same time get different ones. glibc has eight for each core.
  constexpr long kMaxThreads = 64;
  pthread_t threads[kMaxThreads];
  const long wanted = std::min(8 * sysconf(_SC_NPROCESSORS_ONLN), kMaxThreads);
  long count = 0;
  std::mutex gate;
  const auto run = [](void* given) -> void* {
    TrimOwnArena();
    const std::lock_guard<std::mutex> passing(*static_cast<std::mutex*>(given));
    return nullptr;
  };
  gate.lock();
  while (count < wanted && pthread_create(&threads[count], nullptr, run, &gate) == 0) count++;
  usleep(100'000);
  gate.unlock();
  while (count > 0) pthread_join(threads[--count], nullptr);
  malloc_trim(0);
}

}  // namespace dwcp
#endif
