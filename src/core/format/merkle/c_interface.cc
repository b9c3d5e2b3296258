/// The functions of sdk/cpp/include/dlog/verify.h.
#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/text.h"
#include "dlog/verify.h"
#include "merkle/consistency_proof.h"
#include "merkle/receipt.h"

namespace dlog::merkle {

namespace {

int code_of(Fault fault) {
    switch (fault) {
        case Fault::kMalformed:
            return DLOG_MALFORMED;
        case Fault::kUntrusted:
            return DLOG_UNTRUSTED;
        case Fault::kForged:
            return DLOG_FORGED;
    }
    DLOG_UNREACHABLE();
}

/// The caller's buffer for the result message.
struct OutputBuffer {
    char* text = nullptr;
    std::size_t size = 0;

    void write(std::string_view sentence) const {
        if (text == nullptr || size == 0) return;
        const std::size_t bytes = std::min(sentence.size(), size - 1);
        std::memcpy(text, sentence.data(), bytes);
        text[bytes] = '\0';
    }
    /// Writes the proven statement or the failure reason, and returns the status code.
    [[nodiscard]] int answer(const Result<std::string>& outcome) const {
        write(outcome ? *outcome : outcome.error().reason);
        return outcome ? DLOG_PROVEN : code_of(outcome.error().fault);
    }
};

Result<Trust> parse_optional_trust(const char* key) {
    if (key == nullptr) return Trust{};
    return parse_trust(key);
}

std::optional<ByteView> view_of(const dlog_bytes& bytes) {
    if (bytes.data == nullptr) return std::nullopt;
    return ByteView(static_cast<const std::uint8_t*>(bytes.data), bytes.size);
}

Result<std::string> check_file(std::string_view text, const Hash& file, const char* key) {
    DLOG_TRY_ASSIGN(const Receipt receipt, parse_receipt(text));
    DLOG_TRY_ASSIGN(const Trust trust, parse_optional_trust(key));
    DLOG_TRY_ASSIGN(const ProvenRecord proven, verify_receipt(receipt, trust, file));
    DLOG_TRY(expect_file(proven.content.record, file));
    return describe(proven);
}

Result<std::string> check_record(std::string_view text, const dlog_record* record,
                                 const char* key) {
    DLOG_TRY_ASSIGN(const Receipt receipt, parse_receipt(text));
    DLOG_TRY_ASSIGN(const Trust trust, parse_optional_trust(key));
    if (record == nullptr) {
        DLOG_TRY_ASSIGN(const ProvenRecord proven, verify_receipt(receipt, trust));
        return describe(proven);
    }
    std::vector<HeaderFields> headers;
    for (const dlog_record_header& header : std::span(record->headers, record->header_count)) {
        headers.push_back({view_of(header.key).value_or(ByteView()), view_of(header.value)});
    }
    const RecordFields expected{.offset = Offset(record->offset),
                                .timestamp = {record->timestamp_ms},
                                .key = view_of(record->key),
                                .headers = headers,
                                .value = view_of(record->value)};
    DLOG_TRY_ASSIGN(const ProvenRecord proven, verify_receipt(receipt, trust, expected.value));
    DLOG_TRY(expect_record(proven.content.record, expected));
    return describe(proven);
}

Result<std::string> check_growth(std::string_view older, std::string_view growth, const char* key) {
    if (key == nullptr) return malformed("the log's key is missing");
    DLOG_TRY_ASSIGN(const Trust trust, parse_optional_trust(key));
    DLOG_TRY_ASSIGN(const SignedCheckpoint before, open_checkpoint(older, trust));
    DLOG_TRY_ASSIGN(const Growth parsed, parse_growth(growth));
    DLOG_TRY_ASSIGN(const SignedCheckpoint after, verify_growth(before.checkpoint, parsed, trust));
    return "the log " + printable(after.checkpoint.origin) + " has only grown, from " +
           std::to_string(before.checkpoint.tree.size) + " to " +
           std::to_string(after.checkpoint.tree.size) + " records";
}

Hash hash_at(const unsigned char* bytes) {
    Hash hash;
    std::memcpy(hash.data(), bytes, hash.size());
    return hash;
}

}  // namespace

}  // namespace dlog::merkle

void dlog_hash(const void* bytes, size_t size, unsigned char hash[32]) {
    const dlog::merkle::Hash made =
        dlog::merkle::blake3({static_cast<const std::uint8_t*>(bytes), size});
    std::memcpy(hash, made.data(), made.size());
}

int dlog_verify_file(const char* receipt, const unsigned char hash[32], const char* key, char* text,
                     size_t text_size) {
    using namespace dlog::merkle;
    return OutputBuffer{text, text_size}.answer(check_file(receipt, hash_at(hash), key));
}

int dlog_verify_record(const char* receipt, const dlog_record* record, const char* key, char* text,
                       size_t text_size) {
    using namespace dlog::merkle;
    return OutputBuffer{text, text_size}.answer(check_record(receipt, record, key));
}

int dlog_verify_growth(const char* checkpoint, const char* growth, const char* key, char* text,
                       size_t text_size) {
    using namespace dlog::merkle;
    return OutputBuffer{text, text_size}.answer(check_growth(checkpoint, growth, key));
}
