#pragma once

#include <array>
#include <memory>

#include "aes_gcm.h"
#include "../system/outcome.h"

namespace dwcp {

using Secret = std::array<uint8_t, kSecretBytes>;

// Encrypts or decrypts the records of one direction of one connection, each with its own nonce. Keys are derived from the secret as in RFC
// 8446, 7.2 and 7.3. They are replaced after `rekey_bytes` bytes or 2^31 records. Create this only if AesGcmProblem() is empty.
class Seal {
 public:
  // Returns null if OpenSSL fails.
  static std::unique_ptr<Seal> Create(const Secret& secret, AesGcm::Direction direction, uint64_t rekey_bytes) {
    std::unique_ptr<Seal> seal(new Seal(secret, direction, rekey_bytes));
    return seal->UseSecret() ? std::move(seal) : nullptr;
  }

  ~Seal() { Cleanse(secret_.data(), secret_.size()); }

  // Call this before each frame. It changes the keys if that is due, and both ends do so at the same frame.
  bool BeginFrame() {
    if (bytes_ < rekey_bytes_ && records_ < kRekeyRecords) return true;
    Secret next;
    if (!Expand(secret_.data(), "dwcp next", next.data(), next.size())) return false;
    secret_ = next;
    Cleanse(next.data(), next.size());
    return UseSecret();
  }

  bool BeginRecord() {
    auto nonce = iv_;
    for (int at = 0; at < 8; ++at) nonce[4 + at] ^= static_cast<uint8_t>(records_ >> (56 - 8 * at));
    ++records_;
    return cipher_->Begin(nonce.data());
  }

  // `to` may be `from`.
  bool Update(const uint8_t* from, size_t length, uint8_t* to) {
    bytes_ += length;
    return cipher_->Update(from, length, to);
  }

  bool FinishSealed(uint8_t* tag) { return cipher_->FinishSealed(tag); }
  // Returns whether the record is authentic.
  bool FinishOpened(const uint8_t* tag) { return cipher_->FinishOpened(tag); }

 private:
  // This is half of the 2^32 records that NIST SP 800-38D, 8.3 allows for one key.
  static constexpr uint64_t kRekeyRecords = uint64_t{1} << 31;

  Seal(const Secret& secret, AesGcm::Direction direction, uint64_t rekey_bytes)
      : cipher_(AesGcm::Create(direction)), secret_(secret), rekey_bytes_(rekey_bytes) {}
  Seal(const Seal&) = delete;

  bool UseSecret() {
    uint8_t key[kGcmKeyBytes];
    records_ = 0;
    bytes_ = 0;
    const bool is_used = Expand(secret_.data(), "dwcp key", key, sizeof(key)) &&
                         Expand(secret_.data(), "dwcp iv", iv_.data(), iv_.size()) && cipher_->UseKey(key);
    Cleanse(key, sizeof(key));
    return is_used;
  }

  std::unique_ptr<AesGcm> cipher_;
  Secret secret_;
  std::array<uint8_t, kGcmNonceBytes> iv_{};
  uint64_t rekey_bytes_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace dwcp
