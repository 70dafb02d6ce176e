#pragma once

#include <napi.h>

#include <string>

namespace dwcp {

// Returns why this addon was built without libfabric, or an empty string. It opens nothing.
std::string FabricBuildProblem();

void ExportFabric(Napi::Env env, Napi::Object exports);

}  // namespace dwcp
