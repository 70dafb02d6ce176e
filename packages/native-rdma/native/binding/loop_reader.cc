#include "loop_reader.h"

#include <memory>

namespace dwcp {

LoopReader* LoopReader::Open(napi_env env, int fd, Owner* owner) {
  uv_loop_t* loop = nullptr;
  std::unique_ptr<LoopReader> reader(new LoopReader);
  if (napi_get_uv_event_loop(env, &loop) != napi_ok || uv_poll_init(loop, &reader->poll_, fd) != 0) return nullptr;
  reader->poll_.data = reader.get();
  reader->owner_ = owner;
  const auto on_cleanup = [](napi_async_cleanup_hook_handle, void* data) {
    if (Owner* owner = static_cast<LoopReader*>(data)->owner_) owner->OnCleanup();
  };
  napi_add_async_cleanup_hook(env, on_cleanup, reader.get(), &reader->hook_);
  return reader.release();
}

void LoopReader::Read(bool wants) {
  if (wants == is_reading_) return;
  is_reading_ = wants;
  if (!wants) return void(uv_poll_stop(&poll_));
  uv_poll_start(&poll_, UV_READABLE, [](uv_poll_t* poll, int status, int) {
    auto* reader = static_cast<LoopReader*>(poll->data);
    // libuv stops polling by itself after an error. Reading then returns the cause.
    if (status < 0) reader->is_reading_ = false;
    if (reader->owner_ != nullptr) reader->owner_->OnReadable();
  });
}

void LoopReader::Close() {
  owner_ = nullptr;
  uv_close(reinterpret_cast<uv_handle_t*>(&poll_), [](uv_handle_t* handle) {
    auto* reader = static_cast<LoopReader*>(handle->data);
    // The hook has kept the environment alive until the handle was closed.
    napi_remove_async_cleanup_hook(reader->hook_);
    delete reader;
  });
}

// This uses plain Node-API, because node-addon-api would abort if a call fails while the environment is torn down.
void CallFromLoop(napi_env env, napi_ref function, int number) {
  napi_handle_scope scope;
  if (napi_open_handle_scope(env, &scope) != napi_ok) return;
  napi_value global, callee, argument, error;
  if (napi_get_global(env, &global) == napi_ok && napi_get_reference_value(env, function, &callee) == napi_ok &&
      napi_create_int32(env, number, &argument) == napi_ok &&
      napi_make_callback(env, nullptr, global, callee, 1, &argument, nullptr) == napi_pending_exception &&
      napi_get_and_clear_last_exception(env, &error) == napi_ok) {
    napi_fatal_exception(env, error);
  }
  napi_close_handle_scope(env, scope);
}

}  // namespace dwcp
