#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include "carrier.h"

namespace dwcp {

#ifdef MSG_NOSIGNAL
inline constexpr int kSendFlags = MSG_NOSIGNAL;
#else
inline constexpr int kSendFlags = 0;  // Node ignores SIGPIPE.
#endif

// Owns a connected socket, which must be non-blocking.
class SocketCarrier final : public Carrier {
 public:
  explicit SocketCarrier(int fd) : fd_(fd) {}
  ~SocketCarrier() override { close(fd_); }

  ssize_t Send(const iovec* parts, size_t count) override {
    msghdr message = {};
    message.msg_iov = const_cast<iovec*>(parts);
    message.msg_iovlen = count;
    return sendmsg(fd_, &message, kSendFlags);
  }
  ssize_t Receive(const iovec* parts, size_t count) override { return readv(fd_, parts, static_cast<int>(count)); }
  void EndSending() override { shutdown(fd_, SHUT_WR); }
  void Shut() override { shutdown(fd_, SHUT_RDWR); }
  Interest Await(bool reads, bool writes) override { return {fd_, reads, writes}; }
  Interest OnPolled(Interest reported) override { return reported; }
  int socket() const override { return fd_; }

 private:
  const int fd_;
};

}  // namespace dwcp
