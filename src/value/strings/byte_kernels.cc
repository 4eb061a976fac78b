#include "value/strings/byte_kernels.h"

#include <algorithm>
#include <cstring>
#include <type_traits>

#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

namespace ram::value {
namespace {

// The other sets use these for what is left after their last whole vector.
namespace portable_kernels {

// Inlined, so that it uses the popcnt instruction in a caller that may.
[[gnu::always_inline]] inline uint64_t count_by_words(std::string_view bytes) {
  uint64_t count = 0;
  for (uint64_t word = 0; bytes.size() >= sizeof word; bytes.remove_prefix(sizeof word)) {
    std::memcpy(&word, bytes.data(), sizeof word);
    count += static_cast<uint64_t>(__builtin_popcountll(word));
  }
  for (const char byte : bytes) {
    count += static_cast<uint64_t>(__builtin_popcount(static_cast<uint8_t>(byte)));
  }
  return count;
}

uint64_t count_ones(std::string_view bytes) {
  return count_by_words(bytes);
}

size_t count_leading(std::string_view bytes, char byte) {
  return std::min(bytes.find_first_not_of(byte), bytes.size());
}

void raise_to_packed(std::span<uint8_t> numbers, std::string_view packed) {
  for (; !packed.empty(); packed.remove_prefix(3), numbers = numbers.subspan(4)) {
    const auto byte = [&](size_t at) { return unsigned{static_cast<uint8_t>(packed[at])}; };
    unsigned group = byte(0) | byte(1) << 8U | byte(2) << 16U;
    for (uint8_t& number : numbers.first(4)) {
      number = std::max(number, static_cast<uint8_t>(group & 63U));
      group >>= 6U;
    }
  }
}

void pack(std::span<const uint8_t> numbers, char* packed) {
  for (; !numbers.empty(); numbers = numbers.subspan(8), packed += 6) {
    // Each step closes the gaps within pairs: of numbers, of their pairs, and of those.
    uint64_t word = 0;
    std::memcpy(&word, numbers.data(), sizeof word);
    word = (word & 0x003f'003f'003f'003f) | (word & 0x3f00'3f00'3f00'3f00) >> 2U;
    word = (word & 0x0000'0fff'0000'0fff) | (word & 0x0fff'0000'0fff'0000) >> 4U;
    word = (word & 0xff'ffff) | word >> 32U << 24U;
    std::memcpy(packed, &word, 6);
  }
}

// Inlined, so that a vector type uses the instructions of the caller.
template <class Word, BitJoin kHow>
[[gnu::always_inline]] inline void join_words(char* into, std::string_view other) {
  size_t at = 0;
  for (; at + sizeof(Word) <= other.size(); at += sizeof(Word)) {
    Word a;
    Word b;
    std::memcpy(&a, into + at, sizeof a);
    std::memcpy(&b, other.data() + at, sizeof b);
    if (kHow == BitJoin::kAndNot || kHow == BitJoin::kNot) b = static_cast<Word>(~b);
    if (kHow == BitJoin::kOr) b |= a;
    if (kHow == BitJoin::kAnd || kHow == BitJoin::kAndNot) b &= a;
    if (kHow == BitJoin::kXor) b ^= a;
    std::memcpy(into + at, &b, sizeof b);
  }
  if constexpr (!std::is_same_v<Word, uint8_t>)
    join_words<uint8_t, kHow>(into + at, other.substr(at));
}

template <class Word>
[[gnu::always_inline]] inline void join_by(BitJoin how, char* into, std::string_view other) {
  switch (how) {
    case BitJoin::kOr:
      return join_words<Word, BitJoin::kOr>(into, other);
    case BitJoin::kAnd:
      return join_words<Word, BitJoin::kAnd>(into, other);
    case BitJoin::kXor:
      return join_words<Word, BitJoin::kXor>(into, other);
    case BitJoin::kAndNot:
      return join_words<Word, BitJoin::kAndNot>(into, other);
    case BitJoin::kNot:
      return join_words<Word, BitJoin::kNot>(into, other);
  }
}

void join(BitJoin how, char* into, std::string_view other) {
  join_by<uint64_t>(how, into, other);
}

}  // namespace portable_kernels

#if defined(__x86_64__)

[[gnu::target("popcnt")]] uint64_t count_ones_by_popcnt(std::string_view bytes) {
  return portable_kernels::count_by_words(bytes);
}

void join_by_sse2(BitJoin how, char* into, std::string_view other) {
  using Lanes [[gnu::vector_size(16)]] = uint64_t;
  portable_kernels::join_by<Lanes>(how, into, other);
}

// Each kernel ends by clearing the upper halves of the vector registers, or SSE code would run
// slowly on this thread. GCC does not clear them on every path. The portable code comes first,
// because the compiler may inline and vectorize it.
namespace avx2_kernels {

constexpr size_t kWidth = sizeof(__m256i);

[[gnu::target("avx2")]] inline __m256i load(const void* from) {
  return _mm256_loadu_si256(static_cast<const __m256i*>(from));
}

// Looks up each half of a byte in a table: Muła, Kurz and Lemire, "Faster population counts using
// AVX2 instructions" (2016).
[[gnu::target("avx2,popcnt")]] uint64_t count_ones(std::string_view bytes) {
  constexpr size_t kBlock = 8 * kWidth;  // its counts still fit into bytes
  const __m256i table =
      _mm256_broadcastsi128_si256(_mm_setr_epi8(0, 1, 1, 2, 1, 2, 2, 3, 1, 2, 2, 3, 2, 3, 3, 4));
  const __m256i half = _mm256_set1_epi8(15);
  __m256i sums = _mm256_setzero_si256();
  for (; bytes.size() >= kBlock; bytes.remove_prefix(kBlock)) {
    __m256i counts = _mm256_setzero_si256();
#pragma GCC unroll 8
    for (size_t at = 0; at < kBlock; at += kWidth) {
      const __m256i vector = load(bytes.data() + at);
      const __m256i low = _mm256_shuffle_epi8(table, vector & half);
      const __m256i high = _mm256_shuffle_epi8(table, _mm256_srli_epi16(vector, 4) & half);
      counts = _mm256_add_epi8(counts, _mm256_add_epi8(low, high));
    }
    sums += _mm256_sad_epu8(counts, _mm256_setzero_si256());
  }
  const uint64_t count = static_cast<uint64_t>(sums[0] + sums[1] + sums[2] + sums[3]) +
                         portable_kernels::count_by_words(bytes);
  _mm256_zeroupper();
  return count;
}

[[gnu::target("avx2")]] size_t count_leading(std::string_view bytes, char byte) {
  const __m256i wanted = _mm256_set1_epi8(byte);
  size_t at = 0;
  while (at + kWidth <= bytes.size() &&
         _mm256_movemask_epi8(_mm256_cmpeq_epi8(load(bytes.data() + at), wanted)) == -1) {
    at += kWidth;
  }
  at += portable_kernels::count_leading(bytes.substr(at), byte);
  _mm256_zeroupper();
  return at;
}

[[gnu::target("avx2")]] void raise_to_packed(std::span<uint8_t> numbers, std::string_view packed) {
  // These move 12 bytes into each half of a vector, and then 3 into each of its words.
  const __m256i to_halves = _mm256_setr_epi32(0, 1, 2, 0, 3, 4, 5, 0);
  const __m256i to_words = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(0, 1, 2, -1, 3, 4, 5, -1, 6, 7, 8, -1, 9, 10, 11, -1));
  for (; packed.size() >= kWidth; packed.remove_prefix(24), numbers = numbers.subspan(kWidth)) {
    const __m256i words =
        _mm256_shuffle_epi8(_mm256_permutevar8x32_epi32(load(packed.data()), to_halves), to_words);
    const __m256i unpacked = (words & _mm256_set1_epi32(0x3f)) |
                             (_mm256_slli_epi32(words, 2) & _mm256_set1_epi32(0x3f00)) |
                             (_mm256_slli_epi32(words, 4) & _mm256_set1_epi32(0x3f0000)) |
                             (_mm256_slli_epi32(words, 6) & _mm256_set1_epi32(0x3f000000));
    _mm256_storeu_si256(reinterpret_cast<__m256i*>(numbers.data()),
                        _mm256_max_epu8(load(numbers.data()), unpacked));
  }
  portable_kernels::raise_to_packed(numbers, packed);
  _mm256_zeroupper();
}

[[gnu::target("avx2")]] void pack(std::span<const uint8_t> numbers, char* packed) {
  const __m256i from_words = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14, -1, -1, -1, -1));
  const __m256i from_halves = _mm256_setr_epi32(0, 1, 2, 4, 5, 6, 3, 7);
  // Each store writes 8 bytes too many, which the next one replaces.
  for (; numbers.size() >= 2 * kWidth; numbers = numbers.subspan(kWidth), packed += 24) {
    const __m256i pairs = _mm256_maddubs_epi16(load(numbers.data()), _mm256_set1_epi16(0x4001));
    const __m256i words = _mm256_madd_epi16(pairs, _mm256_set1_epi32(0x1000'0001));
    _mm256_storeu_si256(
        reinterpret_cast<__m256i*>(packed),
        _mm256_permutevar8x32_epi32(_mm256_shuffle_epi8(words, from_words), from_halves));
  }
  portable_kernels::pack(numbers, packed);
  _mm256_zeroupper();
}

[[gnu::target("avx2")]] void join(BitJoin how, char* into, std::string_view other) {
  using Lanes [[gnu::vector_size(kWidth)]] = uint64_t;
  portable_kernels::join_by<Lanes>(how, into, other);
  _mm256_zeroupper();
}

}  // namespace avx2_kernels

#elif defined(__aarch64__)

namespace neon_kernels {

constexpr size_t kWidth = sizeof(uint8x16_t);

const uint8_t* start_of(std::string_view bytes) {
  return reinterpret_cast<const uint8_t*>(bytes.data());
}

uint64_t count_ones(std::string_view bytes) {
  constexpr size_t kBlock = 16 * kWidth;  // its counts still fit into bytes
  uint64_t count = 0;
  for (; bytes.size() >= kBlock; bytes.remove_prefix(kBlock)) {
    uint8x16_t counts = vdupq_n_u8(0);
    for (size_t at = 0; at < kBlock; at += kWidth) {
      counts = vaddq_u8(counts, vcntq_u8(vld1q_u8(start_of(bytes) + at)));
    }
    count += vaddlvq_u8(counts);
  }
  return count + portable_kernels::count_ones(bytes);
}

size_t count_leading(std::string_view bytes, char byte) {
  const uint8x16_t wanted = vdupq_n_u8(static_cast<uint8_t>(byte));
  size_t at = 0;
  while (at + kWidth <= bytes.size() &&
         vminvq_u8(vceqq_u8(vld1q_u8(start_of(bytes) + at), wanted)) != 0) {
    at += kWidth;
  }
  return at + portable_kernels::count_leading(bytes.substr(at), byte);
}

void raise_to_packed(std::span<uint8_t> numbers, std::string_view packed) {
  const uint8x16_t mask = vdupq_n_u8(63);
  while (packed.size() >= 3 * kWidth) {
    const uint8x16x3_t in = vld3q_u8(start_of(packed));
    uint8x16x4_t out = vld4q_u8(numbers.data());
    out.val[0] = vmaxq_u8(out.val[0], in.val[0] & mask);
    out.val[1] = vmaxq_u8(out.val[1], vsliq_n_u8(vshrq_n_u8(in.val[0], 6), in.val[1], 2) & mask);
    out.val[2] = vmaxq_u8(out.val[2], vsliq_n_u8(vshrq_n_u8(in.val[1], 4), in.val[2], 4) & mask);
    out.val[3] = vmaxq_u8(out.val[3], vshrq_n_u8(in.val[2], 2));
    vst4q_u8(numbers.data(), out);
    packed.remove_prefix(3 * kWidth);
    numbers = numbers.subspan(4 * kWidth);
  }
  portable_kernels::raise_to_packed(numbers, packed);
}

void join(BitJoin how, char* into, std::string_view other) {
  portable_kernels::join_by<uint8x16_t>(how, into, other);
}

}  // namespace neon_kernels

#endif

}  // namespace

std::vector<ByteKernels> supported_byte_kernels() {
  std::vector<ByteKernels> all;
  all.push_back({"portable", portable_kernels::count_ones, portable_kernels::count_leading,
                 portable_kernels::raise_to_packed, portable_kernels::join,
                 portable_kernels::pack});
#if defined(__x86_64__)
  __builtin_cpu_init();
  if (!__builtin_cpu_supports("popcnt")) return all;
  all.push_back({"popcnt", count_ones_by_popcnt, portable_kernels::count_leading,
                 portable_kernels::raise_to_packed, join_by_sse2, portable_kernels::pack});
  if (!__builtin_cpu_supports("avx2")) return all;
  all.push_back({"AVX2", avx2_kernels::count_ones, avx2_kernels::count_leading,
                 avx2_kernels::raise_to_packed, avx2_kernels::join, avx2_kernels::pack});
#elif defined(__aarch64__)
  all.push_back({"NEON", neon_kernels::count_ones, neon_kernels::count_leading,
                 neon_kernels::raise_to_packed, neon_kernels::join, portable_kernels::pack});
#endif
  return all;
}

const ByteKernels& byte_kernels() {
  static const ByteKernels fastest = supported_byte_kernels().back();
  return fastest;
}

}  // namespace ram::value
