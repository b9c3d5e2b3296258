/// The files in the --state directory, where `dlog audit` persists what it knows about a log.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "merkle/checkpoint.h"
#include "proofs/cli/auditor.h"

namespace dlog::cli {

class StateFiles {
  public:
    template <class T>
    using Read = std::expected<T, std::string>;

    /// `path` is the URL path of the log's proofs: "/v1/proofs/TOPIC/PARTITION/".
    StateFiles(std::string dir, std::string_view path);

    [[nodiscard]] Read<AuditState> load() const;
    /// Adds the pinned log key and ML-DSA key to `trust`, each unless it has keys of that kind.
    [[nodiscard]] Read<void> add_pinned_keys(merkle::Trust& trust) const;
    /// Returns the alarm raised by an earlier audit, or an empty string. An alarm persists until
    /// its file is removed.
    [[nodiscard]] Read<std::string> alarm() const;
    /// Saves the alarm to a file, and returns its path.
    [[nodiscard]] Read<std::string> save_alarm(const AuditFailure& failure) const;
    /// Also pins the keys of `trust` that have signed the state's checkpoint.
    [[nodiscard]] Read<void> save(const AuditState& state, const merkle::Trust& trust) const;

  private:
    void make_dir() const;
    [[nodiscard]] std::string path(std::string_view kind) const;
    /// Returns an empty string if the file does not exist. An unreadable file is an error, because
    /// an auditor that lost its state would trust the next node it contacts.
    [[nodiscard]] Read<std::string> read(std::string_view kind) const;
    [[nodiscard]] Read<void> replace(std::string_view kind, std::string_view text) const;

    std::string dir_;
    std::string name_;
};

}  // namespace dlog::cli
