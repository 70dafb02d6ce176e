#include "pipe.h"

#include <condition_variable>
#include <mutex>
#include <set>

#include "../system/stop.h"
#include "../system/threads.h"

namespace dwcp {
namespace {

// What the threads of one run share: the order of its batches, its result, and its first failure.
class Run {
 public:
  Run(size_t threads, uint32_t& sequence, Bell& stop) : threads_(threads), working_(threads), sequence_(sequence), stop_(stop) {}

  // Calls `step` on each thread with an empty batch, until it leaves that empty or fails. Returns the outcome of the run.
  Outcome Spread(const std::function<Outcome(Batch&, Tally&)>& step) {
    std::vector<pthread_t> others;
    for (size_t thread = 1; thread < threads_; ++thread) {
      pthread_t started;
      if (StartThread([&, thread] { Work(thread, step); }, &started) == 0) others.push_back(started);
      else Leave(Outcome::Failed(Fault::kOutOfMemory, "the system has no thread left"), Tally());
    }
    Work(0, step);
    for (const pthread_t other : others) pthread_join(other, nullptr);
    if (failure_.failed()) return std::move(failure_);
    return stop_.is_rung() ? Stopped() : Joined({BytesOf(counts_), BytesOf(hashes_), BytesOf(numbers_)});
  }

  // Takes the next batch from the source, and gives it its contents and hashes. `sequence` becomes its number.
  // The batch also takes the hashes of its pages out of `known`, which may be null.
  Outcome Take(PageSource& source, const RunEnd& end, KnownPages* known, Batch& batch, uint32_t& sequence, Tally& tally) {
    size_t& place = batch.place;
    {
      const std::lock_guard claiming(claiming_);
      place = numbers_.size();
      // The first batch is taken even if the run is due, so that each run makes progress.
      is_exhausted_ = is_exhausted_ || place >= kRunPages || (place > 0 && end.IsDue());
      Outcome claimed = is_exhausted_ ? Outcome{} : source.Claim(batch, end);
      tally.Spent(kSerialEndNs);
      is_exhausted_ = claimed.failed() || batch.size() == 0;
      sequence = sequence_;
      if (is_exhausted_) return claimed;
      batch.sequence = sequence_++;
      numbers_.insert(numbers_.end(), batch.numbers.begin(), batch.numbers.end());
      for (size_t index = 0; known != nullptr && index < batch.size(); ++index) {
        const uint32_t number = batch.numbers[index];
        batch.known.push_back(number < known->size() ? std::exchange((*known)[number], {}) : PageHash{});
      }
    }
    if (Outcome filled = source.Fill(batch, stop_); filled.failed()) return filled;
    tally.Spent(kEndNs);
    tally.Add(kWaitedNs, std::exchange(batch.waited_ns, 0));
    source.Hash(batch);
    const std::lock_guard lock(mutex_);
    hashes_.resize(std::max(hashes_.size(), place + batch.size()));
    std::ranges::copy(batch.hashes, hashes_.begin() + place);
    tally.Spent(kHashNs);
    return {};
  }

  // Gives a batch to the sink when all earlier ones have been admitted. `turn` is the number of the batch that is next.
  Outcome Give(PageSink& sink, const Batch& batch, uint32_t sequence, uint32_t& turn, Tally& tally, const std::function<Outcome()>& note) {
    std::unique_lock lock(mutex_);
    const auto waiting = waiting_.insert(sequence);
    const auto is_stuck = [&] { return waiting_.size() == working_ && !waiting_.contains(turn); };
    changed_.wait(lock, [&] { return turn == sequence || failure_.failed() || is_stuck(); });
    waiting_.erase(waiting);
    if (failure_.failed()) return Stopped();
    if (turn != sequence || is_admitting_) return Corrupt("a frame is missing, or has come twice");
    if (Outcome noted = note(); noted.failed()) return noted;
    is_admitting_ = true;
    lock.unlock();
    if (Outcome admitted = sink.Admit(batch, stop_); admitted.failed()) return admitted;
    lock.lock();
    is_admitting_ = false;
    ++turn;
    lock.unlock();
    changed_.notify_all();
    tally.Spent(kSerialEndNs);
    Outcome written = sink.Write(batch, stop_);
    tally.Spent(kEndNs);
    return written;
  }

  // Adds a batch that was received to the result. Only the `note` of Give may call this.
  Outcome Record(const Batch& batch) {
    if (numbers_.size() >= kRunPages) return Corrupt("a run has more pages than it may");
    numbers_.insert(numbers_.end(), batch.numbers.begin(), batch.numbers.end());
    hashes_.insert(hashes_.end(), batch.hashes.begin(), batch.hashes.end());
    return {};
  }

