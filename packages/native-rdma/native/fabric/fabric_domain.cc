#include "fabric_domain.h"

#ifdef DWCP_HAS_FABRIC

#include <sys/mman.h>
#include <sys/resource.h>

#include <cerrno>
#include <cmath>
#include <cstring>

namespace dwcp::fabric {
namespace {

std::string PinProblem(int error) {
  if (error != ENOMEM && error != EPERM && error != EAGAIN) return ErrorText(error);
  const double limit = MemlockBytes();
  if (std::isinf(limit)) return "the system has no memory left to pin";
  return "this process may pin " + std::to_string(static_cast<uint64_t>(limit)) +
         " bytes in all (RLIMIT_MEMLOCK); raise that with `ulimit -l`, or LimitMEMLOCK of systemd";
}

}  // namespace

Memory::Reserved::~Reserved() {
  for (const auto range : ranges) munmap(range.data(), range.size());
}

Memory::~Memory() {
  const auto reserved = reserved_.lock();
  if (reserved == nullptr && !is_abandoned) {
    munmap(bytes.data(), bytes.size());
    return;
  }
  madvise(bytes.data(), bytes.size(), MADV_DONTNEED);
  if (is_abandoned) return;
  const std::lock_guard lock(reserved->mutex);
  reserved->ranges.push_back(bytes);
}

Region::~Region() {
  if (is_locked) munlock(memory->bytes.data(), memory->bytes.size());
}

void Region::Revoke() {
  if (!domain->Needs(FI_MR_LOCAL)) registration.reset();
}

std::shared_ptr<Domain> Domain::Open(const std::string& provider, const std::string& host, std::string& problem) {
  problem = LibraryProblem();
  if (!problem.empty()) return nullptr;
  auto opened = std::make_shared<Domain>();
  opened->provider = provider;
  opened->is_shm = provider == "shm";
  opened->info = FindProvider(provider, opened->is_shm ? "" : host);
  if (opened->info == nullptr) {
    problem = provider + " has no device" + (host.empty() ? "" : " with the address " + host);
    return nullptr;
  }
  opened->is_iwarp = std::strstr(opened->info->fabric_attr->name, "iWARP") != nullptr;
  fid_fabric* fabric = nullptr;
  fid_domain* domain = nullptr;
  int error = OpenFabric(*opened->info, &fabric);
  if (error == 0) opened->fabric.reset(fabric), error = fi_domain(fabric, opened->info.get(), &domain, nullptr);
  if (error != 0) {
    problem = provider + " cannot open its device: " + ErrorText(error);
    return nullptr;
  }
  opened->domain.reset(domain);
  return opened;
}

std::shared_ptr<Region> Domain::Allocate(size_t length, uint64_t access, bool pins, std::string& problem) {
  void* pages = mmap(nullptr, length, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (pages == MAP_FAILED) {
    problem = std::strerror(errno);
    return nullptr;
  }
  // After a fork, a write of this process would move it to a copy of the page, which the device does not know.
  madvise(pages, length, MADV_DONTFORK);
  madvise(pages, length, MADV_HUGEPAGE);
  const bool is_device = Needs(FI_MR_ALLOCATED);
  auto region = std::make_shared<Region>();
  region->domain = shared_from_this();
  region->memory = std::make_shared<Memory>(std::span(static_cast<uint8_t*>(pages), length),
                                            access != 0 && !is_device ? reserved : std::weak_ptr<Memory::Reserved>());
  region->is_locked = pins && !is_device;
  int error = region->is_locked && mlock(pages, length) != 0 ? errno : 0;
  const size_t key_bytes = info->domain_attr->mr_key_size;
  const uint64_t key = key_bytes > 0 && key_bytes < 8 ? RandomWord() >> (64 - 8 * key_bytes) : RandomWord();
  fid_mr* registration = nullptr;
  access |= FI_SEND | FI_RECV | FI_READ | FI_WRITE;
  if (error == 0) error = -fi_mr_reg(domain.get(), pages, length, access, 0, key, 0, &registration, nullptr);
  if (error != 0) {
    problem = PinProblem(error);
    return nullptr;
  }
  region->registration.reset(registration);
  if (Needs(FI_MR_LOCAL)) region->descriptor = fi_mr_desc(registration);
  region->remote = {fi_mr_key(registration), Needs(FI_MR_VIRT_ADDR) ? reinterpret_cast<uintptr_t>(pages) : 0, length};
  return region;
}

double MemlockBytes() {
  rlimit limit = {};
  getrlimit(RLIMIT_MEMLOCK, &limit);
  return limit.rlim_cur == RLIM_INFINITY ? INFINITY : static_cast<double>(limit.rlim_cur);
}

}  // namespace dwcp::fabric

#endif
