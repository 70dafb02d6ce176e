#include "blake3.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "../system/stop.h"

namespace dwcp {
namespace {

constexpr size_t kBlockBytes = 64;
constexpr size_t kLeafBytes = 1024;
constexpr size_t kLanes = 16;
constexpr size_t kNarrowLanes = 8;
constexpr uint32_t kIv[8] = {0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
constexpr uint32_t kStart = 1;
constexpr uint32_t kEnd = 2;
constexpr uint32_t kParent = 4;
constexpr uint32_t kRoot = 8;
constexpr uint8_t kPermutation[16] = {2, 6, 3, 10, 7, 0, 4, 13, 1, 11, 12, 5, 9, 14, 15, 8};

struct Schedule {
  uint8_t word[7][16];
};

constexpr Schedule MakeSchedule() {
  Schedule schedule{};
  for (uint8_t i = 0; i < 16; ++i) schedule.word[0][i] = i;
  for (int round = 1; round < 7; ++round) {
    for (int i = 0; i < 16; ++i) schedule.word[round][i] = schedule.word[round - 1][kPermutation[i]];
  }
  return schedule;
}

constexpr Schedule kSchedule = MakeSchedule();

// Eight or sixteen hashes are computed side by side. Compilers split these into halves if the registers are shorter.
typedef uint32_t Narrow __attribute__((vector_size(4 * kNarrowLanes)));
typedef uint32_t Wide __attribute__((vector_size(4 * kLanes)));

// Word is uint32_t for one hash, and one of those for many.
template <class Word>
__attribute__((always_inline)) inline void Mix(Word& a, Word& b, Word& c, Word& d, const Word& x, const Word& y) {
  a = a + b + x;
  d ^= a;
  d = d >> 16 | d << 16;
  c += d;
  b ^= c;
  b = b >> 12 | b << 20;
  a = a + b + y;
  d ^= a;
  d = d >> 8 | d << 24;
  c += d;
  b ^= c;
  b = b >> 7 | b << 25;
}

template <class Word>
__attribute__((always_inline)) inline void Compress(Word* chain, const Word* words, const Word& low, const Word& high, const Word& length,
                                                    const Word& flags) {
  Word v[16];
  for (int i = 0; i < 8; ++i) v[i] = chain[i];
  for (int i = 0; i < 4; ++i) v[8 + i] = Word{} + kIv[i];
  v[12] = low;
  v[13] = high;
  v[14] = length;
  v[15] = flags;
#pragma GCC unroll 7
  for (int round = 0; round < 7; ++round) {
    const uint8_t* at = kSchedule.word[round];
    Mix(v[0], v[4], v[8], v[12], words[at[0]], words[at[1]]);
    Mix(v[1], v[5], v[9], v[13], words[at[2]], words[at[3]]);
    Mix(v[2], v[6], v[10], v[14], words[at[4]], words[at[5]]);
    Mix(v[3], v[7], v[11], v[15], words[at[6]], words[at[7]]);
    Mix(v[0], v[5], v[10], v[15], words[at[8]], words[at[9]]);
    Mix(v[1], v[6], v[11], v[12], words[at[10]], words[at[11]]);
    Mix(v[2], v[7], v[8], v[13], words[at[12]], words[at[13]]);
    Mix(v[3], v[4], v[9], v[14], words[at[14]], words[at[15]]);
  }
  for (int i = 0; i < 8; ++i) chain[i] = v[i] ^ v[i + 8];
}

// Turns rows of eight words into columns.
__attribute__((always_inline)) inline void Transpose(Narrow* rows) {
  Narrow pairs[8];
  Narrow quads[8];
  for (int i = 0; i < 8; i += 2) {
    pairs[i] = __builtin_shufflevector(rows[i], rows[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
    pairs[i + 1] = __builtin_shufflevector(rows[i], rows[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
  }
  for (int i = 0; i < 8; i += 4) {
    quads[i] = __builtin_shufflevector(pairs[i], pairs[i + 2], 0, 1, 8, 9, 4, 5, 12, 13);
    quads[i + 1] = __builtin_shufflevector(pairs[i], pairs[i + 2], 2, 3, 10, 11, 6, 7, 14, 15);
    quads[i + 2] = __builtin_shufflevector(pairs[i + 1], pairs[i + 3], 0, 1, 8, 9, 4, 5, 12, 13);
    quads[i + 3] = __builtin_shufflevector(pairs[i + 1], pairs[i + 3], 2, 3, 10, 11, 6, 7, 14, 15);
  }
  for (int i = 0; i < 4; ++i) {
    rows[i] = __builtin_shufflevector(quads[i], quads[i + 4], 0, 1, 2, 3, 8, 9, 10, 11);
    rows[i + 4] = __builtin_shufflevector(quads[i], quads[i + 4], 4, 5, 6, 7, 12, 13, 14, 15);
  }
}

// The same for sixteen. Each step interleaves the first half of the rows with the second.
__attribute__((always_inline)) inline void Transpose(Wide* rows) {
#pragma GCC unroll 4
  for (int step = 0; step < 4; ++step) {
    Wide mixed[16];
#pragma GCC unroll 8
    for (int i = 0; i < 8; ++i) {
      mixed[2 * i] = __builtin_shufflevector(rows[i], rows[i + 8], 0, 16, 1, 17, 2, 18, 3, 19, 4, 20, 5, 21, 6, 22, 7, 23);
      mixed[2 * i + 1] = __builtin_shufflevector(rows[i], rows[i + 8], 8, 24, 9, 25, 10, 26, 11, 27, 12, 28, 13, 29, 14, 30, 15, 31);
    }
#pragma GCC unroll 16
    for (int i = 0; i < 16; ++i) rows[i] = mixed[i];
  }
}

// The input of the lanes, each with the same number of whole blocks. Leaves have a counter, and parents have 0.
struct Batch {
  const uint8_t* inputs[kLanes];
  uint64_t counters[kLanes];
  // How many lanes are needed. The others have an input too.
  size_t count = 0;
  size_t blocks;
  bool is_leaf;
  bool is_root;
};

// Writes the chaining values of the lanes from `first` on to their places in `out`.
template <class Lanes>
__attribute__((always_inline)) inline void HashLanes(const Batch& batch, size_t first, uint8_t* out) {
  constexpr size_t kWidth = sizeof(Lanes) / sizeof(uint32_t);
  Lanes chain[kWidth] = {};
  Lanes low;
  Lanes high;
  for (int i = 0; i < 8; ++i) chain[i] = Lanes{} + kIv[i];
  for (size_t lane = 0; lane < kWidth; ++lane) {
    low[lane] = static_cast<uint32_t>(batch.counters[first + lane]);
    high[lane] = static_cast<uint32_t>(batch.counters[first + lane] >> 32);
  }
  for (size_t block = 0; block < batch.blocks; ++block) {
    Lanes words[16];
#pragma GCC unroll 16
    for (size_t row = 0; row < 16; ++row) {
      std::memcpy(&words[row], batch.inputs[first + row % kWidth] + block * kBlockBytes + row / kWidth * sizeof(Lanes), sizeof(Lanes));
    }
    Transpose(words);
    if constexpr (kWidth < 16) Transpose(words + kWidth);
    const uint32_t flags = batch.is_leaf ? (block == 0 ? kStart : 0) | (block + 1 == batch.blocks ? kEnd : 0) : kParent | (batch.is_root ? kRoot : 0);
    Compress(chain, words, low, high, Lanes{} + static_cast<uint32_t>(kBlockBytes), Lanes{} + flags);
  }
  Transpose(chain);
  for (size_t lane = 0; lane < kWidth; ++lane) std::memcpy(out + (first + lane) * kBlake3Bytes, &chain[lane], kBlake3Bytes);
}

__attribute__((always_inline)) inline void HashNarrow(const Batch& batch, uint8_t* out) {
  for (size_t first = 0; first < batch.count; first += kNarrowLanes) HashLanes<Narrow>(batch, first, out);
}

struct Way {
  const char* name;
  void (*hash)(const Batch& batch, uint8_t* out);
};

void HashPlain(const Batch& batch, uint8_t* out) { HashNarrow(batch, out); }

constexpr Way kPlain = {"plain", HashPlain};

#if defined(__x86_64__)

__attribute__((target("avx2"))) void HashAvx2(const Batch& batch, uint8_t* out) { HashNarrow(batch, out); }

// Short vectors gain from AVX-512 too, by its rotations and twice as many registers.
__attribute__((target("avx512f,avx512vl,avx2"))) void HashAvx512(const Batch& batch, uint8_t* out) {
  if (batch.count > kNarrowLanes) HashLanes<Wide>(batch, 0, out);
  else HashNarrow(batch, out);
}

Way Choose() {
  __builtin_cpu_init();
  if (__builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vl")) return {"avx512vl", HashAvx512};
  return __builtin_cpu_supports("avx2") ? Way{"avx2", HashAvx2} : kPlain;
}

#else

Way Choose() { return kPlain; }

#endif

const Way& Chosen() {
  static const Way chosen = Choose();
  return chosen;
}

void Load(const uint8_t* from, uint32_t* words, size_t count) { std::memcpy(words, from, count * sizeof(uint32_t)); }

// Hashes at most one leaf, which may be the root.
void Leaf(Bytes bytes, uint64_t counter, bool is_root, uint8_t* out) {
  uint32_t chain[8];
  std::copy_n(kIv, 8, chain);
  for (size_t at = 0; at == 0 || at < bytes.length; at += kBlockBytes) {
    const size_t length = std::min(kBlockBytes, bytes.length - at);
    const bool is_last = at + length == bytes.length;
    uint8_t block[kBlockBytes] = {};
    if (length > 0) std::memcpy(block, bytes.data + at, length);
    uint32_t words[16];
    Load(block, words, 16);
    const uint32_t flags = (at == 0 ? kStart : 0) | (is_last ? kEnd | (is_root ? kRoot : 0) : 0);
    Compress<uint32_t>(chain, words, static_cast<uint32_t>(counter), static_cast<uint32_t>(counter >> 32), static_cast<uint32_t>(length),
                       flags);
  }
  std::memcpy(out, chain, sizeof(chain));
}

// Joins two chaining values that lie side by side.
void Parent(const uint8_t* children, bool is_root, uint8_t* out) {
  uint32_t chain[8];
  uint32_t words[16];
  std::copy_n(kIv, 8, chain);
  Load(children, words, 16);
  Compress<uint32_t>(chain, words, 0, 0, static_cast<uint32_t>(kBlockBytes), kParent | (is_root ? kRoot : 0));
  std::memcpy(out, chain, sizeof(chain));
}

// Collects whole leaves, or pairs of chaining values, and hashes them side by side.
class Queue {
 public:
  Queue(const Way& way, bool is_leaf, bool is_root = false) : way_(way) {
    batch_.blocks = is_leaf ? kLeafBytes / kBlockBytes : 1;
    batch_.is_leaf = is_leaf;
    batch_.is_root = is_root;
  }

  void Add(const uint8_t* input, uint64_t counter, uint8_t* out) {
    batch_.inputs[batch_.count] = input;
    batch_.counters[batch_.count] = counter;
    outs_[batch_.count++] = out;
    if (batch_.count == kLanes) Flush();
  }

  void Flush() {
    if (batch_.count == 0) return;
    if (batch_.count == 1) {
      const uint8_t* const input = batch_.inputs[0];
      batch_.is_leaf ? Leaf({input, kLeafBytes}, batch_.counters[0], false, outs_[0]) : Parent(input, batch_.is_root, outs_[0]);
    } else {
      uint8_t chains[kLanes * kBlake3Bytes];
      for (size_t lane = batch_.count; lane < kLanes; ++lane) {
        batch_.inputs[lane] = batch_.inputs[0];
        batch_.counters[lane] = 0;
      }
      way_.hash(batch_, chains);
      for (size_t lane = 0; lane < batch_.count; ++lane) std::memcpy(outs_[lane], chains + lane * kBlake3Bytes, kBlake3Bytes);
    }
    batch_.count = 0;
  }

 private:
  const Way& way_;
  Batch batch_;
  uint8_t* outs_[kLanes];
};

size_t LeavesOf(size_t length) { return (length + kLeafBytes - 1) / kLeafBytes; }

// Hashes the leaves of `bytes`. The chaining values of whole leaves are written only when the queue is flushed. A single leaf may be the
// root, which this function can't hash.
void AddLeaves(Queue& queue, Bytes bytes, uint64_t counter, uint8_t* chains) {
  for (size_t at = 0; at < bytes.length; at += kLeafBytes, ++counter, chains += kBlake3Bytes) {
    const size_t length = std::min(kLeafBytes, bytes.length - at);
    if (length == kLeafBytes) queue.Add(bytes.data + at, counter, chains);
    else Leaf({bytes.data + at, length}, counter, false, chains);
  }
}

// Joins neighbours level by level, and passes an odd one on as it is. This gives the tree of the paper (§ 2.1), where every left child is
// complete and as large as possible. It overwrites `chains`.
void Join(const Way& way, uint8_t* chains, size_t count, bool is_root, uint8_t* out) {
  while (count > 2) {
    const size_t pairs = count / 2;
    Queue queue(way, false);
    for (size_t pair = 0; pair < pairs; ++pair) queue.Add(chains + pair * kBlockBytes, 0, chains + pair * kBlake3Bytes);
    queue.Flush();
    if (count % 2 == 1) std::memmove(chains + pairs * kBlake3Bytes, chains + (count - 1) * kBlake3Bytes, kBlake3Bytes);
    count = pairs + count % 2;
  }
  Parent(chains, is_root, out);
}

constexpr size_t kMostLeaves = Blake3State::kSubtreeBytes / kLeafBytes;

// Hashes at most kSubtreeBytes bytes.
void Subtree(const Way& way, Bytes bytes, uint64_t counter, bool is_root, uint8_t* out) {
  if (bytes.length <= kLeafBytes) return Leaf(bytes, counter, is_root, out);
  uint8_t chains[kMostLeaves * kBlake3Bytes];
  Queue queue(way, true);
  AddLeaves(queue, bytes, counter, chains);
  queue.Flush();
  Join(way, chains, LeavesOf(bytes.length), is_root, out);
}

void Whole(const Way& way, Bytes bytes, uint8_t* digest) {
  if (bytes.length <= Blake3State::kSubtreeBytes) return Subtree(way, bytes, 0, true, digest);
  const auto state = std::make_unique<Blake3State>();
  state->Update(bytes);
  state->Digest(digest);
}

}  // namespace

bool Blake3State::Update(Bytes bytes) {
  constexpr uint64_t kLeaves = kSubtreeBytes / kLeafBytes;
  while (bytes.length > 0) {
    if (IsStopped()) return false;
    // A full buffer is hashed only when more bytes follow, because the last subtree may be the root.
    if (buffered == kSubtreeBytes || (buffered == 0 && bytes.length > kSubtreeBytes)) {
      const bool is_direct = buffered == 0;
      uint8_t subtree[kBlake3Bytes];
      Subtree(Chosen(), {is_direct ? bytes.data : buffer, kSubtreeBytes}, subtrees * kLeaves, false, subtree);
      Push(subtree);
      buffered = 0;
      if (is_direct) bytes = {bytes.data + kSubtreeBytes, bytes.length - kSubtreeBytes};
      continue;
    }
    const size_t taken = std::min(bytes.length, kSubtreeBytes - buffered);
    std::memcpy(buffer + buffered, bytes.data, taken);
    buffered += static_cast<uint32_t>(taken);
    bytes = {bytes.data + taken, bytes.length - taken};
  }
  return true;
}

// This is like adding one to a binary number: each carry joins two subtrees of the same size.
void Blake3State::Push(const uint8_t* subtree) {
  std::memcpy(stack[depth++], subtree, kBlake3Bytes);
  ++subtrees;
  for (uint64_t carry = subtrees; carry % 2 == 0; carry /= 2) {
    uint8_t joined[kBlake3Bytes];
    Parent(stack[depth - 2], false, joined);
    --depth;
    std::memcpy(stack[depth - 1], joined, kBlake3Bytes);
  }
}

void Blake3State::Digest(uint8_t* digest) const {
  uint8_t children[2 * kBlake3Bytes];
  uint8_t* right = children + kBlake3Bytes;
  Subtree(Chosen(), {buffer, buffered}, subtrees * (kSubtreeBytes / kLeafBytes), depth == 0, right);
  for (size_t level = depth; level > 0; --level) {
    std::memcpy(children, stack[level - 1], kBlake3Bytes);
    Parent(children, level == 1, right);
  }
  std::memcpy(digest, right, kBlake3Bytes);
}

void Blake3Pages(const uint8_t* const* pages, size_t count, uint8_t* digests) {
  constexpr size_t kLeaves = 4;
  std::vector<uint8_t> chains(count * kLeaves * kBlake3Bytes);
  std::vector<uint8_t> halves(chains.size() / 2);
  Queue leaves(Chosen(), true);
  for (size_t page = 0; page < count; ++page) AddLeaves(leaves, {pages[page], kLeaves * kLeafBytes}, 0, &chains[page * kLeaves * kBlake3Bytes]);
  leaves.Flush();
  Queue parents(Chosen(), false);
  for (size_t half = 0; half < 2 * count; ++half) parents.Add(&chains[half * kBlockBytes], 0, &halves[half * kBlake3Bytes]);
  parents.Flush();
  Queue roots(Chosen(), false, true);
  for (size_t page = 0; page < count; ++page) roots.Add(&halves[page * kBlockBytes], 0, digests + page * kBlake3Bytes);
  roots.Flush();
}

void Blake3Each(const uint8_t* bytes, const uint32_t* lengths, size_t count, uint8_t* digests) {
  uint8_t chains[2 * kMostLeaves * kBlake3Bytes];
  for (size_t first = 0; first < count;) {
    // As many pieces as fit are hashed together, so that their leaves fill the lanes.
    size_t leaves = 0;
    size_t end = first;
    const uint8_t* at = bytes;
    Queue queue(Chosen(), true);
    for (; end < count && leaves + LeavesOf(lengths[end]) <= 2 * kMostLeaves; at += lengths[end], ++end) {
      if (lengths[end] <= kLeafBytes) continue;
      AddLeaves(queue, {at, lengths[end]}, 0, chains + leaves * kBlake3Bytes);
      leaves += LeavesOf(lengths[end]);
    }
    queue.Flush();
    if (end == first) {
      Blake3({bytes, lengths[first]}, digests);
      bytes += lengths[first++];
      digests += kBlake3Bytes;
    }
    for (uint8_t* chain = chains; first < end; bytes += lengths[first], ++first, digests += kBlake3Bytes) {
      if (lengths[first] <= kLeafBytes) {
        Leaf({bytes, lengths[first]}, 0, true, digests);
      } else {
        const size_t own = LeavesOf(lengths[first]);
        Join(Chosen(), chain, own, true, digests);
        chain += own * kBlake3Bytes;
      }
    }
  }
}

void Blake3(Bytes bytes, uint8_t* digest) { Whole(Chosen(), bytes, digest); }
const char* Blake3Way() { return Chosen().name; }

void Blake3Plain(Bytes bytes, uint8_t* digest) {
  if (bytes.length <= Blake3State::kSubtreeBytes) Subtree(kPlain, bytes, 0, true, digest);
}

}  // namespace dwcp
