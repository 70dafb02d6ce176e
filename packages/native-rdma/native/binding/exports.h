#pragma once

#include <napi.h>

#include <limits>
#include <span>
#include <tuple>
#include <vector>

#include "job.h"

namespace dwcp {

// Memory of JavaScript that a job writes to. The caller must not touch it until the job is done.
using Target = std::span<uint8_t>;

// Wraps `held` for JavaScript, which owns it from now on. The finalizer also runs when the environment ends, in worker threads too.
template <class Held>
Napi::Value Hold(Napi::Env env, Held* held) {
  return Napi::External<Held>::New(env, held, [](Napi::BasicEnv, Held* data) { delete data; });
}

// Copies the numbers into a new typed array. Returns undefined if the environment is being terminated, because it creates no arrays then.
template <class Array, class Numbers>
Napi::Value ArrayOf(Napi::Env env, const Numbers& numbers) {
  auto array = Array::New(env, numbers.size());
  if (array.IsEmpty()) return env.Undefined();
  std::copy(numbers.begin(), numbers.end(), array.Data());
  return array;
}

// Converts an argument of JavaScript to the type of a parameter. Nothing is checked here: src/addon declares the functions, and their
// callers check.
template <class Type>
Type From(const Napi::Value& value) {
  if constexpr (std::is_base_of_v<Napi::Value, Type>) {
    return Type(value.Env(), value);
  } else if constexpr (std::is_same_v<Type, bool>) {
    return value.As<Napi::Boolean>().Value();
  } else if constexpr (std::is_same_v<Type, std::string>) {
    return value.As<Napi::String>().Utf8Value();
  } else if constexpr (std::is_unsigned_v<Type> && sizeof(Type) == 8) {
    // NaN and negative numbers become 0, and too large ones become the largest 64-bit number.
    const double number = value.As<Napi::Number>();
    return number >= 0x1p64 ? std::numeric_limits<Type>::max() : number > 0 ? static_cast<Type>(number) : 0;
  } else if constexpr (std::is_arithmetic_v<Type>) {
    return value.As<Napi::Number>();
  } else if constexpr (std::is_enum_v<Type>) {
    return static_cast<Type>(From<uint32_t>(value));
  } else if constexpr (std::is_same_v<Type, Bytes>) {
    return BytesOf(From<Target>(value));
  } else if constexpr (std::is_arithmetic_v<std::remove_pointer_t<Type>>) {
    return From<std::span<std::remove_pointer_t<Type>>>(value).data();
  } else if constexpr (std::is_pointer_v<Type>) {
    // The object of a handle that Hold has made.
    return value.As<Napi::External<std::remove_pointer_t<Type>>>().Data();
  } else if constexpr (requires { typename Type::weak_type; }) {
    // A share in what a handle holds, or null for undefined.
    return value.IsExternal() ? *From<Type*>(value) : nullptr;
  } else {
    // A span of a typed array, or a vector with a copy of it.
    auto array = value.As<Napi::TypedArrayOf<typename Type::value_type>>();
    return Type(array.Data(), array.Data() + array.ElementLength());
  }
}

// Gives functions to JavaScript, which may be lambdas without captures. Their arguments are converted by From.
class Exports {
 public:
  explicit Exports(Napi::Object object) : object_(object) {}

  // The function runs on the calling thread. If it needs the environment, that is its first parameter.
  void Call(const char* name, auto function) {
    Set(name, [function = +function](const Napi::CallbackInfo& info) {
      const auto call = [&] { return std::apply(function, ArgumentsOf(info, function)); };
      if constexpr (std::is_void_v<decltype(call())>) call();
      else return Napi::Value::From(info.Env(), call());
    });
  }

  // The function runs by RunJob. Its parameters of the types Bytes and Target must come first.
  void Job(const char* name, auto work) {
    Set(name, [work = +work](const Napi::CallbackInfo& info) {
      return RunJob(info, CountBorrowed(work), [work, arguments = ArgumentsOf(info, work)] { return std::apply(work, arguments); });
    });
  }

 private:
  void Set(const char* name, auto function) { object_.Set(name, Napi::Function::New(object_.Env(), function, name)); }

  template <class Result, class... Parameters>
  static auto ArgumentsOf(const Napi::CallbackInfo& info, Result (*)(Parameters...)) {
    [[maybe_unused]] size_t at = 0;
    // Braces make the conversions run in order.
    return std::tuple<std::decay_t<Parameters>...>{Next<std::decay_t<Parameters>>(info, at)...};
  }

  template <class Type>
  static Type Next(const Napi::CallbackInfo& info, size_t& at) {
    if constexpr (std::is_same_v<Type, Napi::Env>) return info.Env();
    else return From<Type>(info[at++]);
  }

  template <class... Parameters>
  static constexpr size_t CountBorrowed(Outcome (*)(Parameters...)) {
    return (0 + ... + (std::is_same_v<Parameters, Bytes> || std::is_same_v<Parameters, Target>));
  }

  Napi::Object object_;
};

class RingCarrier;
// What the handle of a carrier holds. It is empty once the carrier is closed, or a stream has taken it.
using HeldCarrier = std::unique_ptr<RingCarrier>;

void ExportFabric(Exports& exports);
void ExportPages(Exports& exports);
void ExportPipe(Exports& exports);
void ExportStreams(Exports& exports);
void ExportWriter(Exports& exports);

}  // namespace dwcp
