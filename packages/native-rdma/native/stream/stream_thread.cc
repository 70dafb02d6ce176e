#include "stream_thread.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <utility>

#include "../system/threads.h"
#include "stream_link.h"

namespace dwcp {
namespace {

// A link is released after this many turns in a row without bulk data.
constexpr int kLightTurns = 256;

}  // namespace

StreamThread* StreamThread::Get() {
  static StreamThread* const started = []() -> StreamThread* {
    auto* thread = new StreamThread();
    return thread->Start() ? thread : nullptr;
  }();
  return started;
}

bool StreamThread::Start() {
  int ends[2];
  if (pipe(ends) != 0) return false;
  for (const int end : ends) {
    fcntl(end, F_SETFL, O_NONBLOCK);
    fcntl(end, F_SETFD, FD_CLOEXEC);
  }
  pipe_read_ = ends[0];
  pipe_write_ = ends[1];
  return StartThread([this] { Run(); }) == 0;
}

void StreamThread::Add(std::shared_ptr<StreamLink> link) {
  {
    const std::lock_guard lock(mutex_);
    added_.push_back(std::move(link));
  }
  Wake();
}

void StreamThread::Wake() {
  if (is_woken_.exchange(true)) return;
  const char one = 1;
  // The result doesn't matter, because a full pipe wakes the thread too.
  [[maybe_unused]] const ssize_t written = write(pipe_write_, &one, 1);
}

void StreamThread::Run() {
  GiveWay();
  std::vector<Held> links;
  std::vector<pollfd> polled;
  // The thread runs until the process ends.
  for (;;) {
    {
      const std::lock_guard lock(mutex_);
      for (auto& link : added_) links.push_back({std::move(link)});
      added_.clear();
    }
    polled.assign(1, {pipe_read_, POLLIN, 0});
    std::erase_if(links, [&](const Held& held) {
      const auto wants = held.link->Wants();
      if (wants.fd < 0) return true;
      const int events = (wants.reads ? POLLIN : 0) | (wants.writes ? POLLOUT : 0);
      // poll ignores a descriptor of -1. It would otherwise keep reporting an error on a link that waits for nothing.
      polled.push_back({events != 0 ? wants.fd : -1, static_cast<short>(events), 0});
      return false;
    });
    if (poll(polled.data(), polled.size(), -1) <= 0) continue;
    if (polled[0].revents != 0) {
      char drained[64];
      while (read(pipe_read_, drained, sizeof(drained)) > 0) continue;
      is_woken_ = false;
    }
    size_t at = 0;
    std::erase_if(links, [&](Held& held) {
      const short events = polled[++at].revents;
      return events != 0 && !Serve(held, events);
    });
  }
}

bool StreamThread::Serve(Held& held, short events) {
  // After an error, reading and writing are tried too, because they return the cause.
  const bool is_broken = (events & (POLLERR | POLLHUP | POLLNVAL)) != 0;
  const bool is_bulk = held.link->OnReady((events & POLLIN) != 0 || is_broken, (events & POLLOUT) != 0 || is_broken);
  held.light_turns = is_bulk ? 0 : held.light_turns + 1;
  if (held.light_turns < kLightTurns) return true;
  held.link->Release();
  return false;
}

}  // namespace dwcp
