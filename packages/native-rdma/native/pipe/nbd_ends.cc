#include "nbd_ends.h"

#include <cstring>
#include <deque>

namespace dwcp {
namespace {

enum class NbdCommand : uint16_t { kRead = 0, kWrite = 1, kWriteZeroes = 6 };

constexpr uint32_t kRequestMagic = 0x25609513;
constexpr uint32_t kSimpleReplyMagic = 0x67446698;
constexpr size_t kRequestBytes = 28;
constexpr size_t kReplyBytes = 16;
// The replies to so many requests fit into a socket. With more, the server could wait for their reader while that waits to write.
constexpr size_t kOpenRequests = 32;
// qcow2 takes room in clusters, so only whole clusters of zeros are worth telling apart.
constexpr size_t kClusterPages = 16;

// A request for the pages of a batch from `first` to `end`.
struct NbdRequest {
  NbdCommand command;
  size_t first;
  size_t end;
  bool is_answered = false;
};

class NbdConnections {
 public:
  explicit NbdConnections(std::span<const int32_t> fds) {
    for (const int fd : fds) connections_.emplace_back(fd, Fault::kUnavailable, "the connection to the disk");
  }

  // What is read goes into the batch's buffer.
  Outcome Carry(const Batch& batch, std::span<NbdRequest> requests, const Bell& stop) {
    if (batch.thread >= connections_.size()) return Outcome::Failed(Fault::kUnavailable, "the disk has fewer connections than threads");
    Connection& connection = connections_[batch.thread];
    for (size_t at = 0; at < requests.size(); at += kOpenRequests) {
      const auto open = requests.subspan(at, std::min(kOpenRequests, requests.size() - at));
      if (Outcome asked = Ask(connection, batch, open, stop); asked.failed()) return asked;
      for (size_t left = open.size(); left > 0; --left) {
        if (Outcome answered = TakeReply(connection, batch, open, stop); answered.failed()) return answered;
      }
    }
    return {};
  }

 private:
  static Outcome Ask(Connection& connection, const Batch& batch, std::span<NbdRequest> open, const Bell& stop) {
    uint8_t heads[kOpenRequests * kRequestBytes];
    std::vector<iovec> parts;
    for (size_t cookie = 0; cookie < open.size(); ++cookie) {
      const auto [command, first, end, is_answered] = open[cookie];
      uint8_t* const head = heads + cookie * kRequestBytes;
      uint8_t* at = StoreBig(head, kRequestMagic, 4);
      at = StoreBig(at, static_cast<uint16_t>(command), 4);
      at = StoreBig(at, cookie, 8);
      at = StoreBig(at, batch.numbers[first] * kPipePageBytes, 8);
      StoreBig(at, (end - first) * kPipePageBytes, 4);
      Append(parts, head, kRequestBytes);
      if (command != NbdCommand::kWrite) continue;
      for (size_t index = first; index < end; ++index) Append(parts, batch.ContentOf(index), kPipePageBytes);
    }
    return connection.Write(parts, stop);
  }

  static Outcome TakeReply(Connection& connection, const Batch& batch, std::span<NbdRequest> open, const Bell& stop) {
    uint8_t reply[kReplyBytes];
    if (Outcome read = connection.Read(reply, sizeof(reply), stop); read.failed()) return read;
    const uint64_t cookie = LoadBig(reply + 8, 8);
    if (LoadBig(reply, 4) != kSimpleReplyMagic || cookie >= open.size() || std::exchange(open[cookie].is_answered, true)) {
      return Outcome::Failed(Fault::kRefused, "it has answered what was not asked");
    }
    // The protocol has the error numbers of Linux.
    if (const uint64_t error = LoadBig(reply + 4, 4)) return Outcome::Failed(Fault::kRefused, std::strerror(static_cast<int>(error)));
    const NbdRequest& request = open[cookie];
    if (request.command != NbdCommand::kRead) return {};
    return connection.Read(batch.buffer + request.first * kPipePageBytes, (request.end - request.first) * kPipePageBytes, stop);
  }

  std::deque<Connection> connections_;
};

class FromNbd final : public ListedSource {
 public:
  FromNbd(std::span<const int32_t> fds, std::vector<uint32_t> numbers) : ListedSource(std::move(numbers), kBatchPages), disk_(fds) {}

  Outcome Fill(Batch& batch, const Bell& stop) override {
    std::vector<NbdRequest> requests;
    for (size_t first = 0; first < batch.size(); first = requests.back().end) {
      requests.push_back({NbdCommand::kRead, first, batch.EndOfRange(first)});
    }
    return disk_.Carry(batch, requests, stop);
  }

 private:
  NbdConnections disk_;
};

class ToNbd final : public AscendingSink {
 public:
  ToNbd(std::span<const int32_t> fds, uint64_t end_page) : AscendingSink(end_page), disk_(fds) {}

  Outcome Write(const Batch& batch, const Bell& stop) override {
    std::vector<NbdRequest> requests;
    for (size_t index = 0; index < batch.size(); index = requests.back().end) {
      const bool is_zeros = IsZeroCluster(batch, index);
      const NbdRequest next = {is_zeros ? NbdCommand::kWriteZeroes : NbdCommand::kWrite, index, index + (is_zeros ? kClusterPages : 1)};
      const bool follows = index > 0 && requests.back().command == next.command && batch.numbers[index] == batch.numbers[index - 1] + 1;
      if (follows) requests.back().end = next.end;
      else requests.push_back(next);
    }
    return disk_.Carry(batch, requests, stop);
  }

 private:
  static bool IsZeroCluster(const Batch& batch, size_t index) {
    const size_t end = index + kClusterPages;
    if (batch.numbers[index] % kClusterPages != 0 || end > batch.size()) return false;
    if (batch.numbers[end - 1] != batch.numbers[index] + kClusterPages - 1) return false;
    return std::all_of(batch.contents.begin() + index, batch.contents.begin() + end, [](const uint8_t* page) { return page == nullptr; });
  }

  NbdConnections disk_;
};

}  // namespace

std::unique_ptr<PageSource> NbdSource(std::span<const int32_t> fds, std::vector<uint32_t> numbers) {
  return std::make_unique<FromNbd>(fds, std::move(numbers));
}
std::unique_ptr<PageSink> NbdSink(std::span<const int32_t> fds, uint64_t end_page) { return std::make_unique<ToNbd>(fds, end_page); }

}  // namespace dwcp
