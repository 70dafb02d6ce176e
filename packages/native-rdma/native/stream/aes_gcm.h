#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace dwcp {

constexpr size_t kGcmKeyBytes = 32;
constexpr size_t kGcmNonceBytes = 12;
constexpr size_t kTagBytes = 16;
constexpr size_t kSecretBytes = 32;

// AES-256-GCM (NIST SP 800-38D). It handles one record after another, and only one thread at a time may use it.
class AesGcm {
 public:
  enum class Direction : uint8_t { kOpen = 0, kSeal = 1 };

  // Uses IPSec_MB if this host has it and the processor supports it, else OpenSSL.
  static std::unique_ptr<AesGcm> Create(Direction direction);
  virtual ~AesGcm() = default;

  virtual bool UseKey(const uint8_t* key) = 0;
  virtual bool Begin(const uint8_t* nonce) = 0;
  // `to` may be `from`.
  virtual bool Update(const uint8_t* from, size_t length, uint8_t* to) = 0;
  virtual bool FinishSealed(uint8_t* tag) = 0;
  // Returns whether the record is authentic.
  virtual bool FinishOpened(const uint8_t* tag) = 0;
  // Computes GMAC, which is the tag of a record that has only additional data. The direction must be kSeal.
  virtual bool Authenticate(const uint8_t* nonce, const uint8_t* from, int length, uint8_t* tag) = 0;
};

// Returns why AES-GCM isn't available, or an empty string. It needs the OpenSSL 3 of this process or of this host.
const std::string& AesGcmProblem();
// Returns OpenSSL's version, and the name of the cipher that is used in place of OpenSSL's, if any.
std::string AesGcmVersion();

// Computes HKDF-Expand (RFC 5869) with HMAC-SHA-256. `length` is at most 32 bytes, which is one block.
bool Expand(const uint8_t* secret, const char* label, uint8_t* to, size_t length);
void Cleanse(void* memory, size_t length);
// The comparison takes constant time, so that it doesn't reveal where the two differ.
bool IsSame(const uint8_t* a, const uint8_t* b, size_t length);

}  // namespace dwcp
