#include "statements/live/resume_token.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/siphash.h"

namespace dlog::live {

namespace {

constexpr std::uint64_t kTokenVersion = 1;
/// A digit holds five bits of a number, lowest first. The sixth bit says that another follows.
constexpr std::string_view kTokenDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::size_t kTokenCheckDigits = 16;
/// These limits leave room for the sums over all partitions or spans.
constexpr std::int64_t kTokenOffsetMax = std::int64_t{1} << 56;
constexpr std::int64_t kTokenSpansMax = 64;
constexpr std::int64_t kTokenTimeMax = -kNoTime - 1;

class TokenWriter {
  public:
    void bits(std::uint64_t value) {
        for (; value >= 32; value >>= 5) text_ += kTokenDigits[32 + value % 32];
        text_ += kTokenDigits[value];
    }
    void number(std::int64_t value) { bits(static_cast<std::uint64_t>(value)); }
    void time(std::int64_t value) { number(std::clamp(value, kNoTime, kTokenTimeMax) - kNoTime); }

    void counts(const RecordCounts& all) {
        number(std::ssize(all.spans()));
        for (const RecordCounts::Span& span : all.spans()) {
            time(std::min(span.from, kTokenTimeMax - 1));
            time(std::max(span.to, kNoTime + 1));
            number(span.count);
        }
    }

    void cut(const contract::OffsetRange& range) {
        number(range.first);
        number(range.end - range.first);
        number(std::int64_t{range.epoch} + 1);
        number(range.compacted_end);
        bits(range.excluded.size());
        for (const contract::ExcludedTransaction& one : range.excluded) {
            number(one.first);
            number(one.producer);
        }
    }

    std::string finish() && { return text_ + hex(fingerprint_of(text_), kTokenCheckDigits); }

  private:
    std::string text_;
};

/// After an error every number is 0, so that loops end.
class TokenReader {
  public:
    explicit TokenReader(std::string_view text) : rest_(text) {}

    [[nodiscard]] bool is_valid() const { return is_valid_; }
    [[nodiscard]] bool is_at_end() const { return rest_.empty(); }

    std::uint64_t bits() {
        std::uint64_t value = 0;
        for (int shift = 0; is_valid_ && shift < 64 && !rest_.empty(); shift += 5) {
            const std::size_t digit = kTokenDigits.find(rest_.front());
            if (digit == std::string_view::npos) break;
            rest_.remove_prefix(1);
            value |= std::uint64_t{digit % 32} << shift;
            if (digit < 32) return value;
        }
        is_valid_ = false;
        return 0;
    }
    std::int64_t number(std::int64_t most) {
        const std::uint64_t value = bits();
        is_valid_ &= most >= 0 && value <= static_cast<std::uint64_t>(most);
        return is_valid_ ? static_cast<std::int64_t>(value) : 0;
    }
    std::int64_t time() { return number(kTokenTimeMax - kNoTime) + kNoTime; }
    std::int64_t count() { return number(std::ssize(rest_)); }

    RecordCounts counts() {
        RecordCounts all;
        for (std::int64_t left = number(kTokenSpansMax); left > 0 && is_valid_; --left) {
            const RecordCounts::Span span{
                .from = time(), .to = time(), .count = number(kTokenOffsetMax)};
            is_valid_ &= span.from < span.to;
            if (is_valid_) all.add(span);
        }
        return all;
    }

    contract::OffsetRange cut() {
        contract::OffsetRange range{.first = number(kTokenOffsetMax)};
        range.end = range.first + number(kTokenOffsetMax);
        range.epoch = static_cast<std::int32_t>(number(std::int64_t{INT32_MAX} + 1) - 1);
        range.compacted_end = number(kTokenOffsetMax);
        std::vector<contract::ExcludedTransaction> excluded;
        for (std::int64_t left = count(); left > 0 && is_valid_; --left)
            excluded.push_back({.first = number(range.end - 1), .producer = number(INT64_MAX)});
        range.excluded = contract::ExcludedTransactions(std::move(excluded));
        return range;
    }

  private:
    std::string_view rest_;
    bool is_valid_ = true;
};

}  // namespace

std::uint64_t fingerprint_of(std::string_view text) {
    return SipHash<1, 3>::of(as_bytes(text), 0, 0);
}

RowChecksum RowChecksum::of(std::string_view key, std::string_view value) {
    const std::uint64_t hash = fingerprint_of(key);
    return {.keys = hash, .rows = SipHash<1, 3>::of(as_bytes(value), hash, 0)};
}

std::string token_text(const ResumeToken& token) {
    TokenWriter writer;
    for (const std::uint64_t value :
         {kTokenVersion, token.query, token.columns, token.checksum.keys, token.checksum.rows})
        writer.bits(value);
    for (const std::int64_t time : {token.newest, token.closed, token.frozen}) writer.time(time);
    writer.counts(token.counts);
    writer.counts(token.joined_counts);
    writer.bits(token.inputs.size());
    for (const TokenInput& input : token.inputs) {
        writer.bits(input.topic);
        writer.bits(input.cuts.size());
        for (const contract::OffsetRange& cut : input.cuts) writer.cut(cut);
    }
    return std::move(writer).finish();
}

std::optional<ResumeToken> parse_token(std::string_view text) {
    if (text.size() < kTokenCheckDigits || text.size() > kTokenBytesMax) return std::nullopt;
    const std::string_view body = text.substr(0, text.size() - kTokenCheckDigits);
    TokenReader reader(body);
    if (!text.ends_with(hex(fingerprint_of(body), kTokenCheckDigits)) ||
        reader.bits() != kTokenVersion)
        return std::nullopt;
    ResumeToken token{.query = reader.bits(),
                      .columns = reader.bits(),
                      .checksum = {.keys = reader.bits(), .rows = reader.bits()},
                      .newest = reader.time(),
                      .closed = reader.time(),
                      .frozen = reader.time(),
                      .counts = reader.counts(),
                      .joined_counts = reader.counts()};
    for (std::int64_t inputs = reader.count(); inputs > 0 && reader.is_valid(); --inputs) {
        TokenInput& input = token.inputs.emplace_back(TokenInput{.topic = reader.bits()});
        for (std::int64_t cuts = reader.count(); cuts > 0 && reader.is_valid(); --cuts)
            input.cuts.push_back(reader.cut());
    }
    // No window closes in the future, so `closed` leaves room for adding intervals.
    if (!reader.is_valid() || !reader.is_at_end() || token.closed > kTokenTimeMax / 2)
        return std::nullopt;
    return token;
}

InputLoss find_loss(const contract::OffsetRange& earlier, const contract::OffsetRange& present) {
    // This also keeps a forged cut from showing the records of an open transaction.
    if (!present.includes(earlier)) return InputLoss::kRewound;
    if (present.first > earlier.stable_end()) return InputLoss::kDeleted;
    if (present.compacted_end > std::max(earlier.stable_end(), earlier.compacted_end))
        return InputLoss::kCompacted;
    return InputLoss::kNone;
}

}  // namespace dlog::live
