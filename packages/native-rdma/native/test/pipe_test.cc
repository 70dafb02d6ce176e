// This carries pages over four lanes, and gives mutated input to the readers of a pipe: frames, offers, QEMU's stream and replies of NBD.
// test/core.test.ts builds it with the sanitizers and runs it: `pipe_test COUNT SEED`. It prints one line for each reader, with what became
// of its COUNT mutants. With a COUNT of 0 only the round trips run, which suits ThreadSanitizer.
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <map>
#include <random>
#include <thread>

#include "../compression/lz4.h"
#include "../compression/zstd.h"
#include "../pipe/nbd_ends.h"
#include "../pipe/pipe.h"
#include "../pipe/qemu_ends.h"

#define CHECK(condition) ((condition) ? void() : Fail(#condition, __LINE__))

namespace {

using namespace dwcp;
using Blob = std::vector<uint8_t>;
using Numbers = std::vector<uint32_t>;
using Pages = std::vector<std::pair<uint32_t, Blob>>;

constexpr uint32_t kPages = 2048;
constexpr int kRunMs = 60'000;
// SIGALRM ends the program if one case takes so long.
constexpr unsigned kHangSeconds = 30;
// This is so small that the keys change within a run.
constexpr uint64_t kRekeyBytes = 10'000;

std::mt19937_64 generator;
std::string present_case;

void Fail(const char* condition, int line) {
  std::fprintf(stderr, "%s: line %d: %s\n", present_case.c_str(), line, condition);
  std::abort();
}

size_t Below(size_t bound) { return bound == 0 ? 0 : generator() % bound; }

void Add(Blob& to, Bytes bytes) { to.insert(to.end(), bytes.data, bytes.data + bytes.length); }
void AddBig(Blob& to, uint64_t value, size_t bytes) {
  to.resize(to.size() + bytes);
  StoreBig(&to[to.size() - bytes], value, bytes);
}

// Each third page has only zeros, and the others differ from each other and can be packed.
const Blob& PageOf(uint32_t number) {
  static const std::vector<Blob> pages = [] {
    std::vector<Blob> all(kPages, Blob(kPipePageBytes));
    for (uint32_t page = 0; page < kPages; ++page) {
      for (size_t at = 0; page % 3 != 0 && at < kPipePageBytes; ++at) all[page][at] = at < 2 ? page >> 8 * at : at % 61 * page >> 3;
    }
    return all;
  }();
  return pages.at(number);
}

bool IsInBaseline(uint32_t number) { return number % 3 == 1; }

const PageImage& Baseline() {
  static const PageImage* const image = [] {
    auto* made = new PageImage({{kPipePageBytes, kPages, 0}});
    for (uint32_t page = 0; page < kPages; ++page) {
      if (!IsInBaseline(page)) continue;
      uint8_t* content = PagePool::For(kPipePageBytes).Take();
      std::ranges::copy(PageOf(page), content);
      made->Write(0, page, content, HashPage(content, kPipePageBytes));
    }
    return made;
  }();
  return *image;
}

// Changes up to three places. Half of them are near a mark, which is where a head begins.
void Mutate(Blob& bytes, const std::vector<size_t>& marks = {0}) {
  constexpr uint8_t kEdges[] = {0, 1, 2, 8, 0x10, 0x22, 0x7e, 0x7f, 0x80, 0xff};
  for (size_t left = 1 + Below(3); left > 0 && !bytes.empty(); --left) {
    const size_t at = (Below(2) == 0 ? marks[Below(marks.size())] + Below(24) : generator()) % bytes.size();
    const size_t length = std::min(1 + Below(16), bytes.size() - at);
    const size_t how = Below(12);
    if (how < 4) bytes[at] ^= 1 << Below(8);
    else if (how < 8) bytes[at] = kEdges[Below(std::size(kEdges))];
    else if (how == 8) std::fill_n(&bytes[at], length, 0xff);
    else if (how == 9) bytes.erase(bytes.begin() + at, bytes.begin() + at + length);
    else if (how == 10) bytes.insert(bytes.begin() + at, length, static_cast<uint8_t>(generator()));
    else bytes.resize(at);
  }
}

// The other end of a socket. It writes these bytes in pieces, and then reads until this is destroyed.
class Feed {
 public:
  explicit Feed(Blob bytes) {
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, fds_) == 0);
    thread_ = std::thread([fd = fds_[1], bytes = std::move(bytes), piece = size_t{200} + Below(20'000)] {
      for (size_t at = 0; at < bytes.size(); at += piece) send(fd, &bytes[at], std::min(piece, bytes.size() - at), MSG_NOSIGNAL);
      shutdown(fd, SHUT_WR);
      for (char ignored[16384]; read(fd, ignored, sizeof(ignored)) > 0;) continue;
    });
  }
  ~Feed() {
    shutdown(fds_[0], SHUT_RDWR);
    thread_.join();
    for (const int fd : fds_) close(fd);
  }
  int fd() const { return fds_[0]; }

