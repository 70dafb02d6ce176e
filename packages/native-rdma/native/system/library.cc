#include "library.h"

#ifdef _WIN32

namespace dwcp {

// Windows has none of these libraries, and would look for one in the current directory too.
Library::Library(const char* name, const char*) { problem_ = std::string(name) + " is not opened on Windows"; }
Library::Symbol Library::Find(const char*) { return {nullptr}; }
Library::Symbol Library::Find(const char*, const char*) { return {nullptr}; }

}  // namespace dwcp

#else

#include <dlfcn.h>

// Node 24 exports its own ZSTD_* functions. Without DEEPBIND the library's inner calls would bind to those. The sanitizers refuse the
// flag.
#if !defined(RTLD_DEEPBIND) || defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#undef RTLD_DEEPBIND
#define RTLD_DEEPBIND 0
#endif

namespace dwcp {

Library::Library(const char* name, const char* rival) {
  if (RTLD_DEEPBIND == 0 && rival != nullptr && dlsym(RTLD_DEFAULT, rival) != nullptr) name = nullptr;
  name_ = name != nullptr ? name : "the process";
  handle_ = dlopen(name, RTLD_NOW | RTLD_LOCAL | RTLD_DEEPBIND);
  if (handle_ == nullptr) {
    const char* error = dlerror();
    problem_ = error != nullptr ? error : name_ + " cannot be opened";
  }
}

Library::Symbol Library::Find(const char* symbol) {
  void* found = handle_ != nullptr ? dlsym(handle_, symbol) : nullptr;
  if (found == nullptr && problem_.empty()) problem_ = name_ + " has no " + symbol;
  return {found};
}

Library::Symbol Library::Find(const char* preferred, const char* symbol) {
  return Find(handle_ != nullptr && dlsym(handle_, preferred) != nullptr ? preferred : symbol);
}

}  // namespace dwcp

#endif
