#include "aes_gcm.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "../system/library.h"
#include "../system/outcome.h"

namespace dwcp {
namespace {

constexpr int kGetTag = 0x10;
constexpr int kSetTag = 0x11;
constexpr size_t kUpdateBytesMax = 1 << 30;

struct OpenSsl {
  Library library;
  unsigned (*versionMajor)() = library.Find("OPENSSL_version_major");
  const char* (*versionText)(int) = library.Find("OpenSSL_version");
  void* (*newContext)() = library.Find("EVP_CIPHER_CTX_new");
  void (*freeContext)(void*) = library.Find("EVP_CIPHER_CTX_free");
  const void* (*aes256Gcm)() = library.Find("EVP_aes_256_gcm");
  int (*init)(void*, const void*, void*, const uint8_t*, const uint8_t*, int) = library.Find("EVP_CipherInit_ex");
  int (*update)(void*, uint8_t*, int*, const uint8_t*, int) = library.Find("EVP_CipherUpdate");
  int (*finish)(void*, uint8_t*, int*) = library.Find("EVP_CipherFinal_ex");
  int (*control)(void*, int, int, void*) = library.Find("EVP_CIPHER_CTX_ctrl");
  const void* (*sha256)() = library.Find("EVP_sha256");
  uint8_t* (*hmac)(const void*, const void*, int, const uint8_t*, size_t, uint8_t*, unsigned*) = library.Find("HMAC");
  void (*cleanse)(void*, size_t) = library.Find("OPENSSL_cleanse");
  int (*differs)(const void*, const void*, size_t) = library.Find("CRYPTO_memcmp");
  std::string problem = library.problem();

  explicit OpenSsl(const char* name) : library(name) {
    if (problem.empty() && versionMajor() != 3) problem = std::string(versionText(0)) + " is not OpenSSL 3";
  }
};

// Node exports its own OpenSSL on Linux. Another runtime may contain another library, and then the host's OpenSSL is tried.
const OpenSsl& Api() {
  static const OpenSsl& own = *new OpenSsl(nullptr);
  if (own.problem.empty()) return own;
  static const OpenSsl& host = *new OpenSsl("libcrypto.so.3");
  return host;
}

class OpenSslGcm final : public AesGcm {
 public:
  explicit OpenSslGcm(Direction direction) : context_(Api().newContext()), direction_(direction) {}
  ~OpenSslGcm() override { Api().freeContext(context_); }

  bool UseKey(const uint8_t* key) override {
    return context_ != nullptr && Api().init(context_, Api().aes256Gcm(), nullptr, key, nullptr, static_cast<int>(direction_)) == 1;
  }

  bool Begin(const uint8_t* nonce) override { return Api().init(context_, nullptr, nullptr, nullptr, nonce, -1) == 1; }

  bool Update(const uint8_t* from, size_t length, uint8_t* to) override {
    while (length > 0) {
      const size_t part = std::min(length, kUpdateBytesMax);
      int written = 0;
      if (Api().update(context_, to, &written, from, static_cast<int>(part)) != 1) return false;
      from += part;
      to += part;
      length -= part;
    }
    return true;
  }

  bool FinishSealed(uint8_t* tag) override {
    int written = 0;
    uint8_t none[16];
    return Api().finish(context_, none, &written) == 1 && Api().control(context_, kGetTag, kTagBytes, tag) == 1;
  }

  bool FinishOpened(const uint8_t* tag) override {
    int written = 0;
    uint8_t none[16];
    return Api().control(context_, kSetTag, kTagBytes, const_cast<uint8_t*>(tag)) == 1 && Api().finish(context_, none, &written) == 1;
  }

  bool Authenticate(const uint8_t* nonce, const uint8_t* from, int length, uint8_t* tag) override {
    int written = 0;
    return Begin(nonce) && Api().update(context_, nullptr, &written, from, length) == 1 && FinishSealed(tag);
  }

 private:
  void* context_;
  Direction direction_;
};

// KeyTable and RecordState are larger than what any version of IPSec_MB stores for a key and for a record.
struct alignas(64) KeyTable {
  uint8_t bytes[4096];
};
struct alignas(64) RecordState {
  uint8_t bytes[512];
};

// Intel's Multi-Buffer Crypto for IPsec encrypts four blocks in each instruction (VAES, VPCLMULQDQ). OpenSSL does so only from 3.1 on.
struct MultiBuffer {
  Library library{"libIPSec_MB.so.1"};
  unsigned (*version)() = library.Find("imb_get_version");
  const char* (*versionText)() = library.Find("imb_get_version_str");
  void (*expandKey)(const uint8_t* key, KeyTable*) = library.Find("aes_gcm_pre_256_vaes_avx512");
  void (*begin)(const KeyTable*, RecordState*, const uint8_t* nonce, const uint8_t*, uint64_t) =
      library.Find("aes_gcm_init_256_vaes_avx512");
  void (*seal)(const KeyTable*, RecordState*, uint8_t* to, const uint8_t* from, uint64_t) =
      library.Find("aes_gcm_enc_256_update_vaes_avx512");
  void (*open)(const KeyTable*, RecordState*, uint8_t* to, const uint8_t* from, uint64_t) =
      library.Find("aes_gcm_dec_256_update_vaes_avx512");
  void (*finishSealed)(const KeyTable*, RecordState*, uint8_t* tag, uint64_t) = library.Find("aes_gcm_enc_256_finalize_vaes_avx512");
  void (*finishOpened)(const KeyTable*, RecordState*, uint8_t* tag, uint64_t) = library.Find("aes_gcm_dec_256_finalize_vaes_avx512");
  bool is_usable = library.problem().empty() && version() >> 16 == 1 && HasInstructions();