 private:
  int fds_[2];
  std::thread thread_;
};

class Originals final : public ListedSource {
 public:
  using ListedSource::ListedSource;
  Outcome Fill(Batch& batch, const Bell&) override {
    for (size_t index = 0; index < batch.size(); ++index) batch.contents[index] = PageOf(batch.numbers[index]).data();
    return {};
  }
};

struct Recorder final : PageSink {
  Outcome Admit(const Batch& batch, const Bell&) override {
    CHECK(batch.size() <= kBatchPages);
    for (size_t index = 0; index < batch.size(); ++index) {
      pages.emplace_back(batch.numbers[index], Blob(batch.ContentOf(index), batch.ContentOf(index) + kPipePageBytes));
    }
    return {};
  }
  Outcome Write(const Batch&, const Bell&) override { return {}; }

  Pages pages;
};

Pages PagesOf(const Numbers& numbers) {
  Pages pages;
  for (const uint32_t number : numbers) pages.emplace_back(number, PageOf(number));
  return pages;
}

template <class List>
bool Begins(const List& whole, const List& part) {
  return part.size() <= whole.size() && std::equal(part.begin(), part.end(), whole.begin());
}

std::unique_ptr<Seal> SealOf(bool is_sealed, size_t key, AesGcm::Direction direction) {
  return is_sealed ? Seal::Create(Secret{static_cast<uint8_t>(key)}, direction, kRekeyBytes) : nullptr;
}

void AddLane(Pipe& pipe, int fd, bool is_sealed, size_t sending_key, size_t receiving_key) {
  auto sealing = SealOf(is_sealed, sending_key, AesGcm::Direction::kSeal);
  pipe.AddLane(fd, std::move(sealing), SealOf(is_sealed, receiving_key, AesGcm::Direction::kOpen), false);
}

void RoundTrip(bool is_sealed) {
  Pipe sender, receiver;
  for (size_t lane = 0; lane < 4; ++lane) {
    int fds[2];
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0);
    AddLane(sender, fds[0], is_sealed, lane, 10 + lane);
    AddLane(receiver, fds[1], is_sealed, 10 + lane, lane);
    for (const int fd : fds) close(fd);
  }
  Numbers all(kPages);
  for (uint32_t page = 0; page < kPages; ++page) all[page] = page;
  PageImage baseline(Baseline(), {Baseline().shape(0)});
  // Each page comes twice in a row, so two lanes compete for its place in the baseline.
  Numbers twice;
  for (uint32_t first = 0; first < kPages; first += 8) {
    for (uint32_t index = 0; index < 16; ++index) twice.push_back(first + index % 8);
  }
  for (const auto& [numbers, batch_pages] : {std::pair(&twice, size_t{7}), {&all, kCachedPages}, {&all, kBatchPages}}) {
    Originals source(*numbers, batch_pages);
    Recorder sink;
    std::thread sending([&] { CHECK(!sender.Send(source, kPages, kRunMs).failed()); });
    CHECK(!receiver.Receive(sink, true, &baseline).failed());
    sending.join();
    CHECK(sink.pages == PagesOf(*numbers));
    CHECK(std::ranges::none_of(all, [&](uint32_t page) { return baseline.Content(0, page) != nullptr; }));
  }
  // Nobody reads this run, so its threads wait for their lanes.
  Originals source(all, kBatchPages);
  std::thread sending([&] { CHECK(sender.Send(source, 0, kRunMs).fault == Fault::kStopped); });
  usleep(20'000);
  sender.Stop();
  sending.join();
}

