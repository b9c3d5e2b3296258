#include "merkle/note.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "crypto/digest/base64.h"
#include "merkle/lines.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kDash = "\u2014 ";
constexpr std::size_t kKeyIdBytes = 4;
constexpr std::size_t kTimeBytes = 8;
constexpr std::int64_t kMsPerSecond = 1'000;

/// The text that a witness signs (c2sp.org/tlog-cosignature, "Ed25519 signed message").
std::string cosigned_text(std::uint64_t seconds, std::string_view text) {
    return "cosignature/v1\ntime " + std::to_string(seconds) + '\n' + std::string(text);
}

Result<NoteSignature> parse_signature(std::string_view line) {
    if (!line.starts_with(kDash)) {
        return malformed("a signature line of the note does not start with a dash");
    }
    line.remove_prefix(kDash.size());
    const std::size_t blank = line.find(' ');
    if (blank == std::string_view::npos || !is_key_name(line.substr(0, blank))) {
        return malformed("a signature of the note has no name");
    }
    const auto bytes = digest::from_base64(line.substr(blank + 1));
    if (!bytes || bytes->size() <= kKeyIdBytes) {
        return malformed("the signature of " + printable(line.substr(0, blank)) +
                         " is not in base64, or too short");
    }
    return NoteSignature{.name = std::string(line.substr(0, blank)),
                         .key_id = load_big_endian<std::uint32_t>(bytes->data()),
                         .bytes = {bytes->begin() + kKeyIdBytes, bytes->end()}};
}

/// Returns nothing if the signature is invalid.
std::optional<NoteSigner> check(const Note& note, const NoteSignature& signature,
                                const VerifierKey& key) {
    const ByteView bytes = signature.bytes;
    if (key.kind() != KeyKind::kWitness) {
        if (!key.verifies(note.text, bytes)) return std::nullopt;
        return NoteSigner{};
    }
    if (bytes.size() <= kTimeBytes) return std::nullopt;
    const auto seconds = load_big_endian<std::uint64_t>(bytes.data());
    // Reject times that would overflow in milliseconds.
    if (seconds > static_cast<std::uint64_t>(INT64_MAX / kMsPerSecond)) return std::nullopt;
    if (!key.verifies(cosigned_text(seconds, note.text), bytes.subspan(kTimeBytes))) {
        return std::nullopt;
    }
    return NoteSigner{.time = Timestamp{static_cast<std::int64_t>(seconds) * kMsPerSecond}};
}

}  // namespace

void Note::sign(const SignerKey& key, Timestamp now) {
    add_signature(key.verifier(), now, key.sign(message_for(key.verifier(), now)));
}

std::string Note::message_for(const VerifierKey& key, Timestamp now) const {
    if (key.kind() != KeyKind::kWitness) return text;
    DLOG_ASSERT(now.ms >= 0, now.ms);
    return cosigned_text(static_cast<std::uint64_t>(now.ms / kMsPerSecond), text);
}

void Note::add_signature(const VerifierKey& key, Timestamp now, ByteView bytes) {
    NoteSignature signature{.name = key.name(), .key_id = key.id(), .bytes = {}};
    if (key.kind() == KeyKind::kWitness) {
        signature.bytes.resize(kTimeBytes);
        store_big_endian(signature.bytes.data(), now.ms / kMsPerSecond);
    }
    signature.bytes.insert(signature.bytes.end(), bytes.begin(), bytes.end());
    signatures.push_back(std::move(signature));
}

std::string Note::to_text() const {
    std::string all = text + '\n';
    for (const NoteSignature& signature : signatures) {
        digest::Bytes bytes(kKeyIdBytes);
        store_big_endian(bytes.data(), signature.key_id);
        bytes.insert(bytes.end(), signature.bytes.begin(), signature.bytes.end());
        all += std::string(kDash) + signature.name + ' ' + digest::to_base64(bytes) + '\n';
    }
    return all;
}

Result<Note> parse_note(std::string_view text) {
    if (text.size() > kNoteBytesMax) return malformed("the note has more than a mebibyte");
    const auto is_control = [](char c) { return static_cast<std::uint8_t>(c) < 0x20 && c != '\n'; };
    if (!is_utf8(text) || std::ranges::any_of(text, is_control)) {
        return malformed("the note is not UTF-8, or has control characters");
    }
    // The text may contain empty lines itself, so the last one is the separator.
    const std::size_t end = text.rfind("\n\n");
    if (end == std::string_view::npos) {
        return malformed("the note has no empty line between its text and its signatures");
    }
    Note note{.text = std::string(text.substr(0, end + 1)), .signatures = {}};
    std::string_view rest = text.substr(end + 2);
    if (!rest.ends_with('\n'))
        return malformed("the note is not signed, or its last line is unterminated");
    while (const auto line = take_line(rest)) {
        if (note.signatures.size() == kSignaturesMax) {
            return malformed("the note has more than " + std::to_string(kSignaturesMax) +
                             " signatures");
        }
        DLOG_TRY_ASSIGN(NoteSignature signature, parse_signature(*line));
        note.signatures.push_back(std::move(signature));
    }
    return note;
}

Result<std::vector<NoteSigner>> verify(const Note& note, std::span<const VerifierKey> keys) {
    std::vector<NoteSigner> signers;
    for (std::size_t i = 0; i < keys.size(); ++i) {
        const VerifierKey& key = keys[i];
        std::optional<NoteSigner> signer;
        for (const NoteSignature& signature : note.signatures) {
            if (signature.name != key.name() || signature.key_id != key.id()) continue;
            signer = check(note, signature, key);
            if (!signer) return forged("the signature of " + printable(key.name()) + " is wrong");
            signer->key = i;
        }
        if (signer) signers.push_back(*signer);
    }
    return signers;
}

}  // namespace dlog::merkle