  static bool HasInstructions() {
#if defined(__x86_64__)
    return __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vl") &&
           __builtin_cpu_supports("avx512dq") && __builtin_cpu_supports("vaes") && __builtin_cpu_supports("vpclmulqdq");
#else
    return false;
#endif
  }
};

const MultiBuffer& Fast() { return Lasting<MultiBuffer>(); }

class MultiBufferGcm final : public AesGcm {
 public:
  explicit MultiBufferGcm(Direction direction) : direction_(direction) {}
  ~MultiBufferGcm() override {
    Cleanse(&key_, sizeof(key_));
    Cleanse(&record_, sizeof(record_));
  }

  bool UseKey(const uint8_t* key) override {
    Fast().expandKey(key, &key_);
    return true;
  }

  bool Begin(const uint8_t* nonce) override {
    Fast().begin(&key_, &record_, nonce, nullptr, 0);
    return true;
  }

  bool Update(const uint8_t* from, size_t length, uint8_t* to) override {
    if (length > 0) (direction_ == Direction::kSeal ? Fast().seal : Fast().open)(&key_, &record_, to, from, length);
    return true;
  }

  bool FinishSealed(uint8_t* tag) override {
    Fast().finishSealed(&key_, &record_, tag, kTagBytes);
    return true;
  }

  bool FinishOpened(const uint8_t* tag) override {
    uint8_t own[kTagBytes];
    Fast().finishOpened(&key_, &record_, own, kTagBytes);
    return IsSame(own, tag, kTagBytes);
  }

  bool Authenticate(const uint8_t* nonce, const uint8_t* from, int length, uint8_t* tag) override {
    Fast().begin(&key_, &record_, nonce, from, length);
    return FinishSealed(tag);
  }

 private:
  KeyTable key_;
  RecordState record_;
  Direction direction_;
};

// Returns whether `opening` decrypts what `sealing` encrypts, in parts of any length, and refuses it after one bit has changed.
bool Agree(AesGcm& sealing, AesGcm& opening) {
  std::array<uint8_t, 1500> plain;
  std::array<uint8_t, kGcmKeyBytes> key;
  for (size_t at = 0; at < plain.size(); ++at) plain[at] = static_cast<uint8_t>(at * 31 + 7);
  for (size_t at = 0; at < key.size(); ++at) key[at] = static_cast<uint8_t>(at * 17 + 3);
  if (!sealing.UseKey(key.data()) || !opening.UseKey(key.data())) return false;
  for (size_t length = 0; length <= plain.size(); length = length * 2 + 1) {
    const uint8_t nonce[kGcmNonceBytes] = {1, 2, 3, static_cast<uint8_t>(length)};
    for (const bool is_changed : {false, true}) {
      auto bytes = plain;
      uint8_t tag[kTagBytes];
      const size_t part = length / 3;
      if (!sealing.Begin(nonce) || !sealing.Update(bytes.data(), part, bytes.data()) ||
          !sealing.Update(bytes.data() + part, length - part, bytes.data() + part) || !sealing.FinishSealed(tag)) {
        return false;
      }
      if (is_changed) (length > 0 ? bytes[length - 1] : tag[0]) ^= 1;
      const size_t other = length / 2;
      if (!opening.Begin(nonce) || !opening.Update(bytes.data(), other, bytes.data()) ||
          !opening.Update(bytes.data() + other, length - other, bytes.data() + other) || opening.FinishOpened(tag) == is_changed) {
        return false;
      }
      if (!is_changed && std::memcmp(bytes.data(), plain.data(), plain.size()) != 0) return false;
    }
  }
  return true;
}

struct Cipher {
  std::unique_ptr<AesGcm> (*create)(AesGcm::Direction);
  std::string name;
};

template <typename Gcm>
std::unique_ptr<AesGcm> Create(AesGcm::Direction direction) {
  return std::make_unique<Gcm>(direction);
}

// Returns the faster cipher if it agrees with OpenSSL's, or else OpenSSL's.
const Cipher& Chosen() {
  static const Cipher& chosen = *new Cipher([] {
    using Direction = AesGcm::Direction;
    const Cipher open_ssl = {Create<OpenSslGcm>, ""};
    if (!Fast().is_usable) return open_ssl;
    const Cipher faster = {Create<MultiBufferGcm>, std::string("AES-GCM of IPSec_MB ") + Fast().versionText()};
    const bool agree = Agree(*faster.create(Direction::kSeal), *open_ssl.create(Direction::kOpen)) &&
                       Agree(*open_ssl.create(Direction::kSeal), *faster.create(Direction::kOpen));
    return agree ? faster : open_ssl;
  }());
  return chosen;
}

}  // namespace

const std::string& AesGcmProblem() { return Api().problem; }

std::string AesGcmVersion() {
  const std::string version = Api().versionText(0);
  return Chosen().name.empty() ? version : version + ", " + Chosen().name;
}

std::unique_ptr<AesGcm> AesGcm::Create(Direction direction) { return Chosen().create(direction); }

bool Expand(const uint8_t* secret, const char* label, uint8_t* to, size_t length) {
  std::string info = label;
  info.push_back('\1');
  uint8_t block[32];
  unsigned written = 0;
  if (Api().hmac(Api().sha256(), secret, kSecretBytes, reinterpret_cast<const uint8_t*>(info.data()), info.size(), block, &written) ==
          nullptr ||
      written != sizeof(block)) {
    return false;
  }
  std::copy_n(block, length, to);
  Cleanse(block, sizeof(block));
  return true;
}

void Cleanse(void* memory, size_t length) { Api().cleanse(memory, length); }

bool IsSame(const uint8_t* a, const uint8_t* b, size_t length) { return Api().differs(a, b, length) == 0; }

}  // namespace dwcp
