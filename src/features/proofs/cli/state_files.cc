#include "proofs/cli/state_files.h"

#include <cstdint>
#include <filesystem>
#include <system_error>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cli/read_text.h"
#include "files/new_file.h"
#include "merkle/lines.h"
#include "proofs/cli/log_keys.h"

namespace dlog::cli {

StateFiles::StateFiles(std::string dir, std::string_view path) : dir_(std::move(dir)) {
    for (const char letter : path.substr(1)) name_ += letter == '/' ? '_' : letter;
}

StateFiles::Read<AuditState> StateFiles::load() const {
    AuditState state;
    DLOG_TRY_ASSIGN(state.checkpoint, read(".checkpoint"));
    DLOG_TRY_ASSIGN(const std::string parts, read(".again"));
    const auto parts_left = merkle::number_in(parts);
    // If the file is invalid, starting a new round is harmless.
    if (parts_left && *parts_left <= UINT8_MAX) {
        state.parts_left = static_cast<std::uint8_t>(*parts_left);
    }
    DLOG_TRY_ASSIGN(const std::string edge, read(".edge"));
    if (edge.empty()) return state;
    auto hashed = merkle::Frontier::of_bytes(as_bytes(edge));
    if (!hashed) return unexpected(path(".edge") + " is corrupt: " + hashed.error().reason);
    state.hashed = *std::move(hashed);
    return state;
}

StateFiles::Read<void> StateFiles::add_pinned_keys(merkle::Trust& trust) const {
    for (const auto& [kind, keys] :
         {std::pair(".key", &trust.logs), std::pair(".ml-dsa-key", &trust.ml_dsa)}) {
        if (!keys->empty()) continue;
        DLOG_TRY_ASSIGN(const std::string text, read(kind));
        if (text.empty()) continue;
        const auto key = merkle::VerifierKey::parse(text);
        if (!key) return unexpected(path(kind) + " is corrupt: " + key.error().reason);
        keys->push_back(*key);
    }
    return {};
}

StateFiles::Read<std::string> StateFiles::alarm() const {
    DLOG_TRY_ASSIGN(const std::string text, read(".alarm"));
    if (text.empty()) return text;
    return "an earlier audit found that " + text.substr(0, text.find('\n')) + "\n  remove " +
           path(".alarm") + " to continue";
}

StateFiles::Read<std::string> StateFiles::save_alarm(const AuditFailure& failure) const {
    std::string text = failure.text + "\n";
    for (const std::string& signed_text : failure.evidence) text += "\n" + signed_text;
    make_dir();
    DLOG_TRY(replace(".alarm", text));
    return path(".alarm");
}

StateFiles::Read<void> StateFiles::save(const AuditState& state, const merkle::Trust& trust) const {
    make_dir();
    const std::vector<std::uint8_t> edge = state.hashed.to_bytes();
    DLOG_TRY(replace(".key", signing_key_of(state.checkpoint, trust).text()));
    for (const merkle::VerifierKey& key : trust.ml_dsa) {
        if (merkle::open_checkpoint(state.checkpoint, {.logs = {key}}))
            DLOG_TRY(replace(".ml-dsa-key", key.text()));
    }
    DLOG_TRY(replace(".edge", as_text(edge)));
    DLOG_TRY(replace(".again", std::to_string(state.parts_left)));
    return replace(".checkpoint", state.checkpoint);
}

void StateFiles::make_dir() const {
    std::error_code error;  // The following write reports any failure.
    std::filesystem::create_directories(dir_, error);
}

std::string StateFiles::path(std::string_view kind) const {
    return dir_ + "/" + name_ + std::string(kind);
}

StateFiles::Read<std::string> StateFiles::read(std::string_view kind) const {
    const std::string name = path(kind);
    std::error_code error;
    if (!std::filesystem::exists(name, error) && !error) return std::string();
    return read_text(name);
}

StateFiles::Read<void> StateFiles::replace(std::string_view kind, std::string_view text) const {
    // Without an fsync, a power loss could leave an empty file, which means "no earlier audit".
    return files::replace_file(path(kind), text);
}

}  // namespace dlog::cli
