// The code behind __builtin_cpu_supports, which Zig lacks. Only its builds for Windows and macOS on x64 take this file. It reports POPCNT
// and AVX2, so the kernels for AVX-512 stay unused there.
#if defined(__x86_64__)
#include <cpuid.h>

extern "C" {

// The compiler knows this layout, and the numbers of the bits.
struct {
  unsigned vendor, type, subtype, features;
} __cpu_model;

__attribute__((constructor)) int __cpu_indicator_init() {
  constexpr unsigned kPopcnt = 1 << 2, kAvx2 = 1 << 10;
  // The system must save these registers at a switch of threads.
  constexpr unsigned kVectorState = 0b110;
  unsigned a = 0, b = 0, c = 0, d = 0, saved = 0;
  __get_cpuid(1, &a, &b, &c, &d);
  const unsigned popcnt = (c & bit_POPCNT) != 0 ? kPopcnt : 0;
  if ((c & bit_OSXSAVE) != 0) __asm__ volatile("xgetbv" : "=a"(saved), "=d"(d) : "c"(0));
  const bool has_avx2 = (saved & kVectorState) == kVectorState && __get_cpuid_count(7, 0, &a, &b, &c, &d) != 0 && (b & bit_AVX2) != 0;
  __cpu_model.features = popcnt | (has_avx2 ? kAvx2 : 0);
  return 0;
}
}
#endif
