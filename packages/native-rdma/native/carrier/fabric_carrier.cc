#include "fabric_carrier.h"

#ifdef DWCP_HAS_FABRIC

#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <map>
#include <utility>

namespace dwcp {
namespace {

using namespace fabric;
using namespace std::chrono_literals;

// The kinds of notes (docs/internals/wire/carriers.md).
constexpr uint64_t kDelivered = 1;
constexpr uint64_t kConsumed = 2;
constexpr uint64_t kShut = 3;
constexpr auto kRepeatInterval = 1s;
// This is longer than the ends take to agree on a carrier, or to give that up.
constexpr auto kSilenceLimit = 15s;

// The provider's name, a zero and the endpoint's name follow this.
struct InvitationHead {
  uint64_t token;
  uint64_t key;
  uint64_t base;
};

// What a carrier shares with the progress thread. It outlives the carrier until the peer has stopped writing, because a write with an
// ended key would break the connection for all carriers between the two processes.
struct Channel : std::enable_shared_from_this<Channel> {
  Inbox& inbox() const { return *reinterpret_cast<Inbox*>(incoming->memory->bytes.data()); }

  void Submit(Job job) {
    job.done = [self = shared_from_this(), is_last = job.note.kind == kShut](int error) {
      if (error == 0 && !is_last) return;
      const std::lock_guard lock(self->mutex);
      self->has_sent_all = true;
      self->End();
    };
    if (link != nullptr && !has_shut && !endpoint->Submit(link, std::move(job))) End();
  }

  void Tell(uint64_t kind, uint64_t value) {
    Job job;
    job.note = {peer.token, kind, value};
    Submit(std::move(job));
  }

  void Shut() {
    Tell(kShut, 0);
    has_shut = true;
    End();
  }

  void End() {
    is_over = true;
    if (bell >= 0) eventfd_write(bell, 1);
  }

  void OnNote(const Note& note) {
    heard_at = Clock::now();
    if (note.kind == kShut) {
      has_peer_shut = true;
      if (link != nullptr) Shut();
      if (bell < 0) incoming.reset();
    }
    if (bell < 0 || (note.kind != kDelivered && note.kind != kConsumed)) return;
    std::atomic<uint64_t>& counter = note.kind == kDelivered ? inbox().delivered : inbox().consumed;
    if (note.value <= counter) return;
    counter = note.value;
    const uint32_t reason = note.kind == kDelivered ? Inbox::kData : Inbox::kRoom;
    if ((inbox().awaited.load() & reason) != 0 && inbox().awaited.exchange(0) != 0) eventfd_write(bell, 1);
  }

  // Returns false when nothing is left to do.
  bool OnTick(Clock::time_point now) {
    if (link != nullptr && now - heard_at > kSilenceLimit) Shut();
    if (now - repeated_at >= kRepeatInterval) {
      // This shows that the peer lives, and makes up for a note that was lost with its connection.
      repeated_at = now;
      Tell(kDelivered, delivered);
      Tell(kConsumed, consumed);
    }
    const bool is_settled = has_peer_shut && (has_sent_all || link == nullptr);
    if (bell >= 0 || (!is_settled && now - destroyed_at < kSilenceLimit)) return true;
    if (link != nullptr) endpoint->Disconnect(std::exchange(link, nullptr));
    incoming.reset();
    return false;
  }

  // It guards all below, and is held during each function above.
  std::mutex mutex;
  std::shared_ptr<Endpoint> endpoint;
  std::shared_ptr<Region> incoming;
  std::shared_ptr<Link> link;
  InvitationHead peer = {};
  // It is -1 once the carrier is destroyed.
  int bell = -1;
  uint64_t delivered = 0;
  uint64_t consumed = 0;
  bool is_over = false;
  bool has_shut = false;
  bool has_sent_all = false;
  bool has_peer_shut = false;
  Clock::time_point heard_at, repeated_at, destroyed_at;
};

class FabricCarrier final : public RingCarrier {
 public:
  ~FabricCarrier() override {
    const std::lock_guard lock(channel_->mutex);
    channel_->Shut();
    if (bell_ >= 0) close(bell_);
    channel_->bell = -1;
    channel_->destroyed_at = Clock::now();
    if (channel_->has_peer_shut) channel_->incoming.reset();
  }

