// Tests native/fabric and its carrier without Node. test/core.test.ts runs it under the sanitizers, and CONTRIBUTING.md says how to run
// it under valgrind.
#include <cstdio>

#include "../carrier/fabric_carrier.h"

#ifdef DWCP_HAS_FABRIC

#include <poll.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <future>

#define CHECK(condition) ((condition) ? void() : (std::fprintf(stderr, "line %d: %s\n", __LINE__, #condition), std::abort()))

namespace {

using namespace dwcp::fabric;
using namespace std::chrono_literals;

constexpr size_t kBytes = 5 << 20;
constexpr uint64_t kToken = 77;

std::string Setting(const char* name, const char* otherwise) { return std::getenv(name) != nullptr ? std::getenv(name) : otherwise; }

uint8_t ByteAt(size_t at) { return static_cast<uint8_t>(at * 31 + at / 4093); }

std::shared_ptr<Endpoint> Open(const std::string& provider) {
  std::string problem;
  auto endpoint = Endpoint::Open(provider, Setting("DWCP_RDMA_HOST", "127.0.0.1"), problem);
  if (endpoint == nullptr) std::fprintf(stderr, "%s\n", problem.c_str());
  CHECK(endpoint != nullptr);
  return endpoint;
}

void Close(Endpoint& endpoint) {
  const auto closed = std::make_shared<std::promise<void>>();
  endpoint.Close([closed] { closed->set_value(); });
  closed->get_future().wait();
}

std::future<int> Start(Endpoint& endpoint, const std::shared_ptr<Link>& link, Job job) {
  const auto done = std::make_shared<std::promise<int>>();
  auto outcome = done->get_future();
  job.done = [done](int error) { done->set_value(error); };
  if (!endpoint.Submit(link, std::move(job))) done->set_value(-1);
  return outcome;
}

Job Transfer(std::shared_ptr<Region> region, Remote remote, std::vector<Piece> pieces, bool reads = false) {
  return {std::move(region), remote, std::move(pieces), reads, false, {}, nullptr};
}

// Checks its region at the notification, and then ends the region while the other process writes.
void BeTarget(const std::string& provider, int socket) {
  std::string problem;
  const auto endpoint = Open(provider);
  auto region = endpoint->domain().Allocate(kBytes, FI_REMOTE_READ | FI_REMOTE_WRITE, false, problem);
  std::promise<uint64_t> notified;
  endpoint->Listen(kToken, {[&notified](const Note& note) { notified.set_value(note.value); }, nullptr});
  CHECK(send(socket, &region->remote, sizeof(Remote), 0) > 0 && send(socket, endpoint->name().data(), endpoint->name().size(), 0) > 0);
  CHECK(notified.get_future().get() == 5);
  for (size_t at = 0; at < kBytes; ++at) CHECK(region->memory->bytes[at] == ByteAt(at));
  char step = 0;
  CHECK(recv(socket, &step, 1, 0) == 1);
  region.reset();
  CHECK(send(socket, &step, 1, 0) == 1 && recv(socket, &step, 1, 0) == 0);
  Close(*endpoint);
}

void BeSource(const std::string& provider, int socket) {
  std::string problem;
  const auto endpoint = Open(provider);
  Remote remote;
  Name name(256);
  CHECK(recv(socket, &remote, sizeof(remote), 0) == sizeof(remote));
  name.resize(recv(socket, name.data(), name.size(), 0));
  CHECK(endpoint->Connect({1, 2, 3}, problem) == nullptr);
  const auto link = endpoint->Connect(name, problem);
  auto source = endpoint->domain().Allocate(kBytes, 0, false, problem);
  const auto copy = endpoint->domain().Allocate(kBytes, 0, false, problem);
  for (size_t at = 0; at < kBytes; ++at) source->memory->bytes[at] = ByteAt(at);
  for (const Piece& outside : {Piece{1, 0, kBytes}, {0, 1, kBytes}, {~uint64_t{0}, 0, 2}, {2, 2, ~uint64_t{0}}}) {
    CHECK(Start(*endpoint, link, Transfer(source, remote, {outside})).get() == -1);
  }

  // The last piece is longer than one operation, and the job alone holds the region.
  std::vector<Piece> pieces;
  for (uint64_t at = 0; at < 300'000; at += 1000) pieces.push_back({at, at, 1000});
  pieces.push_back({300'000, 300'000, kBytes - 300'000});
  auto written = Start(*endpoint, link, Transfer(std::move(source), remote, pieces));
  CHECK(Start(*endpoint, link, {nullptr, {}, {}, false, false, {kToken, 0, 5}, nullptr}).get() == 0 && written.get() == 0);
  CHECK(Start(*endpoint, link, Transfer(copy, remote, pieces, true)).get() == 0);
  for (size_t at = 0; at < kBytes; ++at) CHECK(copy->memory->bytes[at] == ByteAt(at));

  auto endless = Start(*endpoint, link, Transfer(copy, remote, std::vector<Piece>(1'000'000, {0, 0, kBytes})));
  CHECK(endless.wait_for(20ms) == std::future_status::timeout);
  char step = 0;
  CHECK(send(socket, &step, 1, 0) == 1 && recv(socket, &step, 1, 0) == 1);
  if (provider == "shm") endpoint->Disconnect(link);
  CHECK(endless.get() > 0);
  CHECK(Start(*endpoint, link, Transfer(copy, remote, {{0, 0, 1}})).get() > 0);
  Close(*endpoint);
  CHECK(Start(*endpoint, link, Transfer(copy, remote, {{0, 0, 1}})).get() == -1);
}

// The sender is destroyed while its last bytes are under way. They arrive all the same, and then the end.
void TestCarrier(const std::string& provider) {
  std::string problem;
  const auto prepare = [&] { return dwcp::PrepareFabricCarrier(provider, Setting("DWCP_RDMA_HOST", "127.0.0.1"), false, problem); };
  auto sender = prepare();
  const auto receiver = prepare();
  CHECK(sender != nullptr && receiver != nullptr && !prepare()->Join(std::vector<uint8_t>(30)).empty());
  CHECK(sender->Join(receiver->Invitation()).empty() && receiver->Join(sender->Invitation()).empty());
  std::vector<uint8_t> sent(kBytes), received(kBytes + 1);
  for (size_t at = 0; at < kBytes; ++at) sent[at] = ByteAt(at);
  size_t sent_bytes = 0, received_bytes = 0;
  for (ssize_t got = -1; got != 0; received_bytes += std::max<ssize_t>(got, 0)) {
    const iovec rest = {sent.data() + sent_bytes, kBytes - sent_bytes}, room = {&received[received_bytes], kBytes + 1 - received_bytes};
    if (sender != nullptr) sent_bytes += std::max<ssize_t>(sender->Send(&rest, 1), 0);
    if (sent_bytes == kBytes) sender.reset();
    const auto interest = receiver->Await(true, false);
    pollfd bell = {interest.fd, POLLIN, 0};
    receiver->OnPolled({interest.fd, poll(&bell, 1, interest.writes ? 0 : 10) > 0, false});
    got = receiver->Receive(&room, 1);
  }
  CHECK(received_bytes == kBytes && std::equal(sent.begin(), sent.end(), received.begin()));
}

// Each end has a process of its own, so that this one never forks with threads.
void TestProvider(const std::string& provider) {
  int sockets[2];
  CHECK(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, sockets) == 0);
  for (const int end : {0, 1}) {
    if (fork() != 0) continue;
    close(sockets[1 - end]);
    alarm(100);
    (end == 0 ? BeTarget : BeSource)(provider, sockets[end]);
    if (end == 1 && provider != "shm") close(sockets[end]), TestCarrier(provider);
    std::exit(0);
  }
  for (const int socket : sockets) close(socket);
  for (int status; wait(&status) > 0;) CHECK(status == 0);
  std::printf("fabric: %s\n", provider.c_str());
  std::fflush(stdout);
}

}  // namespace

int main() {
  PrepareEnvironment();
  if (!LibraryProblem().empty()) return std::printf("fabric: NOT TESTED: %s\n", LibraryProblem().c_str()) < 0;
  const std::string chosen = Setting("DWCP_RDMA_PROVIDER", "");
  for (const std::string& provider : chosen.empty() ? std::vector<std::string>{"tcp;ofi_rxm", "shm"} : std::vector{chosen}) {
    TestProvider(provider);
  }
}

#else

int main() { std::puts("fabric: NOT TESTED: the headers of libfabric are missing"); }

#endif
