#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstring>
#include <mutex>

#include "exports.h"
#include "loop_reader.h"
#include "../system/kernel_sync.h"
#include "../system/threads.h"

namespace dwcp {
namespace {

using Clock = std::chrono::steady_clock;

constexpr size_t kSmallBytes = 16 << 10;
// A write to the page cache that takes longer than this has waited for something, such as the kernel's limit on dirty pages.
constexpr auto kSlowWrite = std::chrono::milliseconds(1);
// After a slow write the thread takes over for this many times as long, so that such waits cost the event loop 1 % of its time at most.
constexpr int kRestFactor = 100;

// Does one write at a time. A small one goes to the page cache at once and is synced by the kernel, which spares waking a thread on another
// core and being woken by it. All others go to a thread. The functions that may run while the environment is torn down use plain Node-API.
class Writer final : LoopReader::Owner {
 public:
  ~Writer() { Release(); }

  // Returns why it can't write, or an empty string.
  std::string Start(napi_env env, const Napi::Value& done) {
    if (napi_create_threadsafe_function(env, done, nullptr, Napi::String::New(env, "dwcp.writer"), 0, 1, nullptr, nullptr, nullptr, Tell,
                                        &done_) != napi_ok) {
      return "the environment is closing";
    }
    env_ = env;
    const int error = StartThread([this] { Serve(); }, &thread_);
    if (error != 0) return std::string("no thread: ") + std::strerror(error);
    is_running_ = true;
    napi_add_env_cleanup_hook(env, OnEnvironmentEnd, this);
    kernel_ = KernelSync::Open();
    if (kernel_ != nullptr && napi_create_reference(env, done, 1, &done_here_) == napi_ok)
      reader_ = LoopReader::Open(env, kernel_->descriptor(), this);
    if (reader_ != nullptr) reader_->Read(true);
    return "";
  }

  void Write(int file, Bytes bytes, uint64_t at) {
    if (WriteHere(file, bytes.data, bytes.length, at)) return;
    {
      const std::lock_guard lock(mutex_);
      // The bytes are copied, because a terminated environment may free its memory before the write is over.
      bytes_.assign(bytes.data, bytes.data + bytes.length);
      // The caller may close the file before the write, and its number may then belong to another file. The duplicate stays valid.
      file_ = fcntl(file, F_DUPFD_CLOEXEC, 3);
      at_ = at;
      is_due_ = true;
    }
    changed_.notify_one();
  }

  void Release() {
    if (done_ == nullptr) return;
    Stop();
    if (env_ != nullptr) napi_remove_env_cleanup_hook(env_, OnEnvironmentEnd, this);
    if (done_here_ != nullptr) napi_delete_reference(env_, done_here_);
    napi_release_threadsafe_function(std::exchange(done_, nullptr), napi_tsfn_abort);
  }

 private:
  // Returns false if the thread must do the write. It repeats one that has failed here, and reports the error.
  bool WriteHere(int file, const uint8_t* data, size_t length, uint64_t at) {
    const Clock::time_point began = Clock::now();
    if (reader_ == nullptr || length > kSmallBytes || began < rests_until_) return false;
    const bool is_written = pwrite(file, data, length, static_cast<off_t>(at)) == static_cast<ssize_t>(length);
    const Clock::duration took = Clock::now() - began;
    if (took > kSlowWrite) rests_until_ = began + kRestFactor * took;
    if (!is_written) return false;
    if (kernel_->Begin(file)) return true;
    // Kernels before 4.18 and some sandboxes refuse every time.
    CloseReader();
    return false;
  }

  void OnReadable() override {
    if (const std::optional<int> error = kernel_->Finish(false)) CallFromLoop(env_, done_here_, *error);
  }

  void OnCleanup() override { CloseReader(); }

  void CloseReader() {
    if (reader_ != nullptr) std::exchange(reader_, nullptr)->Close();
    kernel_.reset();
  }

  // Waits for a running write, and ends the thread.
  void Stop() {
    CloseReader();
    if (!std::exchange(is_running_, false)) return;
    {
      const std::lock_guard lock(mutex_);
      is_closing_ = true;
    }
    changed_.notify_one();
    pthread_join(thread_, nullptr);
  }

  static void OnEnvironmentEnd(void* data) {
    auto* writer = static_cast<Writer*>(data);
    writer->Stop();
    // The function and its reference are freed with the environment.
    writer->done_ = nullptr;
  }

  static void Tell(napi_env env, napi_value done, void*, void* data) {
    napi_value undefined, error;
    if (env == nullptr || napi_get_undefined(env, &undefined) != napi_ok) return;
    if (napi_create_int32(env, static_cast<int32_t>(reinterpret_cast<intptr_t>(data)), &error) != napi_ok) return;
    napi_call_function(env, undefined, done, 1, &error, nullptr);
  }

  void Serve() {
    std::unique_lock lock(mutex_);
    for (;;) {
      changed_.wait(lock, [this] { return is_due_ || is_closing_; });
      if (!std::exchange(is_due_, false)) return;
      lock.unlock();
      const int error = file_ < 0 ? EBADF : WriteAll();
      if (file_ >= 0) close(file_);
      napi_call_threadsafe_function(done_, reinterpret_cast<void*>(static_cast<intptr_t>(error)), napi_tsfn_nonblocking);
      lock.lock();
    }
  }

  // Returns 0 or the system's error number.
  int WriteAll() const {
    for (size_t done = 0; done < bytes_.size();) {
      const ssize_t written = pwrite(file_, bytes_.data() + done, bytes_.size() - done, static_cast<off_t>(at_ + done));
      if (written < 0 && errno != EINTR) return errno;
      done += static_cast<size_t>(std::max<ssize_t>(0, written));
    }
#ifdef __linux__
    return fdatasync(file_) == 0 ? 0 : errno;
#else
#ifdef F_FULLFSYNC
    // On macOS, fsync leaves the bytes in the drive's cache. It is used only on file systems that have nothing better.
    if (fcntl(file_, F_FULLFSYNC) == 0) return 0;
    if (errno != ENOTSUP && errno != ENOTTY && errno != EINVAL) return errno;
#endif
    return fsync(file_) == 0 ? 0 : errno;
#endif
  }

  napi_env env_ = nullptr;
  napi_threadsafe_function done_ = nullptr;
  pthread_t thread_{};
  bool is_running_ = false;

  std::unique_ptr<KernelSync> kernel_;
  LoopReader* reader_ = nullptr;
  napi_ref done_here_ = nullptr;
  Clock::time_point rests_until_;

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_due_ = false;
  bool is_closing_ = false;
  int file_ = -1;
  uint64_t at_ = 0;
  std::vector<uint8_t> bytes_;
};

}  // namespace

void ExportWriter(Exports& exports) {
  exports.Call("writerOpen", [](Napi::Env env, Napi::Value done) {
    auto writer = std::make_unique<Writer>();
    const std::string problem = writer->Start(env, done);
    return problem.empty() ? Hold(env, writer.release()) : Napi::String::New(env, problem);
  });
  exports.Call("writerWrite", [](Writer* writer, int file, Bytes bytes, uint64_t at) { writer->Write(file, bytes, at); });
  exports.Call("writerClose", [](Writer* writer) { writer->Release(); });
}

}  // namespace dwcp
