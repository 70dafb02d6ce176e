#pragma once

#include "fabric_domain.h"

#ifdef DWCP_HAS_FABRIC

#include <map>

namespace dwcp::fabric {

using Name = std::vector<uint8_t>;

// An endpoint of libfabric with its completion queue and its table of addresses. One thread at a time may use it.
class Port {
 public:
  // Returns null and sets `problem` if it can't.
  static std::unique_ptr<Port> Open(Domain& domain, std::string& problem);
  ~Port();

  // Whether this is the name of a port that this one could reach. The provider reads names without checking them.
  bool CanReach(const Name& other) const;
  // Wakes the owner of a port of shm, which has no way of its own to do so. Returns false if that port is gone.
  bool Ring(const Name& other) const;
  // Returns whether anybody has rung.
  bool Silence() const;

  Name name;
  // Becomes readable when there may be something to do.
  int descriptor = -1;
  // With iWARP: how many reads are under way to each address.
  std::map<fi_addr_t, size_t> reads;
  Owned<fid_cq> queue;
  Owned<fid_av> addresses;
  Owned<fid_ep> endpoint;

 private:
  int Enable(Domain& domain);

  int bell_ = -1;
  int file_ = -1;
};

// Removes the files that killed processes have left in /dev/shm. A living port needs its file, because peers open it by name.
void RemoveOrphanedFiles();

}  // namespace dwcp::fabric

#endif
