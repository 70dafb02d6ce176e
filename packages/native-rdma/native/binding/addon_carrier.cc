#include "addon_carrier.h"

#include <utility>

#include "../carrier/shared_carrier.h"
#include "arguments.h"

namespace dwcp {
namespace {

Napi::Value PrepareShared(const Napi::CallbackInfo& info) {
  std::string problem;
  HeldCarrier carrier = PrepareSharedCarrier(info[0].As<Napi::Boolean>().Value(), problem);
  if (carrier == nullptr) return Napi::String::New(info.Env(), problem);
  return Hold(info.Env(), new HeldCarrier(std::move(carrier)));
}

Napi::Value Invitation(const Napi::CallbackInfo& info) {
  return ArrayOf<Napi::Uint8Array>(info.Env(), (*HeldBy<HeldCarrier>(info[0]))->Invitation());
}

Napi::Value Join(const Napi::CallbackInfo& info) {
  const HeldCarrier& carrier = *HeldBy<HeldCarrier>(info[0]);
  const auto invitation = info[1].As<Napi::Uint8Array>();
  return Napi::String::New(info.Env(), carrier ? carrier->Join({invitation.Data(), invitation.ByteLength()}) : "it is closed or in use");
}

void Close(const Napi::CallbackInfo& info) { HeldBy<HeldCarrier>(info[0])->reset(); }

}  // namespace

void ExportCarriers(Napi::Env env, Napi::Object exports) {
  exports.Set("carrierPrepareShared", Napi::Function::New(env, PrepareShared, "carrierPrepareShared"));
  exports.Set("carrierInvitation", Napi::Function::New(env, Invitation, "carrierInvitation"));
  exports.Set("carrierJoin", Napi::Function::New(env, Join, "carrierJoin"));
  exports.Set("carrierClose", Napi::Function::New(env, Close, "carrierClose"));
}

}  // namespace dwcp
