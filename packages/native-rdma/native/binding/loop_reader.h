#pragma once

#include <node_api.h>
#include <uv.h>

namespace dwcp {

// Tells its owner on the event loop of an environment when a descriptor is readable. It deletes itself some time after Close, because
// libuv must close the handle first.
class LoopReader {
 public:
  class Owner {
   public:
    virtual void OnReadable() = 0;
    // The environment ends. The owner must close the reader. Cleanup hooks that were added before the reader was opened run later.
    virtual void OnCleanup() = 0;

   protected:
    ~Owner() = default;
  };

  // Returns null if the loop does not take the descriptor.
  static LoopReader* Open(napi_env env, int fd, Owner* owner);

  void Read(bool wants);
  // Call this before the descriptor is closed.
  void Close();

 private:
  LoopReader() = default;

  uv_poll_t poll_;
  napi_async_cleanup_hook_handle hook_ = nullptr;
  Owner* owner_ = nullptr;
  bool is_reading_ = false;
};

// Calls a function of JavaScript from the event loop, with a number. The caller must do this last, because the function may close it.
void CallFromLoop(napi_env env, napi_ref function, int number);

}  // namespace dwcp