// This process stands for QEMU. Each page of its block comes many times, with the content of its place in the run.
void WriteIntoProcess() {
  constexpr uint32_t kFirst = 1, kCount = 6;
  struct Rewritten final : ListedSource {
    using ListedSource::ListedSource;
    Outcome Fill(Batch& batch, const Bell&) override {
      for (size_t index = 0; index < batch.size(); ++index) {
        batch.contents[index] = PageOf(batch.numbers[index]).data();
        batch.numbers[index] %= kCount + 2;
      }
      return {};
    }
  };
  const RamLayout layout = {1, {{"rom", 0, kFirst}, {"ram", kFirst, kCount}, {"vga", kFirst + kCount, 1}}};
  Blob memory((kCount + 2) * kPipePageBytes, 9), expected = memory;
  Numbers all(kPages);
  for (uint32_t page = 0; page < kPages; ++page) {
    all[page] = page;
    const uint32_t place = page % (kCount + 2);
    if (place >= kFirst && place < kFirst + kCount) std::ranges::copy(PageOf(page), &expected[place * kPipePageBytes]);
  }
  int fds[2];
  CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0);
  const auto sink = QemuSink(fds[0], layout, MappedBlock{1, getpid(), reinterpret_cast<uint64_t>(&memory[kFirst * kPipePageBytes])});
  size_t streamed = 0;
  std::thread reading([&] {
    char bytes[16384];
    for (ssize_t count; (count = read(fds[1], bytes, sizeof(bytes))) > 0;) streamed += count;
  });
  Rewritten source(all, 5), late({3}, 1);
  CHECK(!Pipe().Copy(source, sink.get(), 4, kRunMs).failed());
  shutdown(fds[0], SHUT_WR);
  reading.join();
  CHECK(memory == expected);
  // The stream has the quarter of the pages that lies in the other blocks, but for those of zeros.
  CHECK(streamed / kPipePageBytes > kPages / 8 && streamed / kPipePageBytes < kPages / 4);
  for (const int fd : fds) close(fd);
  CHECK(Pipe().Copy(late, sink.get(), 1, kRunMs).fault == Fault::kUnavailable && memory == expected);
}

// A frame as docs/internals/wire/pipe.md describes it. The test writes its own, so that it can repair their checks after a mutation.
struct Frame {
  struct {
    uint32_t sequence;
    uint16_t count;
    uint8_t kind;
    uint8_t method;
  } fields;
  Blob list;
  Blob payload = {};
  Blob hashes = {};
  PageHash check = {};

  Blob Head() const {
    Blob head;
    Add(head, {reinterpret_cast<const uint8_t*>(&fields), sizeof(fields)});
    Add(head, BytesOf(Numbers{static_cast<uint32_t>(list.size() + payload.size())}));
    Add(head, {HashPage(head.data(), head.size()).data(), 4});
    return head;
  }
  void Sign() {
    Blob checked = Head();
    Add(checked, BytesOf(list));
    Add(checked, BytesOf(hashes));
    check = HashPage(checked.data(), checked.size());
  }
};

Frame FrameOf(uint32_t sequence, const Numbers& numbers) {
  const auto method = static_cast<PackMethod>(numbers.empty() ? 0 : Below(3));
  Frame frame = {{sequence, static_cast<uint16_t>(numbers.size()), 1, static_cast<uint8_t>(method)}, {}};
  Add(frame.list, BytesOf(numbers));
  for (const uint32_t number : numbers) {
    const PageOutcome outcome = number % 3 == 0 ? PageOutcome::kZero : IsInBaseline(number) ? PageOutcome::kUnchanged : PageOutcome::kFull;
    frame.list.push_back(static_cast<uint8_t>(outcome));
    if (outcome == PageOutcome::kFull) Add(frame.payload, BytesOf(PageOf(number)));
    Add(frame.hashes, BytesOf(HashPage(PageOf(number).data(), kPipePageBytes)));
  }
  if (method != PackMethod::kRaw) {
    const Bytes plain = BytesOf(frame.payload);
    const Outcome packed = method == PackMethod::kLz4 ? Lz4Compress(plain, {}) : ZstdCompress(plain, {}, 1);
    frame.payload.assign(packed.bytes.data(), packed.bytes.data() + packed.bytes.length());
  }
  frame.Sign();
  return frame;
}

// kWire changes bytes on their way. The others change them before the seal and the check of the head are made: kOrder whole frames, kFrame
// the parts of one, and kForged those parts before the frame's check too, as a faulty peer would.
enum class Damage { kNone, kWire, kOrder, kFrame, kForged };

Damage AnyDamage() { return Below(50) == 0 ? Damage::kNone : static_cast<Damage>(1 + Below(4)); }

