#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

namespace dwcp {

// Returns why the functions below can't work on this system, or an empty string.
const char* SocketProblem();

bool SetCongestionControl(int fd, const std::string& name);
// Returns an empty string if the kernel doesn't answer.
std::string GetCongestionControl(int fd);
// UINT64_MAX removes the limit.
bool SetMaxPacingRate(int fd, uint64_t bytes_per_second);
bool SetNotSentLowWater(int fd, uint32_t bytes);
// Returns the descriptor of a connection that waits at a listening socket which does not block, or -1.
int AcceptWaiting(int fd);

// The fields are in the order in which src/stream/socket-options.ts reads them. Times are in microseconds.
constexpr size_t kTcpInfoFields = 21;
bool ReadTcpInfo(int fd, std::array<double, kTcpInfoFields>& fields);

}  // namespace dwcp
