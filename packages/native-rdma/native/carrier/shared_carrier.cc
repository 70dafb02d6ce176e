#include "shared_carrier.h"

#ifdef __linux__

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

namespace dwcp {
namespace {

// An invitation is the name of the caller's socket, which every process can see, and a token, which only the invited one knows.
constexpr size_t kNameBytes = 16;
constexpr size_t kTokenBytes = 16;
constexpr size_t kMemoryBytes = 2 * sizeof(Inbox);
// Without this seal the peer could shorten the memory, and the next access would end this process.
constexpr int kSeals = F_SEAL_SHRINK;
constexpr int kBacklog = 8;

using Invited = std::array<uint8_t, kNameBytes + kTokenBytes>;

class Descriptor {
 public:
  explicit Descriptor(int fd = -1) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  ~Descriptor() { Reset(-1); }
  void Reset(int fd) {
    if (fd_ >= 0) close(fd_);
    fd_ = fd;
  }
  operator int() const { return fd_; }

 private:
  int fd_;
};

// The token, with the memory's descriptor attached.
struct Handover {
  std::array<uint8_t, kTokenBytes> token{};
  iovec part = {token.data(), token.size()};
  alignas(cmsghdr) char control[CMSG_LEN(sizeof(int))] = {};
  msghdr message = {};

  Handover() {
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    message.msg_control = control;
    message.msg_controllen = sizeof(control);
  }
};

std::string Failure(const char* what) { return std::string(what) + ": " + std::strerror(errno); }

int NewSocket() { return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); }

// The name is abstract, so it leaves no file behind, and only processes of the same network namespace can reach it.
sockaddr_un AddressOf(const Invited& invited) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  char* at = std::copy_n("dwcp-", 5, address.sun_path + 1);
  for (size_t index = 0; index < kNameBytes; ++index) at += std::snprintf(at, 3, "%02x", invited[index]);
  return address;
}

bool IsSameUser(int fd) {
  ucred peer = {};
  socklen_t length = sizeof(peer);
  return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &length) == 0 && peer.uid == geteuid();
}

// Both rings lie in one anonymous file. A Unix socket hands it over, and then carries the wake-ups and shows the peer's death.
class SharedCarrier final : public RingCarrier {
 public:
  ~SharedCarrier() override {
    if (memory_ != nullptr) munmap(memory_, kMemoryBytes);
  }

  std::string Listen() {
    if (getrandom(invited_.data(), invited_.size(), 0) != static_cast<ssize_t>(invited_.size())) return Failure("no random bytes");
    listener_.Reset(NewSocket());
    const sockaddr_un address = AddressOf(invited_);
    const bool is_bound = bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
    return is_bound && listen(listener_, kBacklog) == 0 ? "" : Failure("no Unix socket");
  }

  std::vector<uint8_t> Invitation() const override { return {invited_.begin(), invited_.end()}; }
  std::string Join(std::span<const uint8_t> invitation) override { return listener_ >= 0 ? Accept() : Connect(invitation); }
  void Shut() override { shutdown(socket_, SHUT_RDWR); }

