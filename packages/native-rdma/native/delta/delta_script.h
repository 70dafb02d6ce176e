#pragma once

#include <array>

#include "delta_bytes.h"
#include "../system/grown.h"

namespace dwcp {

// These are the streams of a delta script, in the order of docs/internals/wire/delta.md. The lengths of all streams come first, with 8
// bytes each.
enum ScriptStream { kLiteralLengths, kCopyLengths, kShifts, kPatchGaps, kPatchValues, kLiterals, kScriptStreams };
constexpr size_t kScriptHeaderBytes = kScriptStreams * 8;
constexpr size_t kPatchBytes = 4;

// Returns false if the lengths don't add up.
inline bool SplitScript(Bytes script, std::array<Bytes, kScriptStreams>& streams) {
  if (script.length < kScriptHeaderBytes) return false;
  const uint8_t* at = script.data + kScriptHeaderBytes;
  size_t left = script.length - kScriptHeaderBytes;
  for (size_t i = 0; i < kScriptStreams; ++i) {
    const uint64_t length = Load64(script.data + 8 * i);
    if (length > left) return false;
    streams[i] = {at, length};
    at += length;
    left -= length;
  }
  return left == 0;
}

class VarintWriter {
 public:
  void Byte(uint8_t value) { bytes_.Append(value); }

  void Varint(uint64_t value) {
    std::array<uint8_t, 10> bytes;
    size_t length = 0;
    for (; value >= 128; value >>= 7) bytes[length++] = value | 128;
    bytes[length++] = value;
    bytes_.Append(bytes.data(), length);
  }

  void Zigzag(int64_t value) { Varint(static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63)); }

  const Grown<uint8_t>& bytes() const { return bytes_; }

 private:
  Grown<uint8_t> bytes_;
};

}  // namespace dwcp
