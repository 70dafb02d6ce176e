#pragma once

#include "fabric_link.h"

#ifdef DWCP_HAS_FABRIC

#include <unordered_map>

namespace dwcp::fabric {

// A port, and the thread that makes its progress. Any thread may call these functions. None of them waits for that thread, and all
// callbacks run on it. It lives until it is closed or the process exits.
class Endpoint {
 public:
  struct Listener {
    std::function<void(const Note&)> on_note;
    // Is called a few times a second. The listener ends when it returns false.
    std::function<bool(Clock::time_point)> on_tick;
  };

  // Blocks while it opens the library and the device. Returns null and sets `problem` if it can't.
  static std::shared_ptr<Endpoint> Open(const std::string& provider, const std::string& host, std::string& problem);
  ~Endpoint();

  Domain& domain() const { return *domain_; }
  const Name& name() const { return name_; }

  // Nothing is sent before the first job. Returns null and sets `problem` if it can't.
  std::shared_ptr<Link> Connect(const Name& name, std::string& problem);
  // Returns false, and drops the job, if a piece is out of bounds, the region is another endpoint's, or this one is closed.
  bool Submit(const std::shared_ptr<Link>& link, Job job);
  // Fails the link's jobs. Each link must be ended this way.
  void Disconnect(const std::shared_ptr<Link>& link);
  void Listen(uint64_t token, Listener listener);
  // Fails all jobs, and calls `done` when no peer can reach this endpoint any more. Only the first call counts.
  void Close(std::function<void()> done);

 private:
  static constexpr size_t kReceives = 64;

  bool Run(std::function<void()> task);
  void Serve();
  bool RunTasks();
  bool Drain(Port& port);
  void Receive();
  bool Advance(Clock::time_point now);
  bool Sleep(int milliseconds);
  void Finish();

  std::shared_ptr<Domain> domain_;
  std::shared_ptr<Memory::Reserved> reserved_ = std::make_shared<Memory::Reserved>();
  Name name_;
  int wake_ = -1;

  std::mutex mutex_;
  std::vector<std::function<void()>> tasks_;
  bool is_asleep_ = false;
  bool is_closed_ = false;
  std::function<void()> on_closed_;

  // These belong to the progress thread. Others may use the constant parts of the port until the endpoint is closed.
  std::shared_ptr<Region> notes_;
  std::unique_ptr<Port> port_;
  std::array<Operation, kReceives> receives_;
  std::vector<Operation*> unposted_;
  std::vector<std::shared_ptr<Link>> links_;
  std::unordered_map<uint64_t, Listener> listeners_;
  bool is_serving_ = true;
};

}  // namespace dwcp::fabric

#endif
