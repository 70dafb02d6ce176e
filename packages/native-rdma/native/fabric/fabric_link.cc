#include "fabric_link.h"

#ifdef DWCP_HAS_FABRIC

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace dwcp::fabric {
namespace {

using namespace std::chrono_literals;

constexpr size_t kPiecesMax = 4;
constexpr uint64_t kOperationBytesMax = 4 << 20;
// rxm does not report that a connection is refused. It tries again and again, and takes no operation meanwhile.
constexpr auto kConnectLimit = 10s;
constexpr auto kReconnectLimit = 2s;
// A port of shm stays awake for longer than this after each ring.
constexpr auto kRingInterval = 100us;

bool Fits(uint64_t offset, uint64_t length, uint64_t room) { return offset <= room && length <= room - offset; }

}  // namespace

bool Job::IsInBounds() const {
  return std::ranges::all_of(pieces, [this](const Piece& piece) {
    return Fits(piece.offset, piece.length, region->remote.length) && Fits(piece.remote_offset, piece.length, remote.length);
  });
}

void Link::Start(Port& shared) {
  Domain& domain = *notes_->domain;
  for (Operation& operation : operations_) operation.link = this, free_.push_back(&operation);
  if (domain.is_shm) {
    if (!shared.Ring(name_)) return Break(ECONNREFUSED);
    std::string problem;
    own_port = Port::Open(domain, problem);
    if (own_port == nullptr) return Break(ENOMEM);
    // A peer holds a spin lock while it copies, and keeps it if it is killed. With one operation at a time, nobody waits for that lock.
    free_.resize(1);
  }
  port_ = own_port ? own_port.get() : &shared;
  if (fi_av_insert(port_->addresses.get(), name_.data(), 1, &address_, 0, nullptr) != 1) Break(EADDRNOTAVAIL);
}

void Link::Add(Job job) {
  if (is_broken()) return job.done(error_);
  std::erase_if(job.pieces, [](const Piece& piece) { return piece.length == 0; });
  const bool is_empty = job.region != nullptr && job.pieces.empty();
  jobs_.push_back({.job = std::move(job), .is_posted = is_empty});
}

// A note that waits for earlier transfers does not hold up later ones.
Link::Entry* Link::NextToPost(uint64_t& number) {
  const auto at = [this](uint64_t job) { return job - first_ < jobs_.size() ? &jobs_[job - first_] : nullptr; };
  Entry* entry;
  for (next_note_ = std::max(next_note_, first_); (entry = at(next_note_)) != nullptr; ++next_note_) {
    if (entry->job.region == nullptr && !entry->is_posted) return number = next_note_, entry;
    if (entry->job.region != nullptr && (!entry->is_posted || entry->under_way > 0)) break;
  }
  for (next_transfer_ = std::max(next_transfer_, first_); (entry = at(next_transfer_)) != nullptr; ++next_transfer_) {
    if (entry->job.region != nullptr && !entry->is_posted) return number = next_transfer_, entry;
  }
  return nullptr;
}

void Link::Post(Clock::time_point now) {
  if (is_broken() || jobs_.empty()) return;
  if (own_port != nullptr && now - rung_at_ > kRingInterval) {
    rung_at_ = now;
    if (!own_port->Ring(name_)) return Break(ECONNRESET);
  }
  while (!free_.empty()) {
    Operation& operation = *free_.back();
    Entry* entry = NextToPost(operation.job);
    if (entry == nullptr) return;
    const bool is_iwarp = notes_->domain->is_iwarp;
    const bool reads = entry->job.region != nullptr && (entry->job.reads || entry->next_piece == entry->job.pieces.size());
    // SoftiWARP completes a write or a send before an earlier read, and libfabric 1.17 crashes when completions are out of order.
    if (is_iwarp && !reads && port_->reads[address_] > 0) return;
    operation.is_iwarp_read = is_iwarp && reads;
    const ssize_t result = entry->job.region != nullptr ? PostPieces(*entry, operation) : PostNote(*entry, operation);
    if (result == -FI_EAGAIN) {
      if (under_way_ > 0 || refused_since_ == Clock::time_point()) refused_since_ = now;
      if (now - refused_since_ > (has_connected_ ? kReconnectLimit : kConnectLimit)) Break(EHOSTUNREACH);
      return;
    }
    if (result != 0) return Break(static_cast<int>(-result));
    refused_since_ = {};
    free_.pop_back();
    ++entry->under_way;
    ++under_way_;
    if (operation.is_iwarp_read) ++port_->reads[address_];
  }
}

ssize_t Link::PostPieces(Entry& entry, Operation& operation) {
  Job& job = entry.job;
  if (entry.next_piece == job.pieces.size()) return PostConfirmation(entry, operation);
  const fi_info& info = *notes_->domain->info;
  const size_t most = std::min({kPiecesMax, info.tx_attr->iov_limit, info.tx_attr->rma_iov_limit, job.pieces.size() - entry.next_piece});
  uint64_t room = std::min<uint64_t>(kOperationBytesMax, info.ep_attr->max_msg_size);
  iovec local[kPiecesMax];
  fi_rma_iov remote[kPiecesMax];
  void* descriptors[kPiecesMax];
  size_t count = 0;
  for (; count < most && room > 0; ++count) {
    const Piece& piece = job.pieces[entry.next_piece + count];
    const size_t length = std::min(piece.length, room);
    local[count] = {job.region->memory->bytes.data() + piece.offset, length};
    remote[count] = {job.remote.base + piece.remote_offset, length, job.remote.key};
    descriptors[count] = job.region->descriptor;
    room -= length;
  }
  const fi_msg_rma message = {local, descriptors, count, address_, remote, count, &operation, 0};
  fid_ep* endpoint = port_->endpoint.get();
  const ssize_t result =
      job.reads ? fi_readmsg(endpoint, &message, FI_COMPLETION) : fi_writemsg(endpoint, &message, FI_COMPLETION | FI_DELIVERY_COMPLETE);
  if (result != 0) return result;
  Piece& last = job.pieces[entry.next_piece + count - 1];
  const size_t taken = local[count - 1].iov_len;
  last = {last.offset + taken, last.remote_offset + taken, last.length - taken};
  entry.next_piece += last.length == 0 ? count : count - 1;
  entry.is_posted = entry.next_piece == job.pieces.size() && (job.reads || job.is_followed_by_note || !notes_->domain->is_iwarp);
  return 0;
}

// iWARP completes a write when it has been sent, even if the peer then refuses it. A read of no bytes is answered only after the writes
// before it have been placed, and needs no right to read.
ssize_t Link::PostConfirmation(Entry& entry, Operation& operation) {
  Job& job = entry.job;
  const iovec local = {job.region->memory->bytes.data(), 0};
  const fi_rma_iov remote = {job.remote.base, 0, job.remote.key};
  const fi_msg_rma message = {&local, &job.region->descriptor, 1, address_, &remote, 1, &operation, 0};
  const ssize_t result = fi_readmsg(port_->endpoint.get(), &message, FI_COMPLETION);
  entry.is_posted = result == 0;
  return result;
}

ssize_t Link::PostNote(Entry& entry, Operation& operation) {
  iovec part = {notes_->memory->bytes.data() + (&operation - operations_.data()) * sizeof(Note), sizeof(Note)};
  std::memcpy(part.iov_base, &entry.job.note, sizeof(Note));
  const fi_msg message = {&part, &notes_->descriptor, 1, address_, &operation, 0};
  const ssize_t result = fi_sendmsg(port_->endpoint.get(), &message, FI_COMPLETION | (own_port ? FI_DELIVERY_COMPLETE : 0));
  entry.is_posted = result == 0;
  return result;
}

void Link::Complete(Operation& operation, int error) {
  free_.push_back(&operation);
  --under_way_;
  if (operation.is_iwarp_read) --port_->reads[address_];
  --jobs_[operation.job - first_].under_way;
  has_connected_ = true;
  has_failed_ |= error != 0;
  // After an error a device refuses all that is posted to the connection, and rxm would go on using it.
  if (has_failed_ && under_way_ == 0 && notes_->domain->Needs(FI_MR_ALLOCATED)) fi_av_remove(port_->addresses.get(), &address_, 1, 0);
  if (error != 0) Break(error);
}

void Link::Break(int error) {
  if (is_broken()) return;
  error_ = error;
  for (Entry& entry : jobs_) {
    entry.is_posted = true;
    if (entry.under_way == 0) entry.job.region.reset();
    std::exchange(entry.job.done, nullptr)(error);
  }
  Retire();
}

void Link::Abandon() {
  for (Entry& entry : jobs_) {
    if (entry.under_way == 0 || !notes_->domain->is_shm) continue;
    (entry.job.region != nullptr ? entry.job.region : notes_)->memory->is_abandoned = true;
  }
  jobs_.clear();
}

void Link::Retire() {
  while (!jobs_.empty() && jobs_.front().is_posted && jobs_.front().under_way == 0) {
    const auto done = std::move(jobs_.front().job.done);
    jobs_.pop_front();
    ++first_;
    if (done) done(0);
  }
}

}  // namespace dwcp::fabric

#endif