Blob WireOf(std::vector<Frame> frames, Damage damage, bool is_sealed, size_t key) {
  const size_t chosen = Below(frames.size());
  if (damage == Damage::kOrder) {
    const Frame moved = frames[chosen];
    if (Below(3) > 0) frames.erase(frames.begin() + chosen);
    if (Below(3) > 0) frames.insert(frames.begin() + Below(frames.size() + 1), moved);
  } else if (damage >= Damage::kFrame) {
    Frame& frame = frames[chosen];
    const size_t part = Below(4);
    if (part == 0) reinterpret_cast<uint8_t*>(&frame.fields)[Below(sizeof(frame.fields))] ^= 1 << Below(8);
    else Mutate(part == 1 && !frame.payload.empty() ? frame.payload : frame.list);
    if (damage == Damage::kForged) frame.Sign();
  }
  const auto seal = SealOf(is_sealed, key, AesGcm::Direction::kSeal);
  Blob wire;
  std::vector<size_t> marks = {0};
  for (const Frame& frame : frames) {
    Blob records[] = {frame.Head(), frame.list};
    Add(records[0], BytesOf(frame.check));
    Add(records[1], BytesOf(frame.payload));
    CHECK(!is_sealed || seal->BeginFrame());
    for (Blob& record : records) {
      const size_t length = record.size();
      if (is_sealed) {
        record.resize(length + kTagBytes);
        CHECK(seal->BeginRecord() && seal->Update(record.data(), length, record.data()) && seal->FinishSealed(&record[length]));
      }
      marks.push_back(wire.size());
      Add(wire, BytesOf(record));
    }
  }
  if (damage == Damage::kWire) Mutate(wire, marks);
  return wire;
}

// These four try one mutant each, and return whether it was read to its end.
bool TryFrames(bool is_sealed) {
  const Damage damage = AnyDamage();
  std::vector<std::vector<Frame>> lanes(1 + Below(2));
  const uint32_t frames = 1 + Below(4);
  Numbers all;
  for (uint32_t sequence = 0, page = Below(1000); sequence < frames; ++sequence) {
    Numbers numbers(3 + Below(3));
    for (uint32_t& number : numbers) all.push_back(number = page++);
    lanes[Below(lanes.size())].push_back(FrameOf(sequence, numbers));
  }
  std::deque<Feed> feeds;
  Pipe pipe;
  for (size_t lane = 0, damaged = Below(lanes.size()); lane < lanes.size(); ++lane) {
    lanes[lane].push_back(FrameOf(frames, {}));
    feeds.emplace_back(WireOf(lanes[lane], lane == damaged ? damage : Damage::kNone, is_sealed, lane));
    AddLane(pipe, feeds.back().fd(), is_sealed, 9, lane);
  }
  Recorder sink;
  PageImage baseline(Baseline(), {Baseline().shape(0)});
  const Outcome outcome = pipe.Receive(sink, true, &baseline);
  CHECK(outcome.fault == Fault::kNone || outcome.fault == Fault::kCorrupt || outcome.fault == Fault::kLost);
  CHECK(damage != Damage::kNone || !outcome.failed());
  const Pages sent = PagesOf(all);
  if (damage != Damage::kForged) CHECK(outcome.failed() ? Begins(sent, sink.pages) : sink.pages == sent);
  // A peer may give a page any number, but no content without its hash.
  for (const auto& page : sink.pages) CHECK(std::ranges::count(sent, page.second, &Pages::value_type::second) > 0);
  return !outcome.failed();
}

bool TryOffer(bool is_sealed) {
  const Damage damage = AnyDamage();
  const auto hash_of = [](uint32_t page) { return HashPage(PageOf(page).data(), kPipePageBytes); };
  std::vector<Frame> frames;
  for (uint32_t page = 0, left = 1 + Below(4); left > 0; --left) {
    Frame frame = {{static_cast<uint32_t>(frames.size()), static_cast<uint16_t>(left > 1 ? 1 + Below(8) : 0), 2, 0}, {}};
    for (size_t entry = 0; entry < frame.fields.count; ++entry) {
      Add(frame.list, BytesOf(Numbers{page += 1 + Below(20)}));
      Add(frame.list, BytesOf(hash_of(page)));
    }
    frame.Sign();
    frames.push_back(frame);
  }
  const Feed feed(WireOf(frames, damage, is_sealed, 0));
  const Bell stop;
  Lane lane(feed.fd(), SealOf(is_sealed, 9, AesGcm::Direction::kSeal), SealOf(is_sealed, 0, AesGcm::Direction::kOpen), false, stop);
  KnownPages known;
  Tally tally;
  const uint64_t end_page = Below(400);
  const Outcome outcome = lane.TakeOffer(known, end_page, tally);
  CHECK(known.size() <= end_page);
  CHECK(damage != Damage::kNone || !outcome.failed());
  for (uint32_t page = 0; damage != Damage::kForged && page < known.size(); ++page) {
    CHECK(known[page] == PageHash{} || known[page] == hash_of(page));
  }
  return !outcome.failed();
}

