#pragma once

#include <sys/types.h>
#include <sys/uio.h>

#include <cstddef>

namespace dwcp {

// Moves the bytes of one stream in both directions, in order and without blocking. One thread at a time may use it.
class Carrier {
 public:
  struct Interest {
    int fd = -1;
    bool reads = false;
    bool writes = false;
  };

  virtual ~Carrier() = default;

  // These two return what writev and readv return on a socket, and set errno in the same way.
  virtual ssize_t Send(const iovec* parts, size_t count) = 0;
  virtual ssize_t Receive(const iovec* parts, size_t count) = 0;
  // The peer reads the end behind what was sent.
  virtual void EndSending() = 0;
  // Ends both directions.
  virtual void Shut() = 0;

  // Returns what to poll for, in order to learn when receiving or sending can go on. The descriptor is always the same.
  virtual Interest Await(bool reads, bool writes) = 0;
  // Turns what the poll has reported into what is worth trying.
  virtual Interest OnPolled(Interest reported) = 0;
  // Returns the TCP socket whose options may be set, or -1.
  virtual int socket() const { return -1; }
};

}  // namespace dwcp