  std::string Listen(std::shared_ptr<Endpoint> endpoint) {
    std::string problem;
    channel_->endpoint = endpoint;
    if ((channel_->incoming = endpoint->domain().Allocate(sizeof(Inbox), FI_REMOTE_WRITE, false, problem)) == nullptr) return problem;
    if ((copy_ = endpoint->domain().Allocate(Inbox::kRingBytes, 0, false, problem)) == nullptr) return problem;
    if ((channel_->bell = bell_ = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) < 0) return "no descriptor is left";
    inbox_ = &channel_->inbox();
    outgoing_ = copy_->memory->bytes.data();
    head_ = {RandomWord(), channel_->incoming->remote.key, channel_->incoming->remote.base};
    const auto on_note = [channel = channel_](const Note& note) {
      const std::lock_guard lock(channel->mutex);
      channel->OnNote(note);
    };
    const auto on_tick = [channel = channel_](Clock::time_point now) {
      const std::lock_guard lock(channel->mutex);
      return channel->OnTick(now);
    };
    endpoint->Listen(head_.token, {on_note, on_tick});
    return "";
  }

  std::vector<uint8_t> Invitation() const override {
    const std::string& provider = channel_->endpoint->domain().provider;
    const Name& name = channel_->endpoint->name();
    std::vector<uint8_t> invitation(sizeof(head_) + provider.size() + 1 + name.size());
    std::memcpy(invitation.data(), &head_, sizeof(head_));
    std::ranges::copy(name, std::ranges::copy(provider, invitation.begin() + sizeof(head_)).out + 1);
    return invitation;
  }

  std::string Join(std::span<const uint8_t> invitation) override {
    const std::string& provider = channel_->endpoint->domain().provider;
    const size_t name_at = sizeof(InvitationHead) + provider.size() + 1;
    if (invitation.size() <= name_at || std::memcmp(&invitation[sizeof(InvitationHead)], provider.c_str(), provider.size() + 1) != 0) {
      return "the peer does not use " + provider;
    }
    const std::lock_guard lock(channel_->mutex);
    if (channel_->link != nullptr) return "it has joined already";
    if (channel_->has_peer_shut) channel_->End();
    std::string problem;
    std::memcpy(&channel_->peer, invitation.data(), sizeof(InvitationHead));
    channel_->link = channel_->endpoint->Connect({invitation.begin() + name_at, invitation.end()}, problem);
    channel_->heard_at = Clock::now();
    return problem;
  }

  void Shut() override {
    const std::lock_guard lock(channel_->mutex);
    channel_->Shut();
  }

 private:
  void Deliver(size_t offset, size_t length, uint64_t delivered) override {
    const std::lock_guard lock(channel_->mutex);
    Job write;
    write.region = copy_;
    write.is_followed_by_note = true;
    write.remote = {channel_->peer.key, channel_->peer.base, sizeof(Inbox)};
    write.pieces = {{offset, offsetof(Inbox, ring) + offset, length}};
    channel_->Submit(std::move(write));
    channel_->Tell(kDelivered, channel_->delivered = delivered);
  }

  void Acknowledge(uint64_t consumed) override {
    const std::lock_guard lock(channel_->mutex);
    channel_->Tell(kConsumed, channel_->consumed = consumed);
  }

  bool Silence() override {
    eventfd_t count;
    eventfd_read(bell_, &count);
    const std::lock_guard lock(channel_->mutex);
    return !channel_->is_over;
  }

  const std::shared_ptr<Channel> channel_ = std::make_shared<Channel>();
  std::shared_ptr<Region> copy_;
  InvitationHead head_ = {};
};

std::shared_ptr<Endpoint> SharedEndpoint(const std::string& provider, const std::string& host, std::string& problem) {
  // These are never destroyed, because threads may use them while the process exits.
  static auto& mutex = *new std::mutex();
  static auto& endpoints = *new std::map<std::pair<std::string, std::string>, std::shared_ptr<Endpoint>>();
  const std::lock_guard lock(mutex);
  auto& endpoint = endpoints[{provider, host}];
  if (endpoint == nullptr) endpoint = Endpoint::Open(provider, host, problem);
  return endpoint;
}

}  // namespace

std::unique_ptr<RingCarrier> PrepareFabricCarrier(const std::string& provider, const std::string& host, bool takes_any_device,
                                                  std::string& problem) {
  auto endpoint = SharedEndpoint(provider, host, problem);
  if (endpoint == nullptr && takes_any_device) endpoint = SharedEndpoint(provider, "", problem);
  if (endpoint == nullptr) return nullptr;
  auto carrier = std::make_unique<FabricCarrier>();
  problem = carrier->Listen(std::move(endpoint));
  return problem.empty() ? std::move(carrier) : nullptr;
}

}  // namespace dwcp

#endif
