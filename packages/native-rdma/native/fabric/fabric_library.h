#pragma once

// This defines __GLIBC__.
#include <cstdlib>

// libfabric is called through tables that only its headers describe, and by versions of symbols, which musl cannot look up. Without either,
// everything in this folder compiles to nothing.
#if defined(__GLIBC__) && __has_include(<rdma/fabric.h>)
#define DWCP_HAS_FABRIC 1

#include <rdma/fabric.h>
#include <rdma/fi_cm.h>
#include <rdma/fi_domain.h>
#include <rdma/fi_endpoint.h>
#include <rdma/fi_errno.h>
#include <rdma/fi_rma.h>
#include <signal.h>

#include <array>
#include <memory>
#include <mutex>
#include <string>

namespace dwcp::fabric {

struct FreeInfo {
  void operator()(fi_info* info) const;
};
using Info = std::unique_ptr<fi_info, FreeInfo>;

struct CloseFid {
  template <class Object>
  void operator()(Object* object) const {
    fi_close(&object->fid);
  }
};
template <class Object>
using Owned = std::unique_ptr<Object, CloseFid>;

// Sets the variables by which libfabric is configured, unless the user has. Call it before the library is opened, and not on a thread of
// the pool, because the application may be reading the environment.
void PrepareEnvironment();

// Opens the library at the first call, which takes some 200 ms. Returns why it can't be used, or an empty string. The functions below
// need the library.
const std::string& LibraryProblem();
std::string LibraryVersion();
std::string ErrorText(int error);

// Returns null if the provider has no device with this address. An empty `host` stands for its first device.
Info FindProvider(const std::string& provider, const std::string& host);
int OpenFabric(fi_info& info, fid_fabric** fabric);

uint64_t RandomWord();

// Takes back the signal handlers that libfabric and its dependencies install during its life. They would end the process where Node
// handles the signal, as it does for each trap of WebAssembly.
class SignalGuard {
 public:
  SignalGuard();
  ~SignalGuard();

 private:
  static constexpr std::array kSignals = {SIGSEGV, SIGBUS, SIGILL, SIGABRT, SIGINT, SIGTERM};
  std::unique_lock<std::mutex> lock_;
  std::array<struct sigaction, kSignals.size()> before_;
};

}  // namespace dwcp::fabric

constexpr char kFabricBuildProblem[] = "";
#else
constexpr char kFabricBuildProblem[] = "the addon was built without the headers of libfabric (libfabric-dev, on Linux with glibc)";
#endif