const RamLayout kLayout = {2, {{"pc.ram", 0, 12}, {"", 12, 1}, {std::string(255, 'n'), 13, 3}}};
const Blob kBetweenSections = {0x7e, 0, 0, 0, 2, 2, 0, 0, 0, 2};

// A second reader of QEMU's stream, which has all of it at once. Returns where the memory ends, or 0 if the stream is wrong or cut.
size_t ReadQemuPlainly(const Blob& stream, bool is_last, Pages& pages) {
  const RamBlock* block = nullptr;
  std::map<uint32_t, bool> has_content;
  // Each turn takes eight bytes or more.
  for (size_t at = 0; at + 8 <= stream.size();) {
    const uint64_t address = LoadBig(&stream[std::exchange(at, at + 8)], 8);
    const uint64_t flags = address & 0xfff;
    if (flags == 0x10) {
      if (is_last) return at;
      if (stream.size() < at + 6 || (stream[at + 5] == 2 && stream.size() < at + 10)) return 0;
      if (stream[at + 5] != 2 || std::memcmp(&stream[at], kBetweenSections.data(), 10) != 0) return at;
      at += 10;
      continue;
    }
    if ((flags & ~0x20) != 2 && (flags & ~0x20) != 8) return 0;
    if ((flags & 0x20) == 0) {
      if (at == stream.size() || at + 1 + stream[at] > stream.size()) return 0;
      const std::string name(stream.begin() + at + 1, stream.begin() + at + 1 + stream[at]);
      at += 1 + name.size();
      block = nullptr;
      for (const RamBlock& one : kLayout.blocks) block = one.name == name ? &one : block;
    }
    const bool is_full = (flags & 8) != 0;
    const size_t end = at + (is_full ? kPipePageBytes : 1);
    if (block == nullptr || address >> 12 >= block->pages || end > stream.size() || (!is_full && stream[at] != 0)) return 0;
    const uint32_t page = block->first_page + (address >> 12);
    if (is_full) pages.emplace_back(page, Blob(stream.begin() + at, stream.begin() + end));
    else if (has_content[page]) pages.emplace_back(page, Blob(kPipePageBytes));
    has_content[page] = is_full;
    at = end;
  }
  return 0;
}

bool TryQemu() {
  const bool is_last = Below(4) == 0;
  Blob stream;
  std::vector<size_t> marks;
  const RamBlock* before = nullptr;
  for (size_t sections = is_last ? 1 : 1 + Below(3); sections > 0; --sections) {
    // Some sections are longer than the reader's buffer.
    for (size_t records = Below(Below(30) == 0 ? 400 : 8); records > 0; --records) {
      const RamBlock* block = &kLayout.blocks[Below(2) * Below(3)];
      const bool is_full = Below(2) == 0;
      marks.push_back(stream.size());
      AddBig(stream, Below(block->pages) << 12 | (is_full ? 8 : 2) | (block == before ? 0x20 : 0), 8);
      if (std::exchange(before, block) != block) {
        AddBig(stream, block->name.size(), 1);
        Add(stream, BytesOf(block->name));
      }
      Add(stream, is_full ? BytesOf(PageOf(Below(kPages))) : Bytes{kZeroPage, 1});
    }
    marks.push_back(stream.size());
    AddBig(stream, 0x10, 8);
    Add(stream, BytesOf(kBetweenSections));
  }
  // The last section of memory follows.
  stream[stream.size() - 5] = 3;
  if (Below(50) > 0) Mutate(stream, marks);
  Pages expected;
  const size_t end = ReadQemuPlainly(stream, is_last, expected);

  const size_t handed = Below(2) * Below(stream.size() + 1);
  const Feed feed(Blob(stream.begin() + handed, stream.end()));
  const auto reader = std::make_shared<QemuReader>(kLayout);
  reader->Enter({stream.data(), handed}, is_last);
  Pipe pipe;
  Recorder sink;
  const bool is_read = !pipe.Copy(*QemuSource(feed.fd(), reader), &sink, 1 + Below(2), kRunMs).failed();
  CHECK(is_read == (end > 0));
  CHECK(is_read ? sink.pages == expected : Begins(expected, sink.pages));
  CHECK(!is_read || (reader->has_left() && Begins(Blob(stream.begin() + end, stream.end()), reader->TakeUnread())));
  return is_read;
}

