#include "fabric_port.h"

#ifdef DWCP_HAS_FABRIC

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

namespace dwcp::fabric {
namespace {

// A port of shm is called dwcp-fabric-<process>-<random>, and so are its file and its bell.
constexpr char kPrefix[] = "dwcp-fabric-";
constexpr size_t kNameBytesMax = 100;
constexpr size_t kQueueEntries = 4096;

int ProcessOf(const char* name) {
  int process = 0;
  return std::sscanf(name, "dwcp-fabric-%9d-", &process) == 1 ? process : 0;
}

const char* TextOf(const Name& name) { return reinterpret_cast<const char*>(name.data()); }

sockaddr_un BellOf(const Name& name) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  std::ranges::copy(name, address.sun_path + 1);
  return address;
}

}  // namespace

std::unique_ptr<Port> Port::Open(Domain& domain, std::string& problem) {
  auto port = std::make_unique<Port>();
  const int error = port->Enable(domain);
  if (error == 0) return port;
  problem = domain.provider + " cannot open an endpoint: " + ErrorText(error);
  if (error == -FI_ENOMEM) problem += "; `ulimit -l` may be too low";
  return nullptr;
}

int Port::Enable(Domain& domain) {
  const SignalGuard guard;
  fi_cq_attr queue_options = {};
  queue_options.size = kQueueEntries;
  queue_options.format = FI_CQ_FORMAT_MSG;
  queue_options.wait_obj = domain.is_shm ? FI_WAIT_NONE : FI_WAIT_FD;
  fid_cq* new_queue;
  if (const int error = fi_cq_open(domain.domain.get(), &queue_options, &new_queue, nullptr)) return error;
  queue.reset(new_queue);
  fi_av_attr address_options = {};
  address_options.type = FI_AV_TABLE;
  address_options.count = 256;
  fid_av* new_addresses;
  if (const int error = fi_av_open(domain.domain.get(), &address_options, &new_addresses, nullptr)) return error;
  addresses.reset(new_addresses);
  fid_ep* new_endpoint;
  if (const int error = fi_endpoint(domain.domain.get(), domain.info.get(), &new_endpoint, nullptr)) return error;
  endpoint.reset(new_endpoint);
  std::string own = kPrefix + std::to_string(getpid()) + "-" + std::to_string(RandomWord());
  if (const int error = domain.is_shm ? fi_setname(&endpoint->fid, own.data(), own.size() + 1) : 0) return error;
  if (const int error = fi_ep_bind(new_endpoint, &addresses->fid, 0)) return error;
  if (const int error = fi_ep_bind(new_endpoint, &queue->fid, FI_TRANSMIT | FI_RECV)) return error;
  if (const int error = fi_enable(new_endpoint)) return error;
  size_t length = kNameBytesMax;
  name.resize(length);
  if (const int error = fi_getname(&endpoint->fid, name.data(), &length)) return error;
  name.resize(length);
  if (!domain.is_shm) return fi_control(&queue->fid, FI_GETWAIT, &descriptor);

  // The lock shows that the file is in use even to those who cannot see this process.
  file_ = open(("/dev/shm/" + own).c_str(), O_RDONLY | O_CLOEXEC);
  flock(file_, LOCK_SH | LOCK_NB);
  descriptor = bell_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const sockaddr_un address = BellOf(name);
  return bind(bell_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ? 0 : -errno;
}

Port::~Port() {
  if (bell_ >= 0) close(bell_);
  if (file_ >= 0) close(file_);
}

bool Port::CanReach(const Name& other) const {
  // The first two bytes of a socket's address are its family.
  if (bell_ < 0) return other.size() == name.size() && std::equal(name.begin(), name.begin() + 2, other.begin());
  if (other.empty() || other.size() > kNameBytesMax || other.back() != 0) return false;
  // Within one process, shm uses the other port's mapping, which ends without notice.
  const int process = ProcessOf(TextOf(other));
  return process > 0 && process != getpid();
}

bool Port::Ring(const Name& other) const {
  const sockaddr_un address = BellOf(other);
  return sendto(bell_, "", 1, MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 1 || errno != ECONNREFUSED;
}

bool Port::Silence() const {
  std::array<mmsghdr, 16> rings = {};
  return recvmmsg(bell_, rings.data(), rings.size(), 0, nullptr) > 0;
}

void RemoveOrphanedFiles() {
  DIR* folder = opendir("/dev/shm");
  if (folder == nullptr) return;
  while (const dirent* entry = readdir(folder)) {
    const int process = ProcessOf(entry->d_name);
    if (process <= 0) continue;
    const int file = openat(dirfd(folder), entry->d_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (file < 0) continue;
    if (kill(process, 0) != 0 && errno == ESRCH && flock(file, LOCK_EX | LOCK_NB) == 0) unlinkat(dirfd(folder), entry->d_name, 0);
    close(file);
  }
  closedir(folder);
}

}  // namespace dwcp::fabric

#endif