 private:
  std::string Connect(std::span<const uint8_t> invitation) {
    Invited invited;
    if (invitation.size() != invited.size()) return "the invitation has the wrong length";
    std::ranges::copy(invitation, invited.begin());
    socket_.Reset(NewSocket());
    const sockaddr_un address = AddressOf(invited);
    if (connect(socket_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
      return errno == ECONNREFUSED ? "the peer runs on another host, or in another network namespace" : Failure("no Unix socket");
    }
    if (!IsSameUser(socket_)) return "the peer runs as another user";
    const Descriptor file(memfd_create("dwcp", MFD_CLOEXEC | MFD_ALLOW_SEALING));
    if (ftruncate(file, kMemoryBytes) != 0 || fcntl(file, F_ADD_SEALS, kSeals) != 0) return Failure("no shared memory");
    Handover handover;
    std::copy_n(invited.begin() + kNameBytes, kTokenBytes, handover.token.begin());
    cmsghdr* rights = CMSG_FIRSTHDR(&handover.message);
    rights->cmsg_len = CMSG_LEN(sizeof(int));
    rights->cmsg_level = SOL_SOCKET;
    rights->cmsg_type = SCM_RIGHTS;
    const int fd = file;
    std::memcpy(CMSG_DATA(rights), &fd, sizeof(fd));
    if (sendmsg(socket_, &handover.message, MSG_NOSIGNAL) < 0) return Failure("the memory cannot be handed over");
    return Map(file, 1);
  }

  // The peer has connected before it answered, so nothing is waited for. Strangers may have connected too.
  std::string Accept() {
    for (int tries = 0; tries <= kBacklog; ++tries) {
      socket_.Reset(accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      Handover handover;
      if (!IsSameUser(socket_) || recvmsg(socket_, &handover.message, MSG_CMSG_CLOEXEC) < 0) continue;
      const cmsghdr* rights = CMSG_FIRSTHDR(&handover.message);
      if (rights == nullptr || rights->cmsg_type != SCM_RIGHTS || rights->cmsg_len != CMSG_LEN(sizeof(int))) continue;
      int fd;
      std::memcpy(&fd, CMSG_DATA(rights), sizeof(fd));
      const Descriptor file(fd);
      if (!std::equal(handover.token.begin(), handover.token.end(), invited_.begin() + kNameBytes)) continue;
      listener_.Reset(-1);
      struct stat status;
      const int seals = fcntl(file, F_GET_SEALS);
      if (seals < 0 || (seals & kSeals) == 0 || fstat(file, &status) != 0 || status.st_size != kMemoryBytes) {
        return "the peer's memory is not sealed, or has another size";
      }
      return Map(file, 0);
    }
    return "the peer has handed no memory over";
  }

  std::string Map(int file, size_t own) {
    void* memory = mmap(nullptr, kMemoryBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) return Failure("the shared memory cannot be mapped");
    memory_ = static_cast<Inbox*>(memory);
    inbox_ = memory_ + own;
    peer_ = memory_ + (1 - own);
    outgoing_ = peer_->ring;
    bell_ = socket_;
    return "";
  }

  void Deliver(size_t, size_t, uint64_t delivered) override {
    peer_->delivered = delivered;
    WakePeer(Inbox::kData);
  }

  void Acknowledge(uint64_t consumed) override {
    peer_->consumed = consumed;
    WakePeer(Inbox::kRoom);
  }

  void WakePeer(uint32_t reason) {
    // A failure means that the peer has wake-ups waiting, or is gone.
    if ((peer_->awaited.load() & reason) != 0 && peer_->awaited.exchange(0) != 0) send(socket_, "", 1, MSG_NOSIGNAL);
  }

  bool Silence() override {
    char wakeups[256];
    const ssize_t got = recv(socket_, wakeups, sizeof(wakeups), 0);
    return got > 0 || (got < 0 && (errno == EAGAIN || errno == EINTR));
  }

  Invited invited_{};
  Descriptor listener_;
  Descriptor socket_;
  Inbox* memory_ = nullptr;
  Inbox* peer_ = nullptr;
};

}  // namespace

std::string SharedCarrierProblem() { return ""; }

std::unique_ptr<RingCarrier> PrepareSharedCarrier(bool is_caller, std::string& problem) {
  auto carrier = std::make_unique<SharedCarrier>();
  problem = is_caller ? carrier->Listen() : "";
  return problem.empty() ? std::move(carrier) : nullptr;
}

}  // namespace dwcp

#else

namespace dwcp {

std::string SharedCarrierProblem() { return "shared memory is implemented for Linux only"; }

std::unique_ptr<RingCarrier> PrepareSharedCarrier(bool, std::string& problem) {
  problem = SharedCarrierProblem();
  return nullptr;
}

}  // namespace dwcp

#endif
