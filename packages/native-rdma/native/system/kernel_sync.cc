#include "kernel_sync.h"

#ifdef __linux__
#include <linux/aio_abi.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <mutex>
#include <vector>

#include "outcome.h"
#endif

namespace dwcp {

#ifdef __linux__

namespace {

// Contexts are used again and never destroyed, because the kernel takes tens of milliseconds for that.
struct SpareContexts {
  std::mutex mutex;
  std::vector<aio_context_t> contexts;
};

aio_context_t TakeContext() {
  auto& [mutex, contexts] = Lasting<SpareContexts>();
  const std::lock_guard lock(mutex);
  aio_context_t context = 0;
  if (contexts.empty()) return syscall(SYS_io_setup, 1, &context) == 0 ? context : 0;
  context = contexts.back();
  contexts.pop_back();
  return context;
}

}  // namespace

std::unique_ptr<KernelSync> KernelSync::Open() {
  const int event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  if (event < 0) return nullptr;
  if (const aio_context_t context = TakeContext()) return std::unique_ptr<KernelSync>(new KernelSync(context, event));
  close(event);
  return nullptr;
}

KernelSync::~KernelSync() {
  Finish(true);
  close(event_);
  auto& [mutex, contexts] = Lasting<SpareContexts>();
  const std::lock_guard lock(mutex);
  contexts.push_back(context_);
}

bool KernelSync::Begin(int file) {
  iocb request{};
  request.aio_lio_opcode = IOCB_CMD_FDSYNC;
  request.aio_fildes = static_cast<uint32_t>(file);
  request.aio_flags = IOCB_FLAG_RESFD;
  request.aio_resfd = static_cast<uint32_t>(event_);
  iocb* requests = &request;
  is_running_ = syscall(SYS_io_submit, context_, 1, &requests) == 1;
  return is_running_;
}

std::optional<int> KernelSync::Finish(bool waits) {
  eventfd_t count;
  eventfd_read(event_, &count);
  while (is_running_) {
    io_event ended;
    const long found = syscall(SYS_io_getevents, context_, waits ? 1 : 0, 1, &ended, nullptr);
    if (found == 0) break;
    if (found < 0 && errno == EINTR) continue;
    is_running_ = false;
    return found < 0 ? errno : static_cast<int>(-ended.res);
  }
  return std::nullopt;
}

#else

std::unique_ptr<KernelSync> KernelSync::Open() { return nullptr; }
KernelSync::~KernelSync() = default;
bool KernelSync::Begin(int) { return false; }
std::optional<int> KernelSync::Finish(bool) { return std::nullopt; }

#endif

}  // namespace dwcp