  // Adds counts that belong to no batch.
  void Count(const Tally& tally) {
    for (size_t count = 0; count < kCounts; ++count) counts_[count] += tally.counts()[count];
  }

 private:
  void Work(size_t thread, const std::function<Outcome(Batch&, Tally&)>& step) {
    Tally tally;
    Buffer buffer;
    if (!buffer.Allocate(kBatchBytes)) return Leave(NoMemoryFor(kBatchBytes), tally);
    Batch batch = {thread, buffer.data(), {}, {}, {}, {}};
    Outcome outcome;
    do {
      batch.numbers.clear();
      batch.contents.clear();
      batch.hashes.clear();
      batch.known.clear();
      batch.references.clear();
      outcome = stop_.is_rung() ? Stopped() : step(batch, tally);
    } while (!outcome.failed() && batch.size() > 0);
    Leave(std::move(outcome), tally);
  }

  void Leave(Outcome outcome, const Tally& tally) {
    const std::lock_guard lock(mutex_);
    Count(tally);
    --working_;
    if (outcome.failed() && !failure_.failed()) failure_ = std::move(outcome);
    if (failure_.failed()) stop_.Ring();
    changed_.notify_all();
  }

  const size_t threads_;
  // Guards the source, and with it numbers_ while batches are taken.
  std::mutex claiming_;
  bool is_exhausted_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
  size_t working_;
  // The numbers of the batches that wait for their turn.
  std::multiset<uint32_t> waiting_;
  bool is_admitting_ = false;
  uint32_t& sequence_;
  Bell& stop_;
  Outcome failure_;
  std::array<uint64_t, kCounts> counts_{};
  std::vector<uint32_t> numbers_;
  std::vector<PageHash> hashes_;
};

std::chrono::steady_clock::time_point After(int duration_ms) {
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(duration_ms);
}

}  // namespace

Outcome Pipe::Send(PageSource& source, uint64_t known_end_page, bool packs_well, int duration_ms) {
  Run run(lanes_.size(), sequence_, stop_);
  if (known_end_page > 0 && !std::exchange(has_offer_, true)) {
    Tally tally;
    if (Outcome taken = lanes_[0].TakeOffer(known_, known_end_page, tally); taken.failed()) return Stop(), std::move(taken);
    run.Count(tally);
  }
  const RunEnd end = {stop_, &interrupt_, After(duration_ms)};
  return run.Spread([&](Batch& batch, Tally& tally) {
    uint32_t sequence;
    if (Outcome taken = run.Take(source, end, known_end_page > 0 ? &known_ : nullptr, batch, sequence, tally); taken.failed()) return taken;
    return lanes_[batch.thread].Send(batch, sequence, packs_well, tally);
  });
}

Outcome Pipe::Receive(PageSink& sink, bool uses_baseline, PageImage* image) {
  Run run(lanes_.size(), sequence_, stop_);
  if (uses_baseline && !std::exchange(has_offer_, true)) {
    Tally tally;
    if (Outcome offered = lanes_[0].Offer(image, tally); offered.failed()) return Stop(), std::move(offered);
    run.Count(tally);
  }
  ShrinkingBaseline baseline(uses_baseline ? image : nullptr);
  // Each lane ends the run with the number of the frame that will be next.
  std::vector<uint32_t> ends(lanes_.size());
  Outcome outcome = run.Spread([&](Batch& batch, Tally& tally) {
    uint32_t& sequence = ends[batch.thread];
    Outcome received = lanes_[batch.thread].Receive(batch, sequence, baseline, tally);
    if (received.failed() || batch.size() == 0) return received;
    if (Outcome resolved = batch.references.empty() ? Outcome{} : sink.Resolve(batch); resolved.failed()) return resolved;
    tally.Spent(kEndNs);
    Outcome given = run.Give(sink, batch, sequence, sequence_, tally, [&] { return run.Record(batch); });
    if (!given.failed()) baseline.Free(batch);
    return given;
  });
  if (outcome.failed() || static_cast<size_t>(std::ranges::count(ends, sequence_)) == ends.size()) return outcome;
  Stop();
  return Corrupt("a run ends before its last frame");
}

Outcome Pipe::Copy(PageSource& source, PageSink* sink, size_t threads, int duration_ms) {
  uint32_t turn = sequence_;
  Run run(threads, sequence_, stop_);
  const RunEnd end = {stop_, &interrupt_, After(duration_ms)};
  return run.Spread([&](Batch& batch, Tally& tally) {
    uint32_t sequence;
    Outcome taken = run.Take(source, end, nullptr, batch, sequence, tally);
    if (taken.failed() || batch.size() == 0 || sink == nullptr) return taken;
    return run.Give(*sink, batch, sequence, turn, tally, [] { return Outcome{}; });
  });
}

}  // namespace dwcp
