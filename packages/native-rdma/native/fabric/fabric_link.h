#pragma once

#include "fabric_port.h"

#ifdef DWCP_HAS_FABRIC

#include <chrono>
#include <deque>
#include <functional>

namespace dwcp::fabric {

using Clock = std::chrono::steady_clock;

// A small message. The endpoint that receives it gives it to the listener of its token, or drops it.
struct Note {
  uint64_t token = 0;
  uint64_t kind = 0;
  uint64_t value = 0;
};

struct Piece {
  uint64_t offset;
  uint64_t remote_offset;
  uint64_t length;
};

// Writes or reads pieces of a region. Without a region it sends the note, once all earlier jobs of its link have succeeded.
struct Job {
  bool IsInBounds() const;

  std::shared_ptr<Region> region;
  Remote remote;
  std::vector<Piece> pieces;
  bool reads = false;
  // For a write of which only a later note tells the peer. It may be done before its bytes have arrived.
  bool is_followed_by_note = false;
  Note note;
  // Is called once, on the progress thread, with 0 or an error number. After 0, written bytes are in the peer's memory.
  std::function<void(int)> done;
};

class Link;

// What the provider hands back with a completion.
struct Operation {
  fi_context2 context;
  // Null if this receives a note.
  Link* link = nullptr;
  uint64_t job = 0;
  bool is_iwarp_read = false;
};

// The jobs for one peer. The first failure ends all of them, and all later ones. Only the progress thread uses it.
class Link {
 public:
  static constexpr size_t kWindow = 64;

  Link(Name name, std::shared_ptr<Region> notes) : name_(std::move(name)), notes_(std::move(notes)) {}

  void Start(Port& shared);
  void Add(Job job);
  // Gives the provider as much as it takes.
  void Post(Clock::time_point now);
  void Complete(Operation& operation, int error);
  // Reports the finished jobs. That may wake another thread, which takes this one's core, so call it after Post.
  void Retire();
  void Break(int error);
  // Lets go of the operations that are under way. Their port must be closed.
  void Abandon();

  bool is_broken() const { return error_ != 0; }
  bool has_jobs() const { return !jobs_.empty(); }
  // With shm, an operation that is never answered holds up all later ones of its port. So each link has a port of its own.
  std::unique_ptr<Port> own_port;

 private:
  struct Entry {
    Job job;
    size_t next_piece = 0;
    size_t under_way = 0;
    bool is_posted = false;
  };

  ssize_t PostPieces(Entry& entry, Operation& operation);
  ssize_t PostConfirmation(Entry& entry, Operation& operation);
  ssize_t PostNote(Entry& entry, Operation& operation);
  Entry* NextToPost(uint64_t& number);

  const Name name_;
  const std::shared_ptr<Region> notes_;
  Port* port_ = nullptr;
  fi_addr_t address_ = FI_ADDR_NOTAVAIL;
  int error_ = 0;
  std::array<Operation, kWindow> operations_;
  std::vector<Operation*> free_;
  size_t under_way_ = 0;
  // Jobs are numbered, and leave in order.
  std::deque<Entry> jobs_;
  uint64_t first_ = 0;
  uint64_t next_transfer_ = 0;
  uint64_t next_note_ = 0;
  bool has_connected_ = false;
  bool has_failed_ = false;
  Clock::time_point refused_since_{};
  Clock::time_point rung_at_{};
};

}  // namespace dwcp::fabric

#endif
