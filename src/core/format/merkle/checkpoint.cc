#include "merkle/checkpoint.h"

#include <set>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "base/time_text.h"
#include "merkle/lines.h"

namespace dlog::merkle {

namespace {

constexpr std::string_view kTree = "tree";
constexpr std::string_view kBlake3Name = "blake3";
constexpr std::string_view kEpoch = "epoch";
constexpr std::string_view kFirst = "first";
constexpr std::string_view kStart = "start";

std::string line(std::string_view name, std::int64_t number) {
    return std::string(name) + ' ' + std::to_string(number) + '\n';
}

/// Parses the number of a DLog extension line into `field`. Fails if an earlier line already set
/// it.
template <class Field, class Make>
Result<void> set_once(std::optional<Field>& field, std::string_view text, std::uint64_t most,
                      Make make) {
    const auto number = number_in(text);
    if (!number || *number > most) {
        return malformed("\"" + printable(text) + "\" in the checkpoint is not a valid number");
    }
    if (field) return malformed("the checkpoint has a duplicate line");
    field = make(static_cast<std::int64_t>(*number));
    return {};
}

Result<void> read_extension(Checkpoint& checkpoint, std::string_view text) {
    const auto offset_of = [](std::int64_t number) { return Offset(number); };
    if (const auto tree = field_in(text, kTree)) {
        if (*tree != kBlake3Name || checkpoint.hashing == Hashing::kBlake3) {
            return malformed("the checkpoint's tree is of an unknown kind, or named twice");
        }
        checkpoint.hashing = Hashing::kBlake3;
        return {};
    }
    if (const auto epoch = field_in(text, kEpoch)) {
        return set_once(checkpoint.epoch, *epoch, INT32_MAX, [](std::int64_t number) {
            return LeaderEpoch(static_cast<std::int32_t>(number));
        });
    }
    if (const auto time = field_in(text, kTimeField)) {
        return set_once(checkpoint.time, *time, INT64_MAX,
                        [](std::int64_t number) { return Timestamp{number}; });
    }
    if (const auto first = field_in(text, kFirst)) {
        return set_once(checkpoint.first_leaf_offset, *first, INT64_MAX, offset_of);
    }
    if (const auto start = field_in(text, kStart)) {
        return set_once(checkpoint.log_start_offset, *start, INT64_MAX, offset_of);
    }
    checkpoint.other_lines.emplace_back(text);
    return {};
}

/// Returns the trusted keys for the checkpoint's log, including rotated keys that were still
/// current at the checkpoint's time. The margin allows for nodes that learn of a new key slightly
/// later.
std::vector<VerifierKey> keys_for(const Checkpoint& checkpoint, const Trust& trust) {
    std::vector<VerifierKey> keys;
    const auto add = [&](const VerifierKey& key) {
        if (auto named = key.for_origin(checkpoint.origin)) keys.push_back(*std::move(named));
    };
    for (const VerifierKey& key : trust.logs) add(key);
    for (const RetiredKey& old : trust.retired) {
        if (checkpoint.time && checkpoint.time->ms - kClockSkewMsMax <= old.until.ms) add(old.key);
    }
    return keys;
}

Result<void> check_ml_dsa(const Note& note, std::string_view origin, const Trust& trust) {
    if (trust.ml_dsa.empty()) return {};
    std::vector<VerifierKey> keys;
    for (const VerifierKey& key : trust.ml_dsa) {
        if (auto named = key.for_origin(origin)) keys.push_back(*std::move(named));
    }
    DLOG_TRY_ASSIGN(const std::vector<NoteSigner> signers, verify(note, keys));
    if (!signers.empty()) return {};
    return untrusted("the checkpoint of " + printable(origin) +
                     " has no signature by a trusted ML-DSA key; the key may have been rotated, or "
                     "the node may lack proofs.ml.dsa");
}

}  // namespace

std::string Checkpoint::text() const {
    DLOG_ASSERT(!origin.empty() && origin.find('\n') == std::string::npos, origin);
    std::string all = origin + '\n' + std::to_string(tree.size) + '\n' + text_of(tree.root) + '\n';
    if (hashing == Hashing::kBlake3)
        all += std::string(kTree) + ' ' + std::string(kBlake3Name) + '\n';
    if (epoch) all += line(kEpoch, epoch->value);
    if (time) all += line(kTimeField, time->ms);
    if (first_leaf_offset) all += line(kFirst, first_leaf_offset->value);
    if (log_start_offset) all += line(kStart, log_start_offset->value);
    for (const std::string& other : other_lines) {
        DLOG_ASSERT(!other.empty() && other.find('\n') == std::string::npos, other);
        all += other + '\n';
    }
    return all;
}

Result<Checkpoint> parse_checkpoint(std::string_view text) {
    Checkpoint checkpoint{.hashing = Hashing::kSha256};
    const auto origin = take_line(text);
    const auto size = take_line(text);
    const auto root = take_line(text);
    if (!root || origin->empty()) {
        return malformed("a checkpoint begins with three lines: origin, size and root");
    }
    checkpoint.origin = *origin;
    const auto leaves = number_in(*size);
    if (!leaves) return malformed("the checkpoint's second line is not a size");
    if (*leaves > kLeavesMax) {
        return malformed("the checkpoint claims " + std::to_string(*leaves) +
                         " leaves, more than any log can have");
    }
    const auto hash = hash_in(*root);
    if (!hash) return malformed("the checkpoint's third line is not a 32-byte hash in base64");
    checkpoint.tree = {*leaves, *hash};
    while (!text.empty()) {
        const auto extension = take_line(text);
        if (!extension || extension->empty()) {
            return malformed("the checkpoint has an empty or unterminated line");
        }
        DLOG_TRY(read_extension(checkpoint, *extension));
    }
    if (*leaves == 0 && *hash != empty_root(checkpoint.hashing)) {
        return malformed("the checkpoint of an empty log does not have the empty root");
    }
    return checkpoint;
}

Result<SignedCheckpoint> open_checkpoint(std::string_view text, const Trust& trust) {
    DLOG_TRY_ASSIGN(const Note note, parse_note(text));
    DLOG_TRY_ASSIGN(Checkpoint checkpoint, parse_checkpoint(note.text));

    const std::vector<VerifierKey> logs = keys_for(checkpoint, trust);
    const std::string origin = printable(checkpoint.origin);
    if (logs.empty()) return untrusted("no trusted key matches the log " + origin);
    DLOG_TRY_ASSIGN(const std::vector<NoteSigner> signers, verify(note, logs));
    if (signers.empty()) {
        return untrusted("the checkpoint of " + origin + " is not signed by " +
                         printable(logs.front().text()));
    }
    DLOG_TRY(check_ml_dsa(note, checkpoint.origin, trust));
    DLOG_TRY_ASSIGN(std::vector<NoteSigner> witnesses, verify(note, trust.witnesses));
    // The same key under two names counts as one witness.
    std::set<std::string_view> counted;
    for (const NoteSigner& one : witnesses) {
        counted.insert(as_text(trust.witnesses[one.key].key()));
    }
    if (counted.size() < trust.witnesses_min) {
        return untrusted("the checkpoint of " + origin + " has signatures of " +
                         std::to_string(counted.size()) + " witnesses, but needs " +
                         std::to_string(trust.witnesses_min));
    }
    if (trust.now != kNoTimestamp && checkpoint.time &&
        checkpoint.time->ms - kClockSkewMsMax > trust.now.ms) {
        return forged("the checkpoint of " + origin + " is from the future, " +
                      utc_text(*checkpoint.time));
    }
    return SignedCheckpoint{.checkpoint = std::move(checkpoint),
                            .log_key = logs[signers.front().key],
                            .witnesses = std::move(witnesses)};
}

}  // namespace dlog::merkle
