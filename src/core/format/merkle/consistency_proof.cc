#include "merkle/consistency_proof.h"

#include "base/text.h"
#include "merkle/lines.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kOldSizeField = "old";

}  // namespace

std::string Growth::to_text() const {
    std::string text = std::string(kOldSizeField) + ' ' + std::to_string(old_size) + '\n';
    for (const Hash& hash : proof) text += text_of(hash) + '\n';
    return text + '\n' + checkpoint;
}

Result<Growth> parse_growth(std::string_view text) {
    Growth growth;
    const auto first = take_line(text);
    const auto size = first ? field_in(*first, kOldSizeField) : std::nullopt;
    const auto leaves = size ? number_in(*size) : std::nullopt;
    if (!leaves) return malformed("a consistency proof must start with the line \"old SIZE\"");
    growth.old_size = *leaves;
    DLOG_TRY_ASSIGN(growth.proof, take_proof(text));
    growth.checkpoint = text;
    return growth;
}

Result<SignedCheckpoint> verify_growth(const Checkpoint& older, const Growth& growth,
                                       const Trust& trust) {
    DLOG_TRY_ASSIGN(SignedCheckpoint newer, open_checkpoint(growth.checkpoint, trust));
    const Checkpoint& now = newer.checkpoint;
    if (now.origin != older.origin || now.hashing != older.hashing) {
        return malformed("the checkpoints belong to different logs, " + printable(older.origin) +
                         " and " + printable(now.origin));
    }
    if (now.first_leaf_offset != older.first_leaf_offset) {
        return forged("the checkpoints of " + printable(now.origin) +
                      " disagree on the offset of its first leaf");
    }
    if (growth.old_size != older.tree.size) {
        return malformed("the proof begins at " + std::to_string(growth.old_size) +
                         " leaves, the older checkpoint has " + std::to_string(older.tree.size));
    }
    if (older.tree.size == 0) {
        // Every log is consistent with the empty log.
        if (!growth.proof.empty()) return malformed("a proof for zero leaves must be empty");
        return newer;
    }
    DLOG_TRY(verify_consistency(now.hashing, older.tree, now.tree, growth.proof));
    return newer;
}

}  // namespace dlog::merkle
