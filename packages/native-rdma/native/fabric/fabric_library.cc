#include "fabric_library.h"

#ifdef DWCP_HAS_FABRIC

#include <dlfcn.h>
#include <sys/random.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

namespace dwcp::fabric {
namespace {

constexpr uint32_t kApiVersion = FI_VERSION(1, 9);

struct Api {
  decltype(&fi_getinfo) getinfo;
  decltype(&fi_freeinfo) freeinfo;
  decltype(&fi_dupinfo) dupinfo;
  decltype(&fi_fabric) fabric;
  decltype(&fi_version) version;
  decltype(&fi_strerror) strerror;
  std::string problem;

  Api() {
    const SignalGuard guard;
    void* library = dlopen("libfabric.so.1", RTLD_NOW | RTLD_LOCAL);
    if (library == nullptr) {
      problem = dlerror();
      return;
    }
    // The structures behind the newest version of a symbol grow from release to release. These versions have all fields that are used.
    const auto bind = [&]<class Function>(Function*& function, const char* name, const char* symbol_version) {
      function = reinterpret_cast<Function*>(dlvsym(library, name, symbol_version));
      if (function == nullptr) problem = std::string("libfabric.so.1 has no ") + name + " of " + symbol_version;
    };
    bind(getinfo, "fi_getinfo", "FABRIC_1.3");
    bind(freeinfo, "fi_freeinfo", "FABRIC_1.3");
    bind(dupinfo, "fi_dupinfo", "FABRIC_1.3");
    bind(fabric, "fi_fabric", "FABRIC_1.1");
    bind(version, "fi_version", "FABRIC_1.0");
    bind(strerror, "fi_strerror", "FABRIC_1.0");
  }
};

// It is never destroyed, because progress threads may use it while the process exits.
const Api& Library() {
  static const Api* const api = new Api();
  return *api;
}

bool IsOfLibrary(const struct sigaction& action) {
  Dl_info found;
  if (dladdr(reinterpret_cast<void*>(action.sa_sigaction), &found) == 0) return false;
  for (const char* name : {"/libfabric.so", "/libinfinipath.so", "/libpsm"}) {
    if (std::strstr(found.dli_fname, name) != nullptr) return true;
  }
  return false;
}

std::mutex signals_mutex;

}  // namespace

void FreeInfo::operator()(fi_info* info) const { Library().freeinfo(info); }

void PrepareEnvironment() {
  static std::once_flag once;
  std::call_once(once, [] {
    // Otherwise a dependency of libfabric handles signals for the 200 ms that it takes to load.
    setenv("IPATH_NO_BACKTRACE", "1", 0);
    // A cached registration would keep a key valid after its region has ended, and the cache hooks the allocator.
    setenv("FI_MR_CACHE_MAX_COUNT", "0", 0);
    setenv("FI_MR_CACHE_MONITOR", "disabled", 0);
    // The default asks for a longer completion queue than SoftRoCE has.
    setenv("FI_UNIVERSE_SIZE", "16", 0);
    // Removing an address then closes its connection, which is the only way to replace one that a device has given up.
    setenv("FI_AV_REMOVE_CLEANUP", "1", 0);
    // Node forks for each child process.
    setenv("RDMAV_FORK_SAFE", "1", 0);
  });
}

const std::string& LibraryProblem() { return Library().problem; }

std::string LibraryVersion() {
  const uint32_t version = Library().version();
  return std::to_string(FI_MAJOR(version)) + "." + std::to_string(FI_MINOR(version));
}

std::string ErrorText(int error) { return Library().strerror(std::abs(error)); }

Info FindProvider(const std::string& provider, const std::string& host) {
  const SignalGuard guard;
  const Info hints(Library().dupinfo(nullptr));
  if (hints == nullptr) return nullptr;
  hints->caps = FI_MSG | FI_RMA;
  hints->mode = FI_CONTEXT | FI_CONTEXT2;
  hints->ep_attr->type = FI_EP_RDM;
  hints->tx_attr->msg_order = hints->rx_attr->msg_order = FI_ORDER_SAS;
  hints->domain_attr->threading = FI_THREAD_SAFE;
  // With virtual addresses, shm writes into the other process without looking at the key.
  if (provider != "shm") hints->domain_attr->mr_mode = FI_MR_LOCAL | FI_MR_ALLOCATED | FI_MR_PROV_KEY | FI_MR_VIRT_ADDR;
  hints->fabric_attr->prov_name = strdup(provider.c_str());
  fi_info* found = nullptr;
  Library().getinfo(kApiVersion, host.empty() ? nullptr : host.c_str(), nullptr, host.empty() ? 0 : FI_SOURCE, hints.get(), &found);
  return Info(found);
}

int OpenFabric(fi_info& info, fid_fabric** fabric) { return Library().fabric(info.fabric_attr, fabric, nullptr); }

uint64_t RandomWord() {
  uint64_t word;
  while (getrandom(&word, sizeof(word), 0) != sizeof(word)) {
    if (errno != EINTR) std::abort();
  }
  return word;
}

SignalGuard::SignalGuard() : lock_(signals_mutex) {
  for (size_t index = 0; index < kSignals.size(); ++index) sigaction(kSignals[index], nullptr, &before_[index]);
}

SignalGuard::~SignalGuard() {
  for (size_t index = 0; index < kSignals.size(); ++index) {
    struct sigaction now;
    if (sigaction(kSignals[index], nullptr, &now) == 0 && IsOfLibrary(now)) sigaction(kSignals[index], &before_[index], nullptr);
  }
}

}  // namespace dwcp::fabric

#endif
