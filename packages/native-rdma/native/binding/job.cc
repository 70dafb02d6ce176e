#include "job.h"

#include "../system/threads.h"
#include "../system/stop.h"
#include "exports.h"

namespace dwcp {
namespace {

struct Borrowed {
  napi_ref array = nullptr;
  Bytes bytes;
};

// This uses plain Node-API, because every call may fail while the environment is torn down, and node-addon-api would then abort.
struct Job {
  napi_env env = nullptr;
  JobLedger* ledger = nullptr;
  napi_async_work work = nullptr;
  napi_deferred deferred = nullptr;
  std::vector<Borrowed> borrowed;
  napi_ref held_stop_word = nullptr;
  int32_t* stop_word = nullptr;
  std::function<Outcome()> run;
  Outcome outcome;

  ~Job() {
    for (const Borrowed& one : borrowed) napi_delete_reference(env, one.array);
    napi_delete_reference(env, held_stop_word);
    napi_delete_async_work(env, work);
    ledger->End();
  }
};

bool ToError(napi_env env, const Outcome& outcome, napi_value* error) {
  napi_value message = nullptr;
  napi_value fault = nullptr;
  return napi_create_string_utf8(env, outcome.message.data(), outcome.message.size(), &message) == napi_ok &&
         napi_create_error(env, nullptr, message, error) == napi_ok &&
         napi_create_uint32(env, static_cast<uint32_t>(outcome.fault), &fault) == napi_ok &&
         napi_set_named_property(env, *error, "fault", fault) == napi_ok;
}

// Returns whether the array still has the memory that the job borrowed. JavaScript may have transferred it.
bool IsHeld(napi_env env, napi_ref held, Bytes lent) {
  napi_value array = nullptr;
  void* data = nullptr;
  size_t length = 0;
  return napi_get_reference_value(env, held, &array) == napi_ok &&
         napi_get_typedarray_info(env, array, nullptr, &length, &data, nullptr, nullptr) == napi_ok && length == lent.length &&
         (length == 0 || data == lent.data);
}

bool ToTakenAway(napi_env env, napi_value* error) {
  constexpr char kText[] = "bytes that a job had borrowed were transferred before it was done";
  napi_value message = nullptr;
  return napi_create_string_utf8(env, kText, sizeof(kText) - 1, &message) == napi_ok &&
         napi_create_type_error(env, nullptr, message, error) == napi_ok;
}

void SettleJob(napi_env env, Job& job) {
  napi_value error = nullptr;
  const bool is_held = std::ranges::all_of(job.borrowed, [env](const Borrowed& one) { return IsHeld(env, one.array, one.bytes); });
  if (!is_held && ToTakenAway(env, &error)) napi_reject_deferred(env, job.deferred, error);
  else Settle(env, job.deferred, job.outcome);
}

void Execute(napi_env, void* data) {
  auto* job = static_cast<Job*>(data);
  RunInBackground([job] {
    const StopScope scope(job->stop_word);
    job->outcome = IsStopped() ? Stopped() : job->run();
  });
}

void Complete(napi_env env, napi_status status, void* data) {
  const std::unique_ptr<Job> job(static_cast<Job*>(data));
  if (status == napi_ok) SettleJob(env, *job);
}

bool HoldStopWord(napi_env env, const Napi::Value& value, Job& job) {
  if (!value.IsTypedArray() || value.As<Napi::TypedArray>().TypedArrayType() != napi_int32_array) return true;
  job.stop_word = value.As<Napi::Int32Array>().Data();
  return napi_create_reference(env, value, 1, &job.held_stop_word) == napi_ok;
}

}  // namespace

bool ToUint8Array(napi_env env, Buffer& bytes, napi_value* array) {
  const size_t length = bytes.length();
  const napi_value buffer = ToArrayBuffer(env, std::move(bytes));
  return buffer != nullptr && napi_create_typedarray(env, napi_uint8_array, length, buffer, 0, array) == napi_ok;
}

void Settle(napi_env env, napi_deferred deferred, Outcome& outcome) {
  napi_value value = nullptr;
  if (!outcome.failed() && ToUint8Array(env, outcome.bytes, &value)) {
    napi_resolve_deferred(env, deferred, value);
  } else if (outcome.failed() && ToError(env, outcome, &value)) {
    napi_reject_deferred(env, deferred, value);
  } else if (napi_get_and_clear_last_exception(env, &value) == napi_ok) {
    napi_reject_deferred(env, deferred, value);
  }
}

void JobLedger::Open(Napi::Env env) {
  auto* ledger = new JobLedger();
  env.SetInstanceData(ledger);
  napi_add_async_cleanup_hook(env, OnCleanup, ledger, &ledger->hook_);
}

void JobLedger::End() {
  --running_;
  if (is_closing_ && running_ == 0) napi_remove_async_cleanup_hook(hook_);
}

void JobLedger::OnCleanup(napi_async_cleanup_hook_handle hook, void* data) {
  auto* ledger = static_cast<JobLedger*>(data);
  ledger->is_closing_ = true;
  if (ledger->running_ == 0) napi_remove_async_cleanup_hook(hook);
}

Napi::Value RunJob(const Napi::CallbackInfo& info, size_t borrowed, std::function<Outcome()> run) {
  const Napi::Env env = info.Env();
  auto job = std::make_unique<Job>();
  job->env = env;
  job->ledger = env.GetInstanceData<JobLedger>();
  job->ledger->Begin();
  job->borrowed.resize(borrowed);
  for (size_t at = 0; at < borrowed; ++at) {
    job->borrowed[at].bytes = From<Bytes>(info[at]);
    if (napi_create_reference(env, info[at], 1, &job->borrowed[at].array) != napi_ok) return env.Undefined();
  }
  job->run = std::move(run);
  napi_value promise = nullptr;
  const bool is_queued = HoldStopWord(env, info[info.Length() - 1], *job) &&
                         napi_create_promise(env, &job->deferred, &promise) == napi_ok &&
                         napi_create_async_work(env, nullptr, Napi::String::New(env, "dwcp.codec"), Execute, Complete, job.get(),
                                                &job->work) == napi_ok &&
                         napi_queue_async_work(env, job->work) == napi_ok;
  if (!is_queued) return env.Undefined();
  job.release();
  return Napi::Value(env, promise);
}

}  // namespace dwcp
