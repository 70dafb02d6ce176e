#include "delta_worth.h"

#include <algorithm>
#include <bit>

#include "../compression/zstd.h"

namespace dwcp {
namespace {

// If a source was copied before, a second copy must be this long, unless it moves only a little. The target then has the same bytes twice,
// and as literals they would cost little the second time.
constexpr size_t kRepeatedBytes = 128;
constexpr int kNearBits = 5;
// This is divided by the square of the price. If literals cost half as much, a copy saves half as much, and does twice the harm to those
// that it takes apart.
constexpr double kPerSquaredPrice = 0.3;
constexpr double kMinPrice = 0.2;
constexpr double kUnknownPrice = 0.5;
constexpr size_t kSampleBytes = 1 << 20;
constexpr size_t kSamplePieceBytes = 64 << 10;

// Takes pieces of the literals at even distances, or all literals if there are few. Returns false if there is no memory.
bool Sample(const Grown<DeltaStretch>& literals, Bytes target, Grown<uint8_t>& sample) {
  const size_t period = (LengthOf(literals) / kSampleBytes + 1) * kSamplePieceBytes;
  size_t at = 0;
  for (const DeltaStretch& stretch : literals) {
    // The loop ends, because each turn goes over some of the literals.
    for (size_t done = 0; done < stretch.length;) {
      const size_t in_period = at % period;
      const bool is_taken = in_period < kSamplePieceBytes;
      const size_t count = std::min(stretch.length - done, (is_taken ? kSamplePieceBytes : period) - in_period);
      if (is_taken) sample.Append(target.data + stretch.at + done, count);
      done += count;
      at += count;
    }
  }
  return !sample.failed();
}

// Returns how many bytes one byte of literals takes when compressed.
double Price(const Grown<DeltaStretch>& literals, Bytes target) {
  Grown<uint8_t> sample;
  if (!ZstdProblem().empty() || !Sample(literals, target, sample) || sample.count() == 0) return kUnknownPrice;
  const Outcome packed = ZstdCompress({sample.data(), sample.count()}, {}, 1);
  return !packed.failed() ? static_cast<double>(packed.bytes.length()) / sample.count() : kUnknownPrice;
}

}  // namespace

size_t CopyWorth::MinBytes(int64_t change, size_t source) const {
  const int bits = std::bit_width(change < 0 ? 0 - static_cast<uint64_t>(change) : static_cast<uint64_t>(change));
  const size_t least = least_bytes_ + static_cast<size_t>(bytes_per_bit_ * bits);
  return remembers_ && bits >= kNearBits && copied_.Has(source) ? std::max(least, kRepeatedBytes) : least;
}

double BytesPerBit(const Grown<DeltaStretch>& literals, Bytes target) {
  const double price = std::max(Price(literals, target), kMinPrice);
  return kPerSquaredPrice / (price * price);
}

}  // namespace dwcp
