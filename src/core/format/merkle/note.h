/// Signed notes: a text followed by its signatures (c2sp.org/signed-note).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "crypto/digest/hash.h"
#include "merkle/error.h"
#include "merkle/keys.h"

namespace dlog::merkle {

inline constexpr std::size_t kNoteBytesMax = std::size_t{1} << 20;
inline constexpr std::size_t kSignaturesMax = 100;

struct NoteSignature {
    std::string name;
    std::uint32_t key_id = 0;
    digest::Bytes bytes;
    bool operator==(const NoteSignature&) const = default;
};

struct Note {
    std::string text;  ///< Ends with a newline.
    std::vector<NoteSignature> signatures;

    /// Adds a signature of the text. A witness key also signs `now`, in whole seconds.
    void sign(const SignerKey& key, Timestamp now);
    /// The two halves of `sign`, for a private key that is stored elsewhere.
    [[nodiscard]] std::string message_for(const VerifierKey& key, Timestamp now) const;
    void add_signature(const VerifierKey& key, Timestamp now, ByteView bytes);
    /// Serializes the note: the text, an empty line, and one line per signature.
    [[nodiscard]] std::string to_text() const;
    bool operator==(const Note&) const = default;
};

/// Checks only the format, including kNoteBytesMax and kSignaturesMax. `verify` checks the
/// signatures.
[[nodiscard]] Result<Note> parse_note(std::string_view text);

struct NoteSigner {
    std::size_t key = 0;            ///< An index into the keys passed to `verify`.
    std::optional<Timestamp> time;  ///< The signing time that a witness claims.
    bool operator==(const NoteSigner&) const = default;
};

/// Returns the keys that have signed the note, in the order of `keys`. Signatures by other keys are
/// ignored. An invalid signature that claims one of these keys fails the whole note.
[[nodiscard]] Result<std::vector<NoteSigner>> verify(const Note& note,
                                                     std::span<const VerifierKey> keys);

}  // namespace dlog::merkle
