#pragma once

#include <map>

#include "../pages/page_image.h"
#include "batch.h"

// The ends of a pipe whose pages lie in a memory or a file, each at its number times its length.
namespace dwcp {

// `lent` is the number of a LentMemory. Its owner may be writing to it, so the copies count and not the originals.
std::unique_ptr<PageSource> MemorySource(uint32_t lent, std::vector<uint32_t> numbers);
std::unique_ptr<PageSink> MemorySink(uint32_t lent, uint64_t end_page);

// Reads the memory of another process from `address` on, which takes the right to trace it. Only Linux has this.
std::unique_ptr<PageSource> ProcessSource(int pid, uint64_t address, std::vector<uint32_t> numbers);

// The offsets of some pages in a file, by their numbers. Each other page lies behind the one before it.
using FileExtents = std::map<uint32_t, uint64_t>;
std::unique_ptr<PageSource> FileSource(int fd, FileExtents extents, std::vector<uint32_t> numbers);
// A file that `is_blank` has only zeros so far, so pages of zeros are left out and its holes stay.
std::unique_ptr<PageSink> FileSink(int fd, FileExtents extents, uint64_t end_page, bool is_blank = false);

// Writes to the first region of an image, which nobody else may use meanwhile.
std::unique_ptr<PageSink> ImageSink(std::shared_ptr<PageImage> image);

}  // namespace dwcp
