#include "connection.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>

#include <cerrno>
#include <cstring>

#include "../carrier/socket_carrier.h"
#include "../system/stop.h"

namespace dwcp {
namespace {

// Linux doubles this, which gives the most that a send buffer would grow to by itself.
[[maybe_unused]] constexpr int kSendBufferBytes = 2 << 20;
// While less than its low-water mark is unread, Linux acknowledges packets at once and makes room for them. Otherwise it waits for a read.
constexpr int kUnreadBytes = 4 << 20;

}  // namespace

Bell::Bell() {
#ifdef __linux__
  if (pipe2(fds_, O_CLOEXEC) != 0) fds_[0] = fds_[1] = -1;
#else
  if (pipe(fds_) != 0) fds_[0] = fds_[1] = -1;
  for (const int fd : fds_) fcntl(fd, F_SETFD, FD_CLOEXEC);
#endif
}

Bell::~Bell() {
  for (const int fd : fds_) close(fd);
}

// The pipe never holds more than this one byte, so neither call waits.
void Bell::Ring() {
  if (!is_rung_.exchange(true)) [[maybe_unused]] const ssize_t written = write(fds_[1], "", 1);
}

void Bell::Clear() {
  char byte;
  if (is_rung_.exchange(false)) [[maybe_unused]] const ssize_t count = read(fds_[0], &byte, 1);
}

Descriptor::Descriptor(int original) : fd_(fcntl(original, F_DUPFD_CLOEXEC, 0)) {}
Descriptor::~Descriptor() { close(fd_); }

std::span<iovec> Advance(std::span<iovec> parts, size_t bytes) {
  for (; !parts.empty() && bytes >= parts[0].iov_len; parts = parts.subspan(1)) bytes -= parts[0].iov_len;
  if (!parts.empty()) parts[0] = PartOf(static_cast<uint8_t*>(parts[0].iov_base) + bytes, parts[0].iov_len - bytes);
  return parts;
}

void Connection::Deepen() {
#ifdef __linux__
  is_deep_ = true;
  SetLowWater(kUnreadBytes);
  if (setsockopt(fd(), SOL_SOCKET, SO_SNDBUFFORCE, &kSendBufferBytes, sizeof(int)) == 0) return;
  // A size that the system has cut to its limit could no longer grow, so another socket tries it first.
  const int other = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  int granted = 0;
  socklen_t length = sizeof(granted);
  if (setsockopt(other, SOL_SOCKET, SO_SNDBUF, &kSendBufferBytes, length) == 0) getsockopt(other, SOL_SOCKET, SO_SNDBUF, &granted, &length);
  close(other);
  if (granted >= 2 * kSendBufferBytes) setsockopt(fd(), SOL_SOCKET, SO_SNDBUF, &kSendBufferBytes, sizeof(int));
#endif
}

void Connection::SetLowWater(int bytes) {
  if (is_deep_) setsockopt(fd(), SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof(bytes));
}

Outcome Connection::ReadSome(uint8_t* to, size_t length, size_t& count) {
  const ssize_t result = recv(fd(), to, length, MSG_DONTWAIT);
  count = result > 0 ? result : 0;
  if (result > 0 || (result < 0 && (errno == EAGAIN || errno == EINTR))) return {};
  return Broken(result == 0 ? 0 : errno);
}

Outcome Connection::Read(uint8_t* to, size_t length, const Bell& stop) {
  for (size_t count = 0; length > 0; to += count, length -= count) {
    if (stop.is_rung()) return Stopped();
    if (Outcome read = ReadSome(to, length, count); read.failed()) return read;
    if (count > 0) continue;
    SetLowWater(1);
    Await(POLLIN, -1, stop);
    SetLowWater(kUnreadBytes);
  }
  return {};
}

Outcome Connection::Write(std::span<iovec> parts, const Bell& stop) {
  while (!parts.empty()) {
    if (stop.is_rung()) return Stopped();
    msghdr message = {};
    message.msg_iov = parts.data();
    message.msg_iovlen = std::min<size_t>(parts.size(), IOV_MAX);
    const ssize_t result = sendmsg(fd(), &message, kSendFlags | MSG_DONTWAIT);
    if (result >= 0) parts = Advance(parts, result);
    else if (errno == EAGAIN) Await(POLLOUT, -1, stop);
    else if (errno != EINTR) return Broken(errno);
  }
  return {};
}

bool Connection::Await(short events, int timeout_ms, const Bell& stop, const Bell* other) {
  pollfd polled[] = {{fd(), events, 0}, {stop.fd(), POLLIN, 0}, {other != nullptr ? other->fd() : -1, POLLIN, 0}};
  return poll(polled, std::size(polled), timeout_ms) > 0 && polled[0].revents != 0;
}

Outcome Connection::Broken(int error) const {
  const bool has_ended = error == 0 || had_ended_;
  return Outcome::Failed(fault_, std::string(name_) + (has_ended ? " ended early" : std::string(" failed: ") + std::strerror(error)));
}

}  // namespace dwcp
