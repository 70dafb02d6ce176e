#pragma once

#include "batch.h"

// The ends of a pipe at a disk that QEMU serves: https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md. `fds` has a connection
// for each thread. They have finished their handshakes without structured replies, and have no request open.
namespace dwcp {

std::unique_ptr<PageSource> NbdSource(std::span<const int32_t> fds, std::vector<uint32_t> numbers);
// Whole clusters of zeros get no room on the disk.
std::unique_ptr<PageSink> NbdSink(std::span<const int32_t> fds, uint64_t end_page);

}  // namespace dwcp
