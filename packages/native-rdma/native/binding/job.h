#pragma once

#include <napi.h>

#include <functional>

#include "../system/outcome.h"

namespace dwcp {

// Keeps an environment (the main thread's or a worker's) from being freed while its jobs are still on the thread pool. Node-API's own async
// work doesn't do that, and would complete into freed memory when a worker is terminated.
class JobLedger {
 public:
  static void Open(Napi::Env env);

  void Begin() { ++running_; }
  void End();

 private:
  static void OnCleanup(napi_async_cleanup_hook_handle hook, void* ledger);

  napi_async_cleanup_hook_handle hook_ = nullptr;
  size_t running_ = 0;
  bool is_closing_ = false;
};

// Hands the memory of a Buffer or a PooledBody to JavaScript. Returns null if an exception is pending.
template <class Owner>
napi_value ToArrayBuffer(napi_env env, Owner bytes) {
  // Below this a copy is cheaper than the finalizer of an external buffer.
  constexpr size_t kMinExternalBytes = 64 << 10;
  napi_value buffer = nullptr;
  if (bytes.length() >= kMinExternalBytes) {
    auto held = std::make_unique<Owner>(std::move(bytes));
    const auto release = [](napi_env, void*, void* hint) { delete static_cast<Owner*>(hint); };
    if (napi_create_external_arraybuffer(env, held->data(), held->length(), release, held.get(), &buffer) == napi_ok) {
      held.release();
      return buffer;
    }
    // Runtimes with a memory cage allow no external buffers, so the bytes are copied there.
    bytes = std::move(*held);
  }
  void* data = nullptr;
  if (napi_create_arraybuffer(env, bytes.length(), &data, &buffer) != napi_ok) return nullptr;
  std::copy_n(bytes.data(), bytes.length(), static_cast<uint8_t*>(data));
  return buffer;
}

// Does the same for a whole array. Returns false if an exception is pending.
bool ToUint8Array(napi_env env, Buffer& bytes, napi_value* array);

// Resolves a promise to the bytes of an outcome, or rejects it with an error whose `fault` is the Fault's number.
void Settle(napi_env env, napi_deferred deferred, Outcome& outcome);

// Runs `work` on the thread pool. The first `borrowed` arguments are arrays of bytes, which are referenced until it is done. If the last
// argument is an Int32Array, the job stops once its first number is not 0: before it begins, or where its code asks IsStopped(). Settle
// settles the promise.
Napi::Value RunJob(const Napi::CallbackInfo& info, size_t borrowed, std::function<Outcome()> work);

}  // namespace dwcp
