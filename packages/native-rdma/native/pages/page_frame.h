#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "../system/outcome.h"
#include "page_batch.h"
#include "page_delta.h"
#include "page_image.h"
#include "../system/scratch.h"

namespace dwcp {

// What a frame says about pages (docs/internals/wire/hde.md § pages). All numbers come from a peer. The caller must have checked that page
// numbers are ascending and within the region, and that there are as many references and sources as the outcomes ask for.
struct PageFrame {
  size_t region;
  size_t page_bytes;
  std::vector<uint32_t> pages;
  std::vector<uint8_t> outcomes;
  std::vector<uint32_t> references;
  std::vector<uint32_t> sources;
  PackMethod method;
  // Every byte of the frame before the payload.
  std::vector<uint8_t> head;
  // If given, this must be the hash of `head` and the hashes of the pages.
  std::optional<PageHash> check;
};

// Turns frames back into pages, one after the other, and brings the image up to date. The twin is src/pages/page-frame-js.ts.
class FrameReader {
 public:
  // `image` may be null.
  explicit FrameReader(std::shared_ptr<PageImage> image) : image_(std::move(image)) {}
  ~FrameReader() { Clear(); }
  FrameReader(const FrameReader&) = delete;
  FrameReader& operator=(const FrameReader&) = delete;

  // Returns the pages one after the other. With `memory` it returns their hashes instead, and writes each page to `memory` at its number
  // times its length. Neither the memory nor the image is changed before the check has succeeded.
  Outcome Read(const PageFrame& frame, Bytes payload, uint8_t* memory);

 private:
  const uint8_t* Old(const PageFrame& frame, size_t index) const;
  Outcome CheckReferences(const PageFrame& frame) const;
  Outcome OpenPayload(const PageFrame& frame, Bytes payload);
  Outcome OpenPlain(const PageFrame& frame, Bytes payload, size_t length);
  Outcome MakePages(const PageFrame& frame, uint8_t* out);
  void Commit(const PageFrame& frame);
  void Clear();

  const std::shared_ptr<PageImage> image_;
  Scratch scratch_;
  PagePool* pool_ = nullptr;
  // The new content of the changed pages. Commit gives it to the image, or Clear returns it to the pool.
  std::vector<uint8_t*> changed_;
  // The content of each page of the frame. Null stands for zeros.
  std::vector<const uint8_t*> contents_;
  // The head, followed by the hashes of the pages.
  std::vector<uint8_t> checked_;
  // The old pages that a page delta refers to.
  std::vector<const uint8_t*> old_;
  // The changed pages come from either delta_ or plain_.
  std::optional<PageDeltaReader> delta_;
  const uint8_t* plain_ = nullptr;
};

}  // namespace dwcp
