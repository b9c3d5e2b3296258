#include "merkle/witness.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "merkle/consistency_proof.h"
#include "merkle/note.h"

namespace dlog::merkle {

namespace {

constexpr int kBadRequest = 400;
constexpr int kForbidden = 403;
constexpr int kNotFound = 404;
constexpr int kConflict = 409;
constexpr int kUnprocessable = 422;

WitnessResponse reject(int status, std::string reason) {
    return {.status = status, .body = std::move(reason) + "\n"};
}

/// Reports the last signed size, from which the client must prove consistency.
WitnessResponse tell_size(std::uint64_t size) {
    return {.status = kConflict,
            .content_type = "text/x.tlog.size",
            .body = std::to_string(size) + "\n"};
}

/// A parsed request. The checkpoint is well-formed, but not yet verified.
struct CheckpointRequest {
    Growth growth;
    Checkpoint checkpoint;
};

Result<CheckpointRequest> parse(std::string_view request) {
    DLOG_TRY_ASSIGN(Growth growth, parse_growth(request));
    DLOG_TRY_ASSIGN(const Note note, parse_note(growth.checkpoint));
    DLOG_TRY_ASSIGN(Checkpoint checkpoint, parse_checkpoint(note.text));
    return CheckpointRequest{.growth = std::move(growth), .checkpoint = std::move(checkpoint)};
}

bool is_followed(const Trust& logs, std::string_view origin) {
    return std::ranges::any_of(
        logs.logs, [&](const VerifierKey& key) { return key.for_origin(origin).has_value(); });
}

/// Returns the last signed checkpoint, or that of the empty log if there is none.
Result<Checkpoint> parse_latest(std::string_view latest, const Checkpoint& newer) {
    if (latest.empty()) {
        return Checkpoint{.origin = newer.origin,
                          .tree = {0, empty_root(newer.hashing)},
                          .hashing = newer.hashing,
                          .first_leaf_offset = newer.first_leaf_offset};
    }
    DLOG_TRY_ASSIGN(const Note note, parse_note(latest));
    return parse_checkpoint(note.text);
}

}  // namespace

std::expected<std::string, WitnessResponse> find_origin(std::string_view request) {
    auto asked = parse(request);
    if (!asked) return std::unexpected(reject(kBadRequest, asked.error().reason));
    return std::move(asked->checkpoint.origin);
}

WitnessResponse answer_add_checkpoint(std::string_view request, std::string_view latest,
                                      const Trust& logs, const SignerKey& key, Timestamp now) {
    const auto asked = parse(request);
    if (!asked) return reject(kBadRequest, asked.error().reason);
    const Checkpoint& newer = asked->checkpoint;
    if (!is_followed(logs, newer.origin)) {
        return reject(kNotFound, "the log " + printable(newer.origin) + " is not followed here");
    }
    if (const auto opened = open_checkpoint(asked->growth.checkpoint, logs); !opened) {
        return reject(kForbidden, opened.error().reason);
    }
    if (asked->growth.old_size > newer.tree.size) {
        return reject(kBadRequest, "the old size exceeds the checkpoint's size");
    }
    const auto older = parse_latest(latest, newer);
    if (!older || older->origin != newer.origin) {
        return reject(
            500, "the stored checkpoint of the log " + printable(newer.origin) + " is corrupt");
    }
    if (asked->growth.old_size != older->tree.size) return tell_size(older->tree.size);
    // The protocol has a separate status for a checkpoint with the same size but a different root.
    if (older->tree.size == newer.tree.size && older->tree != newer.tree) {
        WitnessResponse answer = tell_size(older->tree.size);
        answer.other_checkpoint = asked->growth.checkpoint;
        return answer;
    }
    const auto grown = verify_growth(*older, asked->growth, logs);
    if (!grown) {
        WitnessResponse answer = reject(kUnprocessable, grown.error().reason);
        answer.other_checkpoint = asked->growth.checkpoint;
        return answer;
    }
    Note note{.text = newer.text(), .signatures = {}};
    note.sign(key, now);
    return {.body = note.to_text().substr(note.text.size() + 1),
            .signed_checkpoint = asked->growth.checkpoint};
}

}  // namespace dlog::merkle
