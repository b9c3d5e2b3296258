/// SipHash (Aumasson and Bernstein, 2012): an attacker cannot construct collisions without the
/// secret key.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "base/bytes.h"

namespace dlog {

/// SipHash-c-d has `kWordRounds` rounds for each word of the message, and `kFinalRounds` for each
/// word of the result. The secret is two words, `low` from its first eight bytes.
template <int kWordRounds, int kFinalRounds>
class SipHash {
  public:
    [[nodiscard]] static std::uint64_t of(ByteView message, std::uint64_t low, std::uint64_t high) {
        SipHash state(low, high);
        state.add(message);
        state.v2_ ^= 0xff;
        return state.next_word();
    }

    /// Computes the 128-bit variant of SipHash, and returns its low 64 bits first.
    [[nodiscard]] static std::pair<std::uint64_t, std::uint64_t> wide(ByteView message,
                                                                      std::uint64_t low,
                                                                      std::uint64_t high) {
        SipHash state(low, high);
        state.v1_ ^= 0xee;
        state.add(message);
        state.v2_ ^= 0xee;
        const std::uint64_t first = state.next_word();
        state.v1_ ^= 0xdd;
        return {first, state.next_word()};
    }

  private:
    SipHash(std::uint64_t low, std::uint64_t high)
        : v0_(low ^ 0x736f6d6570736575ULL),
          v1_(high ^ 0x646f72616e646f6dULL),
          v2_(low ^ 0x6c7967656e657261ULL),
          v3_(high ^ 0x7465646279746573ULL) {}

    [[gnu::always_inline]] void add(ByteView message) {
        const std::uint64_t last = static_cast<std::uint64_t>(message.size()) << 56;
        for (; message.size() >= 8; message = message.subspan(8)) {
            add_word(load_little_endian<std::uint64_t>(message.data()));
        }
        add_word(last | short_word(message));
    }

    /// Reads fewer than eight bytes by loads that may overlap, so that no loop depends on the size.
    [[nodiscard]] static std::uint64_t short_word(ByteView bytes) {
        const std::size_t size = bytes.size();
        if (size == 0) return 0;
        const auto byte = [&](std::size_t at) { return std::uint64_t{bytes[at]} << (8 * at); };
        if (size < 4) return byte(0) | byte(size / 2) | byte(size - 1);
        const std::uint64_t end = load_little_endian<std::uint32_t>(bytes.data() + size - 4);
        return load_little_endian<std::uint32_t>(bytes.data()) | end << (8 * (size - 4));
    }

    void add_word(std::uint64_t word) {
        v3_ ^= word;
        mix(kWordRounds);
        v0_ ^= word;
    }

    [[nodiscard]] std::uint64_t next_word() {
        mix(kFinalRounds);
        return v0_ ^ v1_ ^ v2_ ^ v3_;
    }

    void mix(int rounds) {
        for (int round = 0; round < rounds; ++round) {
            v0_ += v1_;
            v2_ += v3_;
            v1_ = std::rotl(v1_, 13) ^ v0_;
            v3_ = std::rotl(v3_, 16) ^ v2_;
            v0_ = std::rotl(v0_, 32);
            v2_ += v1_;
            v0_ += v3_;
            v1_ = std::rotl(v1_, 17) ^ v2_;
            v3_ = std::rotl(v3_, 21) ^ v0_;
            v2_ = std::rotl(v2_, 32);
        }
    }

    std::uint64_t v0_;
    std::uint64_t v1_;
    std::uint64_t v2_;
    std::uint64_t v3_;
};

}  // namespace dlog
