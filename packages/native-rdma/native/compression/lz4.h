#pragma once

#include "../system/outcome.h"

namespace dwcp {

// This is LZ4_MAX_INPUT_SIZE. The reference implementation of the block format counts in int.
constexpr uint64_t kLz4MaxBytes = 0x7E000000;

// Returns why liblz4 can't be used, or an empty string.
const std::string& Lz4Problem();
const char* Lz4Version();

// Returns one raw block. Only the last 64 KiB of the prefix are used. A higher `acceleration` is quicker and packs less.
// Call this only if Lz4Problem() is empty.
Outcome Lz4Compress(Bytes source, Bytes prefix, int acceleration = 1);

// A block that doesn't hold exactly `length` bytes is corrupt.
Outcome Lz4Decompress(Bytes block, Bytes prefix, uint64_t length);
// Does the same into memory that has room for `length` bytes.
Outcome Lz4DecompressTo(Bytes block, Bytes prefix, uint8_t* target, size_t length);

}  // namespace dwcp
