#pragma once

#include <memory>
#include <optional>

namespace dwcp {

// Lets the kernel run one fdatasync at a time without a thread of this process, by Linux's asynchronous I/O.
class KernelSync {
 public:
  // Returns null where the system does not offer it.
  static std::unique_ptr<KernelSync> Open();
  // Waits for a running sync.
  ~KernelSync();

  // Becomes readable when a sync has ended.
  int descriptor() const { return event_; }
  // Returns false if the kernel refuses. Otherwise the file may be closed at once.
  bool Begin(int file);
  // Returns 0 or the system's error number if a sync has ended, and waits for it if asked to.
  std::optional<int> Finish(bool waits);

 private:
  KernelSync(unsigned long context, int event) : context_(context), event_(event) {}

  const unsigned long context_;
  const int event_;
  bool is_running_ = false;
};

}  // namespace dwcp
