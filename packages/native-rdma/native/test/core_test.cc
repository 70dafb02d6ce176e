// This tests the native core without Node, under AddressSanitizer and UndefinedBehaviorSanitizer. test/core.test.ts builds and runs it. It
// prints one line for each part that it tested, or that this host can't test and why.
#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "../stream/aes_gcm.h"
#include "../delta/delta.h"
#include "../carrier/shared_carrier.h"
#include "../carrier/socket_carrier.h"
#include "../compression/dictionary.h"
#include "../hash/blake3.h"
#include "../hash/chunk.h"
#include "../hash/hash.h"
#include "../pages/lent_memory.h"
#include "../system/library.h"
#include "../compression/lz4.h"
#include "../pages/memory.h"
#include "../pages/page_batch.h"
#include "../pages/page_delta.h"
#include "../pages/page_frame.h"
#include "../pages/page_image.h"
#include "../pages/page_pool.h"
#include "../pages/page_scan.h"
#include "../stream/socket.h"
#include "../system/stop.h"
#include "../stream/stream_link.h"
#include "../stream/stream_thread.h"
#include "../compression/zstd.h"

namespace {

using dwcp::Bytes;
using dwcp::Fault;
using dwcp::Outcome;

#define CHECK(condition)                                                          \
  do {                                                                            \
    if (!(condition)) {                                                           \
      std::fprintf(stderr, "%s:%d: %s does not hold\n", __FILE__, __LINE__, #condition); \
      std::exit(1);                                                               \
    }                                                                             \
  } while (0)

std::mt19937 random_source(20240611);

uint32_t Next(uint32_t bound) { return static_cast<uint32_t>(random_source() % bound); }

// This buffer is exactly as long as its content, so that a read past the end is noticed.
struct Exact {
  std::unique_ptr<uint8_t[]> data;
  size_t length;
  explicit Exact(size_t size) : data(new uint8_t[size]), length(size) {}
  Exact(const uint8_t* from, size_t size) : Exact(size) { std::copy_n(from, size, data.get()); }
  operator Bytes() const { return {data.get(), length}; }
};

Exact StateLike(size_t length) {
  Exact bytes(length);
  for (size_t i = 0; i < length; ++i) bytes.data[i] = Next(8) == 0 ? static_cast<uint8_t>(Next(256)) : i > 40 ? bytes.data[i - 40] : 7;
  return bytes;
}

template <class Decode>
void Attack(const Outcome& good, size_t limit, int rounds, Decode decode) {
  for (size_t length = 0; length < good.bytes.length(); ++length) {
    CHECK(decode(Exact(good.bytes.data(), length)).fault == Fault::kCorrupt);
  }
  for (int round = 0; round < rounds; ++round) {
    Exact mutant(good.bytes.data(), good.bytes.length());
    for (uint32_t left = Next(4) + 1; left > 0; --left) mutant.data[Next(mutant.length)] = static_cast<uint8_t>(Next(256));
    const Outcome outcome = decode(mutant);
    CHECK(outcome.fault == Fault::kNone ? outcome.bytes.length() <= limit : outcome.fault != Fault::kUnavailable);
  }
}

void TestLibrary() {
  dwcp::Library missing("libdwcp-not-there.so.9");
  int (*function)() = missing.Find("anything");
  CHECK(function == nullptr && missing.problem().find("libdwcp-not-there") != std::string::npos);
  dwcp::Library c("libc.so.6");
  function = c.Find("getpid");
  CHECK(c.problem().empty() && function() == getpid());
  function = c.Find("dwcp_has_no_such_symbol");
  CHECK(c.problem().find("dwcp_has_no_such_symbol") != std::string::npos);
  std::puts("library: tested");
}

void TestDictionary() {
  if (!dwcp::DictionaryProblem().empty()) return void(std::printf("dictionary: NOT TESTED: %s\n", dwcp::DictionaryProblem().c_str()));
  std::string samples;
  std::vector<uint32_t> lengths;
  for (int count = 0; count < 400; ++count) {
    const std::string sample = "{\"node\":\"node-" + std::to_string(Next(500)) + "\",\"phase\":\"Ready\",\"load\":" + std::to_string(Next(9000)) + "}";
    samples += sample;
    lengths.push_back(static_cast<uint32_t>(sample.size()));
  }
  const Bytes all{reinterpret_cast<const uint8_t*>(samples.data()), samples.size()};
  const Bytes sizes{reinterpret_cast<const uint8_t*>(lengths.data()), lengths.size() * sizeof(uint32_t)};
  const Outcome trained = dwcp::TrainDictionary(all, sizes, 2048);
  CHECK(trained.fault == Fault::kNone && trained.bytes.length() <= 2048);
  CHECK(dwcp::TrainDictionary(all, {sizes.data, sizes.length - 4}, 2048).fault == Fault::kCorrupt);
  CHECK(dwcp::TrainDictionary({all.data, lengths[0]}, {sizes.data, 4}, 2048).fault == Fault::kUnavailable);
  const Exact dictionary(trained.bytes.data(), trained.bytes.length());
  const Exact source(all.data, lengths[0]);
  for (const int level : {1, 3, 19}) {
    const Outcome frame = dwcp::DictionaryCompress(source, dictionary, level);
    CHECK(frame.fault == Fault::kNone && frame.bytes.length() < source.length);
    const Outcome back = dwcp::DictionaryDecompress(Exact(frame.bytes.data(), frame.bytes.length()), dictionary, source.length);
    CHECK(back.fault == Fault::kNone && std::equal(source.data.get(), source.data.get() + source.length, back.bytes.data()));
    CHECK(dwcp::DictionaryDecompress({frame.bytes.data(), frame.bytes.length()}, dictionary, source.length - 1).fault == Fault::kTooLarge);
    Attack(frame, source.length, 4000, [&](Bytes bytes) { return dwcp::DictionaryDecompress(bytes, dictionary, source.length); });
    // The dictionary may come from a hostile peer too.
    for (int round = 0; round < 500; ++round) {
      Exact mutant(dictionary.data.get(), dictionary.length);
      for (uint32_t left = Next(4) + 1; left > 0; --left) mutant.data[4 + Next(200)] = static_cast<uint8_t>(Next(256));
      dwcp::DictionaryDecompress({frame.bytes.data(), frame.bytes.length()}, mutant, source.length);
      dwcp::DictionaryCompress(source, mutant, level);
    }
  }
  std::puts("dictionary: tested");
}

void TestZstd() {
  if (!dwcp::ZstdProblem().empty()) return void(std::printf("zstd: NOT TESTED: %s\n", dwcp::ZstdProblem().c_str()));
  const Exact source = StateLike(3000);
  const Exact prefix = StateLike(5000);
  for (const Bytes used : {Bytes{}, Bytes(prefix)}) {
    const Outcome frame = dwcp::ZstdCompress(source, used, 3);
    CHECK(frame.fault == Fault::kNone);
    const Outcome back = dwcp::ZstdDecompress(Exact(frame.bytes.data(), frame.bytes.length()), used, 3000);
    CHECK(back.fault == Fault::kNone && back.bytes.length() == 3000 && std::memcmp(back.bytes.data(), source.data.get(), 3000) == 0);
    CHECK(dwcp::ZstdDecompress({frame.bytes.data(), frame.bytes.length()}, used, 2999).fault == Fault::kTooLarge);
    Attack(frame, 3000, 4000, [&](Bytes bytes) { return dwcp::ZstdDecompress(bytes, used, 3000); });
  }
  // Level 19 with a wide window needs a context that is too large to be kept.
  const Exact large(20 << 20);
  CHECK(dwcp::ZstdCompress(large, prefix, 19).fault == Fault::kNone);
  std::puts("zstd: tested");
}

void TestLz4() {
  if (!dwcp::Lz4Problem().empty()) return void(std::printf("lz4: NOT TESTED: %s\n", dwcp::Lz4Problem().c_str()));
  const Exact source = StateLike(3000);
  const Exact prefix = StateLike(70000);
  for (const Bytes used : {Bytes{}, Bytes(prefix)}) {
    const Outcome block = dwcp::Lz4Compress(source, used);
    CHECK(block.fault == Fault::kNone);
    const auto decode = [&](Bytes bytes) { return dwcp::Lz4Decompress(bytes, used, 3000); };
    const Outcome back = decode(Exact(block.bytes.data(), block.bytes.length()));
    CHECK(back.fault == Fault::kNone && std::memcmp(back.bytes.data(), source.data.get(), 3000) == 0);
    Attack(block, 3000, 4000, decode);
  }
  const Outcome nothing = dwcp::Lz4Compress({}, {});
  CHECK(nothing.bytes.length() == 1 && dwcp::Lz4Decompress({nothing.bytes.data(), 1}, {}, 0).fault == Fault::kNone);
  CHECK(dwcp::Lz4Decompress({nothing.bytes.data(), 1}, {}, 1 << 30).fault == Fault::kCorrupt);
  std::puts("lz4: tested");
}

void TestDelta() {
  // The target has pieces of the base, moved and with bytes changed, between new bytes. Some bases and targets are shorter than a seed.
  for (int round = 0; round < 200; ++round) {
    const Exact base = StateLike(round % 4 == 0 ? Next(40) : 20000 + Next(20000));
    std::vector<uint8_t> content;
    for (uint32_t parts = Next(12); parts > 0; --parts) {
      const uint32_t length = base.length > 0 ? Next(static_cast<uint32_t>(base.length)) : 0;
      const uint8_t* from = base.data.get() + (base.length > length ? Next(static_cast<uint32_t>(base.length - length)) : 0);
      content.insert(content.end(), from, from + length);
      for (uint32_t changes = Next(20); changes > 0 && length > 0; --changes) content[content.size() - 1 - Next(length)] ^= 1 + Next(255);
      for (uint32_t fresh = Next(60); fresh > 0; --fresh) content.push_back(static_cast<uint8_t>(Next(256)));
    }
    const Exact target(content.data(), content.size());
    const int64_t position = static_cast<int64_t>(Next(60000)) - 10000;
    const Outcome script = dwcp::Match(target, base, position, round % 3);
    CHECK(script.fault == Fault::kNone);
    const auto decode = [&](Bytes bytes) {
      const Outcome reference = dwcp::Reference(bytes, base, position, target.length, 50);
      CHECK(reference.bytes.length() <= base.length);
      return dwcp::Apply(bytes, base, position, target.length);
    };
    const Outcome back = decode(Exact(script.bytes.data(), script.bytes.length()));
    CHECK(back.fault == Fault::kNone && std::equal(content.begin(), content.end(), back.bytes.data()));
    if (round % 50 == 1) Attack(script, target.length, 2000, decode);
  }
  const Exact older = StateLike(3 << 20);
  const Exact newer = StateLike(3 << 20);
  int32_t word = 1;
  const dwcp::StopScope stopped(&word);
  CHECK(dwcp::Match(newer, older, 0, 1).fault == Fault::kStopped);
  word = 0;
  CHECK(dwcp::Match(newer, older, 0, 1).fault == Fault::kNone);
  std::puts("delta: tested");
}

void TestPageDelta() {
  if (!dwcp::PageDeltaProblem().empty()) return void(std::printf("pages: NOT TESTED: %s\n", dwcp::PageDeltaProblem().c_str()));
  for (const size_t page_bytes : {64u, 576u, 4096u}) {
    constexpr size_t kPages = 12;
    const Exact old = StateLike((kPages + 2) * page_bytes);
    Exact now(old.data.get(), kPages * page_bytes);
    now.data[page_bytes + Next(page_bytes)] ^= 1;
    for (size_t i = 2 * page_bytes; i < 3 * page_bytes; ++i) now.data[i] = static_cast<uint8_t>(Next(256));
    std::fill_n(now.data.get() + 3 * page_bytes, page_bytes, uint8_t{0});
    // This content has moved by two words, out of pages behind the old ones.
    std::copy_n(old.data.get() + kPages * page_bytes + 16, page_bytes, now.data.get() + 4 * page_bytes);
    const Outcome delta = dwcp::EncodePageDelta(now, old, page_bytes, 3);
    CHECK(delta.fault == Fault::kNone);
    const auto apply = [&](Bytes encoding) {
      Exact pages(old.data.get(), old.length);
      Outcome kinds = dwcp::ApplyPageDelta(encoding, pages.data.get(), pages.length, kPages, page_bytes);
      if (kinds.fault != Fault::kNone) CHECK(std::memcmp(pages.data.get(), old.data.get(), old.length) == 0);
      else CHECK(kinds.bytes.length() == kPages);
      return kinds;
    };
    Exact pages(old.data.get(), old.length);
    CHECK(dwcp::ApplyPageDelta(Exact(delta.bytes.data(), delta.bytes.length()), pages.data.get(), pages.length, kPages, page_bytes).fault == Fault::kNone);
    CHECK(std::memcmp(pages.data.get(), now.data.get(), now.length) == 0);
    Attack(delta, kPages, 4000, apply);
  }
  // Every way of scanning finds the same.
  const dwcp::PageScan* ways[] = {&dwcp::Scan(), &dwcp::PlainScan()};
  const Exact a = StateLike(8192);
  Exact b(a.data.get(), a.length);
  for (int i = 0; i < 40; ++i) b.data[Next(8192)] = static_cast<uint8_t>(Next(256));
  uint8_t masks[2][128];
  size_t counts[2][3];
  std::set<uint16_t> anchors[2];
  for (int i = 0; i < 2; ++i) {
    uint16_t places[1024];
    counts[i][0] = ways[i]->compare(a.data.get(), b.data.get(), 8192, masks[i]);
    counts[i][1] = ways[i]->is_zero(a.data.get(), 8192);
    counts[i][2] = ways[i]->anchors(a.data.get(), 8192, places);
    anchors[i] = std::set<uint16_t>(places, places + counts[i][2]);
  }
  CHECK(std::equal(counts[0], counts[0] + 3, counts[1]) && std::equal(masks[0], masks[0] + 128, masks[1]) && anchors[0] == anchors[1]);
  std::printf("pages: tested, %s\n", dwcp::Scan().name);
}

void TestHash() {
  if (!dwcp::HashProblem().empty()) return void(std::printf("hash: NOT TESTED: %s\n", dwcp::HashProblem().c_str()));
  const uint8_t of_nothing[] = {0x99, 0xaa, 0x06, 0xd3, 0x01, 0x47, 0x98, 0xd8, 0x60, 0x01, 0xc3, 0x24, 0x46, 0x8d, 0x49, 0x7f};
  uint8_t digest[dwcp::kDigestBytes];
  dwcp::Hash({}, digest);
  CHECK(std::memcmp(digest, of_nothing, sizeof(digest)) == 0);
  const Exact bytes = StateLike(9000);
  Exact pages(3 * dwcp::kDigestBytes);
  dwcp::HashPages(bytes, 4096, pages.data.get());
  dwcp::Hash({bytes.data.get() + 8192, 808}, digest);
  CHECK(std::memcmp(digest, pages.data.get() + 32, sizeof(digest)) == 0);
  const std::unique_ptr<dwcp::HashStream> stream(dwcp::HashStream::Create());
  stream->Update({});
  stream->Update({bytes.data.get() + 8192, 808});
  stream->Digest(digest);
  CHECK(std::memcmp(digest, pages.data.get() + 32, sizeof(digest)) == 0);
  std::puts("hash: tested");
}

void TestBlake3() {
  const uint8_t of_nothing[] = {0xaf, 0x13, 0x49, 0xb9, 0xf5, 0xf9, 0xa1, 0xa6};
  uint8_t digest[dwcp::kBlake3Bytes];
  dwcp::Blake3({}, digest);
  CHECK(std::memcmp(digest, of_nothing, sizeof(of_nothing)) == 0);
  std::vector<uint32_t> lengths;
  size_t total = 0;
  for (int i = 0; i < 300; ++i) {
    lengths.push_back(i % 40 == 7 ? Next(150'000) : i % 3 == 0 ? Next(8) * 1024 : Next(9000));
    total += lengths.back();
  }
  const Exact bytes = StateLike(total);
  Exact digests(lengths.size() * dwcp::kBlake3Bytes);
  dwcp::Blake3Each(bytes.data.get(), lengths.data(), lengths.size(), digests.data.get());
  const auto state = std::make_unique<dwcp::Blake3State>();
  size_t at = 0;
  for (size_t i = 0; i < lengths.size(); at += lengths[i++]) {
    const Exact one(bytes.data.get() + at, lengths[i]);
    dwcp::Blake3(one, digest);
    CHECK(std::memcmp(digest, digests.data.get() + i * sizeof(digest), sizeof(digest)) == 0);
    if (one.length <= dwcp::Blake3State::kSubtreeBytes) {
      uint8_t plain[dwcp::kBlake3Bytes];
      dwcp::Blake3Plain(one, plain);
      CHECK(std::memcmp(digest, plain, sizeof(digest)) == 0);
    }
    CHECK(state->Update(one));
  }
  dwcp::Blake3(bytes, digest);
  uint8_t streamed[dwcp::kBlake3Bytes];
  state->Digest(streamed);
  CHECK(std::memcmp(digest, streamed, sizeof(digest)) == 0);
  std::printf("blake3: tested, %s\n", dwcp::Blake3Way());
}

void TestChunk() {
  const Exact bytes = StateLike(300'000);
  for (int round = 0; round < 2000; ++round) {
    const size_t from = 8 + Next(40'000);
    const size_t to = from + Next(3000);
    const uint16_t mask = round % 2 == 0 ? 0x7ff0 : 0x7f00;
    // The buffer ends where the places do, so that a read past them is noticed.
    const Exact part(bytes.data.get() + from - 8, to - from + 8);
    const size_t plain = dwcp::ChunkScanPlain().find(part.data.get(), 8, part.length, mask);
    CHECK(dwcp::ChunkScanChosen().find(part.data.get(), 8, part.length, mask) == plain);
  }
  for (const uint32_t average : {512u, 3000u, 65536u}) {
    for (const bool is_last : {true, false}) {
      const Outcome list = dwcp::Chunk(bytes, {average / 4, average, average * 4}, is_last, dwcp::DigestKind::kBlake3);
      CHECK(list.fault == Fault::kNone && list.bytes.length() % 36 == 0);
      size_t sum = 0;
      for (size_t at = 0; at < list.bytes.length(); at += 36) {
        uint32_t length;
        std::memcpy(&length, list.bytes.data() + at, sizeof(length));
        CHECK(length > 0 && length <= average * 4);
        sum += length;
      }
      CHECK(is_last ? sum == bytes.length : sum + average * 4 > bytes.length);
    }
  }
  std::printf("chunk: tested, %s\n", dwcp::ChunkScanChosen().name);
}

void TestSocket() {
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t length = sizeof(address);
  CHECK(bind(listener, reinterpret_cast<sockaddr*>(&address), length) == 0 && listen(listener, 1) == 0);
  getsockname(listener, reinterpret_cast<sockaddr*>(&address), &length);
  const int client = socket(AF_INET, SOCK_STREAM, 0);
  CHECK(connect(client, reinterpret_cast<sockaddr*>(&address), length) == 0);
  CHECK(dwcp::SetCongestionControl(client, "reno") && dwcp::GetCongestionControl(client) == "reno");
  CHECK(!dwcp::SetCongestionControl(client, std::string(500, 'x')));
  CHECK(dwcp::SetMaxPacingRate(client, UINT64_MAX) && dwcp::SetNotSentLowWater(client, 1 << 17));
  std::array<double, dwcp::kTcpInfoFields> fields;
  CHECK(dwcp::ReadTcpInfo(client, fields) && fields[4] > 0 && !dwcp::ReadTcpInfo(-1, fields));
  close(client);
  close(listener);
  std::puts("socket: tested");
}

// Returns how many KiB of this process are in huge pages.
long HugeKib() {
  long total = 0;
  char line[256];
  std::FILE* maps = std::fopen("/proc/self/smaps", "r");
  CHECK(maps != nullptr);
  while (std::fgets(line, sizeof(line), maps) != nullptr) {
    long kib = 0;
    if (std::sscanf(line, "AnonHugePages: %ld kB", &kib) == 1) total += kib;
  }
  std::fclose(maps);
  return total;
}

// Tracks random writes, first touches and growth, with huge pages asked for or declined. Half of the memory is populated before.
void TrackPages(bool huge) {
  constexpr size_t kPage = 4096;
  constexpr size_t kHuge = 2 << 20;
  constexpr size_t kMost = 16 * kHuge;
  void* mapped = mmap(nullptr, kMost + kHuge, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  CHECK(mapped != MAP_FAILED);
  auto* memory = reinterpret_cast<uint8_t*>((reinterpret_cast<uintptr_t>(mapped) + kHuge - 1) / kHuge * kHuge);
  madvise(memory, kMost, huge ? MADV_HUGEPAGE : MADV_NOHUGEPAGE);
  size_t length = 4 * kHuge;
  std::memset(memory, 5, length / 2);
  const long huge_kib = HugeKib();
  dwcp::DirtyPages pages;
  if (!pages.Start(reinterpret_cast<uintptr_t>(memory), length)) {
    std::printf("memory: NOT TESTED: %s\n", pages.problem().c_str());
    munmap(mapped, kMost + kHuge);
    return;
  }
  volatile uint8_t sum = 0;
  for (int round = 0; round < 60; ++round) {
    if (round % 5 == 4 && length < kMost) length += (Next(8) + 1) * 65536;
    std::set<uint32_t> expected;
    for (uint32_t left = Next(400); left > 0; --left) {
      const size_t at = Next(static_cast<uint32_t>(length));
      memory[at] = static_cast<uint8_t>(round + 1);
      expected.insert(static_cast<uint32_t>(at / kPage));
      sum = memory[Next(static_cast<uint32_t>(length))];
    }
    std::vector<uint32_t> written;
    CHECK(pages.Collect(length, written));
    CHECK(written == std::vector<uint32_t>(expected.begin(), expected.end()));
  }
  // These are more regions than one scan returns.
  std::vector<uint32_t> written;
  for (size_t page = 0; page < length / kPage; page += 2) memory[page * kPage] += 1;
  CHECK(pages.Collect(length, written) && written.size() == length / kPage / 2 && written.back() == length / kPage - 2);
  CHECK(!pages.Collect(length - kPage, written));
  pages.Stop();
  pages.Stop();
  memory[0] = static_cast<uint8_t>(sum);
  munmap(mapped, kMost + kHuge);
  std::printf("memory: tested, huge pages %s, %ld KiB of them before\n", huge ? "asked for" : "declined", huge_kib);
}

// Applies the frames of a changing memory to a flat copy. Forks of an image and their origins must not affect each other.
void TestPageImages() {
  if (!dwcp::HashProblem().empty() || !dwcp::PageDeltaProblem().empty()) return void(std::puts("images: NOT TESTED: no libxxhash or libzstd"));
  constexpr size_t kPages = 700;
  constexpr size_t kPageBytes = 256;
  const std::vector<dwcp::RegionShape> shapes = {{kPageBytes, 5, 0}, {kPageBytes, kPages, 5}};
  const size_t slabs = dwcp::PagePool::For(kPageBytes).slab_count();
  {
    auto source = std::make_shared<dwcp::PageImage>(shapes);
    auto target = std::make_shared<dwcp::PageImage>(shapes);
    std::vector<std::shared_ptr<dwcp::PageImage>> baselines;
    std::vector<Exact> memories;
    std::optional<dwcp::FrameReader> reader;
    reader.emplace(target);
    Exact memory(kPages * kPageBytes);
    std::fill_n(memory.data.get(), memory.length, uint8_t{0});
    Exact arrived(memory.data.get(), memory.length);
    for (int round = 0; round < 30; ++round) {
      std::vector<uint32_t> listed;
      for (uint32_t page = 0; page < kPages; ++page) {
        uint8_t* at = memory.data.get() + page * kPageBytes;
        const uint32_t what = Next(40);
        if (what == 0) std::copy_n(StateLike(kPageBytes).data.get(), kPageBytes, at);
        if (what == 1) std::copy_n(memory.data.get() + Next(kPages) * kPageBytes, kPageBytes, at);
        if (what == 2) std::fill_n(at, kPageBytes, uint8_t{0});
        if (what == 3) at[Next(kPageBytes)] += 1;
        if (Next(3) > 0 || what < 4) listed.push_back(page);
      }
      dwcp::PageBatch batch(source);
      std::vector<uint8_t> bytes;
      for (const uint32_t page : listed) bytes.insert(bytes.end(), memory.data.get() + page * kPageBytes, memory.data.get() + (page + 1) * kPageBytes);
      const dwcp::TakeOptions options = {1, kPageBytes, true, true, true, kPages};
      const Outcome taken = batch.Take({bytes.data(), bytes.size()}, {reinterpret_cast<uint8_t*>(listed.data()), listed.size() * 4}, options);
      CHECK(taken.fault == Fault::kNone);
      const auto* head = reinterpret_cast<const uint32_t*>(taken.bytes.data());
      CHECK(head[0] == listed.size());
      const auto method = static_cast<dwcp::PackMethod>(round % 4);
      // Only page deltas may refer to old content.
      const bool is_delta = method == dwcp::PackMethod::kPageDelta;
      const Outcome packed = batch.Pack(method, 1, 8, dwcp::kDigestBytes);
      CHECK(packed.fault == Fault::kNone);
      const auto* numbers = reinterpret_cast<const uint32_t*>(packed.bytes.data());
      dwcp::PageFrame frame;
      frame.region = 1;
      frame.page_bytes = kPageBytes;
      frame.pages = listed;
      frame.references.assign(head + 4, head + 4 + head[3]);
      const uint8_t* hashes = taken.bytes.data() + (4 + head[3]) * 4;
      frame.outcomes.assign(hashes + listed.size() * 16, hashes + listed.size() * 17);
      frame.method = static_cast<dwcp::PackMethod>(numbers[0]);
      frame.sources.assign(numbers + 3, numbers + 3 + numbers[2]);
      if (!is_delta || frame.method != method) std::replace(frame.outcomes.begin(), frame.outcomes.end(), uint8_t{3}, uint8_t{4});
      const size_t payload = packed.bytes.length() - dwcp::kDigestBytes - numbers[1];
      const Exact packed_bytes(packed.bytes.data() + payload, numbers[1]);
      frame.head = {1, 2, 3};
      std::vector<uint8_t> checked = frame.head;
      checked.insert(checked.end(), hashes, hashes + listed.size() * dwcp::kDigestBytes);
      dwcp::Hash({checked.data(), checked.size()}, frame.check.emplace().data());
      // The pages are handed out in one round, and written to a memory in the next.
      const bool is_placed = round % 2 == 1;
      const Exact before(arrived.data.get(), arrived.length);
      uint8_t* to = is_placed ? arrived.data.get() : nullptr;
      bool is_read = false;
      Outcome pages;
      // A refused frame must change neither the memory nor the image. An accepted one must give the same pages.
      for (int attack = 0; attack < 20 && !is_read; ++attack) {
        dwcp::PageFrame bad = frame;
        Exact mutant(packed_bytes.data.get(), packed_bytes.length);
        if (mutant.length > 0) mutant.data[Next(static_cast<uint32_t>(mutant.length))] ^= static_cast<uint8_t>(1 + Next(255));
        if (!bad.references.empty() && Next(2) == 0) bad.references[Next(static_cast<uint32_t>(bad.references.size()))] = Next(kPages + 50);
        if (!bad.sources.empty() && Next(2) == 0) bad.sources[Next(static_cast<uint32_t>(bad.sources.size()))] = Next(kPages + 50);
        if (Next(4) == 0) (*bad.check)[Next(dwcp::kDigestBytes)] ^= 1;
        pages = reader->Read(bad, mutant, to);
        is_read = pages.fault == Fault::kNone;
        CHECK(is_read || pages.fault == Fault::kCorrupt);
        CHECK(is_read || std::memcmp(arrived.data.get(), before.data.get(), before.length) == 0);
      }
      if (!is_read) pages = reader->Read(frame, packed_bytes, to);
      CHECK(pages.fault == Fault::kNone && pages.bytes.length() == listed.size() * (is_placed ? dwcp::kDigestBytes : kPageBytes));
      for (size_t index = 0; index < listed.size() && is_placed; ++index) {
        dwcp::PageHash hash;
        dwcp::Hash({bytes.data() + index * kPageBytes, kPageBytes}, hash.data());
        CHECK(std::memcmp(pages.bytes.data() + index * dwcp::kDigestBytes, hash.data(), hash.size()) == 0);
      }
      for (size_t index = 0; index < listed.size() && !is_placed; ++index) {
        CHECK(std::memcmp(pages.bytes.data() + index * kPageBytes, bytes.data() + index * kPageBytes, kPageBytes) == 0);
        std::copy_n(pages.bytes.data() + index * kPageBytes, kPageBytes, arrived.data.get() + listed[index] * kPageBytes);
      }
      for (const uint32_t page : listed) CHECK(std::memcmp(arrived.data.get() + page * kPageBytes, memory.data.get() + page * kPageBytes, kPageBytes) == 0);
      if (round % 5 == 4) {
        // This records the content of the whole image, including the pages that this frame didn't list.
        baselines.push_back(target);
        baselines.back()->Keep();
        memories.emplace_back(memory.length);
        for (uint64_t page = 0; page < kPages; ++page) {
          const uint8_t* content = target->Content(1, page);
          std::memset(memories.back().data.get() + page * kPageBytes, 0, kPageBytes);
          if (content != nullptr) std::copy_n(content, kPageBytes, memories.back().data.get() + page * kPageBytes);
        }
        target = std::make_shared<dwcp::PageImage>(*target, shapes);
        reader.emplace(target);
        CHECK(target->CountKnown(memories.back(), kPageBytes) > 0);
      }
    }
    for (size_t index = 0; index < baselines.size(); ++index) {
      for (uint64_t page = 0; page < kPages; ++page) {
        const uint8_t* content = baselines[index]->Content(1, page);
        if (content != nullptr) CHECK(std::memcmp(content, memories[index].data.get() + page * kPageBytes, kPageBytes) == 0);
      }
      if (index % 2 == 0) CHECK(baselines[index]->Unkeep() > 0);
    }
  }
  // At most this many unused slabs may be kept.
  CHECK(dwcp::PagePool::For(kPageBytes).slab_count() <= std::max<size_t>(slabs, 16));
  std::puts("images: tested");
}

struct SocketPair {
  int ends[2];
  SocketPair() {
    CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    for (const int end : ends) CHECK(fcntl(end, F_SETFL, O_NONBLOCK) == 0);
  }
};

std::vector<uint8_t> Bytes16(std::initializer_list<uint64_t> words) {
  std::vector<uint8_t> bytes;
  for (const uint64_t word : words) {
    for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<uint8_t>(word >> shift));
  }
  return bytes;
}

// This is test case 15 of "The Galois/Counter Mode of Operation (GCM)" (McGrew and Viega, 2005). It also encrypts and decrypts in parts of
// any length.
void TestCipherOf(std::unique_ptr<dwcp::AesGcm> (*create)(dwcp::AesGcm::Direction)) {
  const auto sealing = create(dwcp::AesGcm::Direction::kSeal);
  const auto opening = create(dwcp::AesGcm::Direction::kOpen);
  const auto key = Bytes16({0xfeffe9928665731c, 0x6d6a8f9467308308, 0xfeffe9928665731c, 0x6d6a8f9467308308});
  const auto nonce = Bytes16({0xcafebabefacedbad, 0xdecaf88800000000});
  CHECK(sealing->UseKey(key.data()) && opening->UseKey(key.data()));
  auto text = Bytes16({0xd9313225f88406e5, 0xa55909c5aff5269a, 0x86a7a9531534f7da, 0x2e4c303d8a318a72, 0x1c3c0c9595680953,
                       0x2fcf0e2449a6b525, 0xb16aedf5aa0de657, 0xba637b391aafd255});
  uint8_t tag[dwcp::kTagBytes];
  CHECK(sealing->Begin(nonce.data()) && sealing->Update(text.data(), text.size(), text.data()) && sealing->FinishSealed(tag));
  const auto expected = Bytes16({0xb094dac5d93471bd, 0xec1a502270e3cc6c});
  CHECK(std::memcmp(tag, expected.data(), sizeof(tag)) == 0);
  for (size_t length = 0; length < 1400; length += 1 + Next(9)) {
    const Exact plain(length);
    for (size_t at = 0; at < length; ++at) plain.data[at] = static_cast<uint8_t>(Next(256));
    const Exact sealed(length);
    CHECK(sealing->Begin(nonce.data()) && sealing->Update(plain.data.get(), length, sealed.data.get()) && sealing->FinishSealed(tag));
    const Exact opened(length);
    CHECK(opening->Begin(nonce.data()));
    for (size_t at = 0; at < length;) {
      const size_t part = 1 + Next(static_cast<uint32_t>(length - at));
      CHECK(opening->Update(sealed.data.get() + at, part, opened.data.get() + at));
      at += part;
    }
    CHECK(opening->FinishOpened(tag));
    CHECK(std::memcmp(opened.data.get(), plain.data.get(), length) == 0);
  }
}

void TestCipher() {
  if (!dwcp::AesGcmProblem().empty()) {
    std::printf("cipher: NOT TESTED: %s\n", dwcp::AesGcmProblem().c_str());
    return;
  }
  TestCipherOf(dwcp::AesGcm::Create);
  std::printf("cipher: tested: %s\n", dwcp::AesGcmVersion().c_str());
}

constexpr uint64_t kTestRekeyBytes = 300'000;
constexpr uint32_t kTestBodyMax = 300'000;

dwcp::LinkOptions StreamOptions(bool is_sealed, bool is_caller, size_t queue_bytes = 1 << 20) {
  dwcp::LinkOptions options;
  options.rooms[4] = kTestBodyMax + 1;
  options.rooms[9] = 1;
  options.receive_queue_bytes = queue_bytes;
  if (!is_sealed) return options;
  dwcp::Secret secrets[2];
  secrets[0].fill(1);
  secrets[1].fill(2);
  options.sealing = dwcp::Seal::Create(secrets[is_caller ? 0 : 1], dwcp::AesGcm::Direction::kSeal, kTestRekeyBytes);
  options.opening = dwcp::Seal::Create(secrets[is_caller ? 1 : 0], dwcp::AesGcm::Direction::kOpen, kTestRekeyBytes);
  CHECK(options.sealing != nullptr && options.opening != nullptr);
  return options;
}

dwcp::OutgoingFrame FrameOf(uint32_t sequence, const Exact& body, uint8_t type = 4) {
  dwcp::OutgoingFrame frame;
  frame.head = {type, static_cast<uint32_t>(body.length), 7, sequence, 9};
  frame.body = body.data.get();
  return frame;
}

Exact RandomBody(uint32_t length) {
  Exact body(length);
  for (size_t at = 0; at < length; ++at) body.data[at] = static_cast<uint8_t>(Next(256));
  return body;
}

// Returns the bytes that a link sends for these bodies.
std::vector<uint8_t> WireOf(bool is_sealed, const std::vector<Exact>& bodies, uint8_t type = 4) {
  const SocketPair pair;
  dwcp::StreamLink link(std::make_unique<dwcp::SocketCarrier>(pair.ends[0]), StreamOptions(is_sealed, true), [] {});
  uint32_t sequence = 0;
  for (const Exact& body : bodies) link.Write(FrameOf(sequence++, body, type));
  link.End();
  std::vector<uint8_t> wire;
  uint8_t part[65536];
  for (ssize_t got = -1; got != 0;) {
    link.OnReady(false, true);
    got = read(pair.ends[1], part, sizeof(part));
    if (got > 0) wire.insert(wire.end(), part, part + got);
  }
  close(pair.ends[1]);
  return wire;
}

// Returns how many of `bodies` come out of `wire` whole and in order, and how the link ends.
std::pair<size_t, dwcp::LinkEnd> Received(bool is_sealed, const std::vector<uint8_t>& wire, const std::vector<Exact>& bodies) {
  const SocketPair pair;
  dwcp::StreamLink link(std::make_unique<dwcp::SocketCarrier>(pair.ends[0]), StreamOptions(is_sealed, false), [] {});
  const Exact exact(wire.data(), wire.size());
  link.Begin(exact);
  close(pair.ends[1]);
  link.OnReady(true, false);
  dwcp::LinkNews news;
  link.Take(news, true);
  size_t whole = 0;
  for (const auto& frame : news.frames) {
    if (!frame.is_intact) continue;
    CHECK(frame.head.sequence >= whole && frame.head.sequence < bodies.size());
    const Exact& body = bodies[frame.head.sequence];
    CHECK(frame.body.length() == body.length && (body.length == 0 || std::memcmp(frame.body.data(), body.data.get(), body.length) == 0));
    ++whole;
  }
  return {whole, news.end};
}

void TestStreamAttacks(bool is_sealed) {
  using dwcp::LinkEnd;
  std::vector<Exact> bodies;
  for (const uint32_t length : {40u, 0u, 17u}) bodies.push_back(RandomBody(length));
  const auto wire = WireOf(is_sealed, bodies);
  CHECK(Received(is_sealed, wire, bodies) == std::make_pair(size_t{3}, LinkEnd::kEnded));
  const size_t head = is_sealed ? 36 : 44;
  const size_t first = head + 40 + (is_sealed ? 16 : 0);
  for (size_t at = 0; at < wire.size(); ++at) {
    const std::vector<uint8_t> cut(wire.begin(), wire.begin() + static_cast<ptrdiff_t>(at));
    const bool is_boundary = at == 0 || at == first || at == first + head;
    CHECK(Received(is_sealed, cut, bodies).second == (is_boundary ? LinkEnd::kEnded : LinkEnd::kCutOff));
    auto changed = wire;
    changed[at] ^= static_cast<uint8_t>(1 + Next(255));
    const auto [whole, end] = Received(is_sealed, changed, bodies);
    CHECK(whole < bodies.size());
    CHECK(end == LinkEnd::kForged || end == LinkEnd::kDamagedHead || (!is_sealed && end == LinkEnd::kEnded));
  }
  if (!is_sealed) return;
  std::vector<uint8_t> again(wire.begin(), wire.begin() + static_cast<ptrdiff_t>(first));
  again.insert(again.end(), wire.begin(), wire.end());
  CHECK(Received(true, again, bodies) == std::make_pair(size_t{1}, LinkEnd::kForged));
  const std::vector<uint8_t> left_out(wire.begin() + static_cast<ptrdiff_t>(first), wire.end());
  CHECK(Received(true, left_out, bodies) == std::make_pair(size_t{0}, LinkEnd::kForged));
}

void TestStreamLimits(bool is_sealed) {
  using dwcp::LinkEnd;
  std::vector<Exact> at_bound;
  at_bound.push_back(RandomBody(kTestBodyMax));
  CHECK(Received(is_sealed, WireOf(is_sealed, at_bound), at_bound) == std::make_pair(size_t{1}, LinkEnd::kEnded));
  std::vector<Exact> past;
  past.push_back(RandomBody(kTestBodyMax + 1));
  CHECK(Received(is_sealed, WireOf(is_sealed, past), past).second == LinkEnd::kRefusedLength);
  std::vector<Exact> little;
  little.push_back(RandomBody(1));
  CHECK(Received(is_sealed, WireOf(is_sealed, little, 9), little).second == LinkEnd::kRefusedLength);
  CHECK(Received(is_sealed, WireOf(is_sealed, little, 5), little).second == LinkEnd::kRefusedLength);
}

using CarrierPair = std::array<std::unique_ptr<dwcp::Carrier>, 2>;

CarrierPair Carriers(bool is_shared) {
  if (!is_shared) {
    const SocketPair pair;
    return {std::make_unique<dwcp::SocketCarrier>(pair.ends[0]), std::make_unique<dwcp::SocketCarrier>(pair.ends[1])};
  }
  std::string problem;
  auto caller = dwcp::PrepareSharedCarrier(true, problem);
  auto called = dwcp::PrepareSharedCarrier(false, problem);
  CHECK(called->Join(caller->Invitation()).empty() && caller->Join(called->Invitation()).empty());
  return {std::move(caller), std::move(called)};
}

// The peer of this ring is the test, which writes whatever it likes into it.
class OpenRing final : public dwcp::RingCarrier {
 public:
  OpenRing() {
    inbox_ = inbox.get();
    outgoing_ = outgoing.get();
  }
  std::vector<uint8_t> Invitation() const override { return {}; }
  std::string Join(std::span<const uint8_t>) override { return ""; }
  void Shut() override {}

  const std::unique_ptr<dwcp::Inbox> inbox = std::make_unique<dwcp::Inbox>();
  const std::unique_ptr<uint8_t[]> outgoing = std::make_unique<uint8_t[]>(dwcp::Inbox::kRingBytes);

 private:
  void Deliver(size_t offset, size_t length, uint64_t) override { CHECK(offset + length <= dwcp::Inbox::kRingBytes); }
  void Acknowledge(uint64_t) override {}
  bool Silence() override { return true; }
};

void TestRingCounters() {
  constexpr uint64_t kRing = dwcp::Inbox::kRingBytes;
  OpenRing ring;
  const Exact bytes(kRing + 100);
  uint64_t sent = 0, received = 0;
  for (int turn = 0; turn < 200; ++turn) {
    const iovec part = {bytes.data.get(), 1 + Next(kRing + 100)};
    const uint64_t choices[] = {1, kRing - 1, kRing, kRing + 1, uint64_t{1} << 62, ~uint64_t{0}, 1 + Next(kRing)};
    const uint64_t unread = choices[Next(std::size(choices))];
    ring.inbox->delivered = (received + unread) & ~dwcp::Inbox::kEnded;
    ring.inbox->consumed = sent - unread;
    const ssize_t got = ring.Receive(&part, 1);
    CHECK(unread > kRing ? got == -1 && errno == EPROTO : got == static_cast<ssize_t>(std::min(unread, part.iov_len)));
    const ssize_t put = ring.Send(&part, 1);
    CHECK(unread >= kRing ? put == -1 : put == static_cast<ssize_t>(std::min(kRing - unread, part.iov_len)));
    received += std::max<ssize_t>(got, 0);
    sent += std::max<ssize_t>(put, 0);
  }
}

void TestStreamFlow(bool is_sealed, bool is_shared) {
  CarrierPair pair = Carriers(is_shared);
  dwcp::StreamLink from(std::move(pair[0]), StreamOptions(is_sealed, true), [] {});
  dwcp::StreamLink to(std::move(pair[1]), StreamOptions(is_sealed, false, 100'000), [] {});
  std::vector<Exact> bodies;
  for (int at = 0; at < 60; ++at) bodies.push_back(RandomBody(Next(3) == 0 ? Next(kTestBodyMax) : Next(300)));
  uint32_t sequence = 0;
  for (const Exact& body : bodies) from.Write(FrameOf(sequence++, body));
  uint64_t sent = 0;
  size_t received = 0;
  bool was_full = false;
  for (int turn = 0; turn < 100'000 && (received < bodies.size() || sent < bodies.size()); ++turn) {
    from.OnReady(false, true);
    to.OnReady(true, false);
    dwcp::LinkNews news;
    from.Take(news, false);
    sent += news.sent_frames;
    was_full = was_full || !to.Wants().reads;
    if (Next(3) != 0) continue;
    size_t cost = 0;
    to.Take(news, true);
    for (const auto& frame : news.frames) {
      const Exact& body = bodies[received];
      CHECK(frame.is_intact && frame.head.sequence == received && frame.head.id == 7 && frame.head.ack == 9);
      CHECK(frame.body.length() == body.length && (body.length == 0 || std::memcmp(frame.body.data(), body.data.get(), body.length) == 0));
      cost += body.length;
      ++received;
    }
    // The link may hold a full queue, one more frame, and what came behind that in the same read.
    CHECK(cost < 100'000 + kTestBodyMax + 65'536);
  }
  CHECK(received == bodies.size() && sent == bodies.size() && was_full);
  to.Close();
  from.Write(FrameOf(0, bodies[0]));
  for (int turn = 0; turn < 10; ++turn) from.OnReady(true, true);
  CHECK(from.Wants().fd == -1);
}

// Bodies are freed as soon as Close returns, while the thread is in the middle of them.
void TestStreamThread(bool is_sealed, bool is_shared) {
  for (int round = 0; round < 20; ++round) {
    CarrierPair pair = Carriers(is_shared);
    auto from = std::make_shared<dwcp::StreamLink>(std::move(pair[0]), StreamOptions(is_sealed, true), [] {});
    auto to = std::make_shared<dwcp::StreamLink>(std::move(pair[1]), StreamOptions(is_sealed, false), [] {});
    dwcp::StreamThread& thread = *dwcp::StreamThread::Get();
    {
      std::vector<Exact> bodies;
      for (int at = 0; at < 8; ++at) bodies.push_back(RandomBody(20'000 + Next(200'000)));
      for (const auto& link : {from, to}) {
        link->is_on_thread = true;
        thread.Add(link);
      }
      for (const Exact& body : bodies) {
        if (from->Write(FrameOf(0, body))) thread.Wake();
      }
      dwcp::LinkNews news;
      for (uint32_t turn = Next(30); turn > 0; --turn) {
        poll(nullptr, 0, 1);
        if (to->Take(news, true)) thread.Wake();
      }
      from->Close();
      thread.Wake();
    }
    to->Close();
    thread.Wake();
  }
}

void TestStream() {
  if (!dwcp::HashProblem().empty()) {
    std::printf("stream: NOT TESTED: %s\n", dwcp::HashProblem().c_str());
    return;
  }
  const bool can_seal = dwcp::AesGcmProblem().empty();
  for (const bool is_sealed : {false, true}) {
    if (is_sealed && !can_seal) continue;
    TestStreamAttacks(is_sealed);
    TestStreamLimits(is_sealed);
    for (const bool is_shared : {false, true}) {
      if (is_shared && !dwcp::SharedCarrierProblem().empty()) continue;
      TestStreamFlow(is_sealed, is_shared);
      TestStreamThread(is_sealed, is_shared);
    }
  }
  TestRingCounters();
  std::printf("stream: tested\nseal: %s\n", can_seal ? "tested" : ("NOT TESTED: " + dwcp::AesGcmProblem()).c_str());
}

// The owner frees its memory while other threads copy from it. Nobody may read it afterwards.
void TestLentMemory() {
  if (!dwcp::HashProblem().empty()) {
    std::printf("lent: NOT TESTED: %s\n", dwcp::HashProblem().c_str());
    return;
  }
  constexpr size_t kPageBytes = 4096;
  constexpr uint32_t kPages = 64;
  std::vector<uint32_t> numbers(kPages);
  for (uint32_t page = 0; page < kPages; ++page) numbers[page] = page;
  const Bytes all = {reinterpret_cast<const uint8_t*>(numbers.data()), kPages * sizeof(uint32_t)};
  for (int round = 0; round < 50; ++round) {
    auto memory = std::make_unique<Exact>(kPages * kPageBytes);
    std::fill_n(memory->data.get(), memory->length, 1);
    std::fill_n(memory->data.get() + 3 * kPageBytes, kPageBytes, 0);
    auto lent = dwcp::LentMemory::Lend(memory->data.get(), memory->length, memory->length);
    CHECK(lent != nullptr);
    const uint32_t number = lent->number();
    std::vector<std::thread> readers;
    for (int reader = 0; reader < 3; ++reader) {
      readers.emplace_back([&all, number] {
        Exact copy((kPages - 1) * kPageBytes);
        for (;;) {
          const dwcp::LentMemory::Use use(number);
          if (use.data() == nullptr) return;
          const Outcome outcome = dwcp::CopyPages(use.data(), use.length(), all, kPageBytes, copy.data.get());
          CHECK(outcome.fault == Fault::kNone && outcome.bytes.data()[0] == kPages - 1);
          const uint8_t* held = outcome.bytes.data() + sizeof(uint32_t) + kPages * dwcp::kDigestBytes;
          CHECK(held[3] == 0 && held[4] == 1);
          // Compared with its own hashes, no page has changed.
          const Bytes known = {outcome.bytes.data() + sizeof(uint32_t), kPages * dwcp::kDigestBytes};
          CHECK(dwcp::ChangedPages(use.data(), use.length(), 0, kPages, kPageBytes, known).bytes.length() == 0);
          const Bytes fewer = {known.data, known.length - 1};
          CHECK(dwcp::ChangedPages(use.data(), use.length(), 0, kPages + 9, kPageBytes, fewer).bytes.length() == sizeof(uint32_t));
          CHECK(dwcp::CopyPages(use.data(), use.length() - 1, all, kPageBytes, copy.data.get()).fault == Fault::kUnavailable);
        }
      });
    }
    std::this_thread::yield();
    CHECK(lent->Extend(memory->data.get(), memory->length));
    if (round % 2 == 0) {
      lent->TakeBack();
    } else {
      CHECK(!lent->Extend(memory->data.get() + 1, memory->length));
    }
    memory.reset();
    for (std::thread& reader : readers) reader.join();
  }
  uint8_t byte = 0;
  CHECK(dwcp::LentMemory::Lend(&byte, 1, size_t{1} << 46) == nullptr);
  std::printf("lent: tested\n");
}

}  // namespace

int main() {
  TestLibrary();
  TestZstd();
  TestDictionary();
  TestLz4();
  TestDelta();
  TestPageDelta();
  TestPageImages();
  TestHash();
  TestBlake3();
  TestChunk();
  TestSocket();
  TestCipher();
  TestStream();
  TestLentMemory();
  TrackPages(false);
  TrackPages(true);
  return 0;
}