bool TryNbd() {
  const bool is_reading = Below(3) > 0;
  // Each range has two pages, and becomes one request. The replies come in any order.
  Numbers numbers, cookies(1 + Below(5));
  for (uint32_t cookie = 0; cookie < cookies.size(); ++cookie) {
    cookies[cookie] = cookie;
    numbers.insert(numbers.end(), {5 * cookie, 5 * cookie + 1});
  }
  std::ranges::shuffle(cookies, generator);
  Blob replies;
  std::vector<size_t> marks;
  for (const uint32_t cookie : cookies) {
    marks.push_back(replies.size());
    AddBig(replies, uint64_t{0x67446698} << 32, 8);
    AddBig(replies, cookie, 8);
    for (uint32_t page = 0; is_reading && page < 2; ++page) Add(replies, BytesOf(PageOf(5 * cookie + page)));
  }
  if (Below(50) > 0) Mutate(replies, marks);
  std::map<uint32_t, Blob> answered;
  const size_t content_bytes = is_reading ? kPipePageBytes : 0;
  for (const size_t at : marks) {
    if (at + 16 + 2 * content_bytes > replies.size() || LoadBig(&replies[at], 8) != uint64_t{0x67446698} << 32) break;
    const uint64_t cookie = LoadBig(&replies[at + 8], 8);
    for (uint32_t page = 0; cookie < cookies.size() && page < 2; ++page) {
      const auto content = replies.begin() + at + 16 + page * content_bytes;
      answered[5 * cookie + page].assign(content, content + content_bytes);
    }
  }

  const Feed feed(replies);
  const int32_t fds[] = {feed.fd()};
  Pipe pipe;
  Recorder sink;
  Originals source(numbers, kBatchPages);
  const Outcome outcome =
      is_reading ? pipe.Copy(*NbdSource(fds, numbers), &sink, 1, kRunMs) : pipe.Copy(source, NbdSink(fds, kPages).get(), 1, kRunMs);
  CHECK(outcome.failed() == (answered.size() < numbers.size()));
  CHECK(sink.pages == (is_reading && !outcome.failed() ? Pages(answered.begin(), answered.end()) : Pages()));
  return !outcome.failed();
}

}  // namespace

int main(int count, char** arguments) {
  CHECK(count == 3);
  const size_t mutants = std::strtoull(arguments[1], nullptr, 10);
  if (const std::string problem = HashProblem() + Lz4Problem() + ZstdProblem() + AesGcmProblem(); !problem.empty()) {
    std::printf("NOT TESTED: %s\n", problem.c_str());
    return 0;
  }
  for (const bool is_sealed : {false, true}) {
    present_case = is_sealed ? "the sealed round trip" : "the plain round trip";
    alarm(kHangSeconds);
    RoundTrip(is_sealed);
  }
#ifdef __linux__
  present_case = "the writes into a process";
  WriteIntoProcess();
#endif
  std::puts("round trips: 4 lanes");
  const std::pair<const char*, bool (*)()> readers[] = {
      {"plain frames", [] { return TryFrames(false); }}, {"sealed frames", [] { return TryFrames(true); }},
      {"plain offers", [] { return TryOffer(false); }},  {"sealed offers", [] { return TryOffer(true); }},
      {"qemu", TryQemu},                                 {"nbd", TryNbd},
  };
  for (const auto& [name, attempt] : readers) {
    generator.seed(std::strtoull(arguments[2], nullptr, 10));
    size_t decoded = 0;
    for (size_t mutant = 0; mutant < mutants; ++mutant) {
      present_case = std::string(name) + ", mutant " + std::to_string(mutant) + " of seed " + arguments[2];
      alarm(kHangSeconds);
      decoded += attempt();
    }
    std::printf("%s: %zu mutants, %zu decoded, %zu refused\n", name, mutants, decoded, mutants - decoded);
    std::fflush(stdout);
  }
}
