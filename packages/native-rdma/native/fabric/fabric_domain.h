#pragma once

#include "fabric_library.h"

#ifdef DWCP_HAS_FABRIC

#include <atomic>
#include <span>
#include <vector>

namespace dwcp::fabric {

// Pages of our own, which start as zeros and never move.
class Memory {
 public:
  // Providers in software look at a key only when a write begins, and may go on with it after the region has ended. So the addresses of
  // such a region stay reserved, without pages, until its endpoint is closed.
  struct Reserved {
    ~Reserved();
    std::mutex mutex;
    std::vector<std::span<uint8_t>> ranges;
  };

  Memory(std::span<uint8_t> range, std::weak_ptr<Reserved> reserved) : bytes(range), reserved_(std::move(reserved)) {}
  Memory(const Memory&) = delete;
  ~Memory();

  const std::span<uint8_t> bytes;
  // Another process may still carry out an operation on these addresses, at any time. They are never used again.
  std::atomic<bool> is_abandoned = false;

 private:
  const std::weak_ptr<Reserved> reserved_;
};

// What a peer must know of a region.
struct Remote {
  uint64_t key = 0;
  uint64_t base = 0;
  uint64_t length = 0;
};

class Domain;

// Registered memory. Each operation holds its region until the provider is done with it.
struct Region {
  ~Region();
  // Ends the key at once, unless operations need the registration. Then it ends with the last of them.
  void Revoke();

  std::shared_ptr<Domain> domain;
  std::shared_ptr<Memory> memory;
  Owned<fid_mr> registration;
  void* descriptor = nullptr;
  Remote remote;
  bool is_locked = false;
};

// One device of one provider. Any thread may use it.
class Domain : public std::enable_shared_from_this<Domain> {
 public:
  // Returns null and sets `problem` if it can't.
  static std::shared_ptr<Domain> Open(const std::string& provider, const std::string& host, std::string& problem);

  // `access` is FI_REMOTE_READ, FI_REMOTE_WRITE, both or 0. Returns null and sets `problem` if it can't.
  std::shared_ptr<Region> Allocate(size_t length, uint64_t access, bool pins, std::string& problem);

  bool Needs(int mode) const { return (info->domain_attr->mr_mode & mode) != 0; }

  std::string provider;
  bool is_shm = false;
  bool is_iwarp = false;
  Info info;
  Owned<fid_fabric> fabric;
  Owned<fid_domain> domain;
  std::weak_ptr<Memory::Reserved> reserved;
};

// The most bytes that this process may pin, or infinity.
double MemlockBytes();

}  // namespace dwcp::fabric

#endif
