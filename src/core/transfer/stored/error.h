/// The error type of operations on backups and tiers, with user-facing messages.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "client/error.h"
#include "objects/store.h"

namespace dlog::transfer::stored {

/// Client and object store errors convert implicitly, so that DLOG_CO_TRY can propagate them.
struct Error {
    explicit Error(std::string what, std::string next = {})
        : text(std::move(what)), hint(std::move(next)) {}
    Error(const client::Error& error) : text(error.text()), of_cluster(error) {}
    Error(objects::Error error)
        : text(std::move(error.text)), hint(std::move(error.hint)), is_of_store(true) {}

    /// Describes what failed and where, without a final period.
    std::string text;
    /// Suggests what to do next. May be empty.
    std::string hint;
    std::optional<client::Error> of_cluster;
    bool is_of_store = false;
    bool is_other_format = false;  ///< The store has data of another format version.
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> failed(std::string text, std::string hint = {}) {
    return std::unexpected(Error(std::move(text), std::move(hint)));
}

}  // namespace dlog::transfer::stored
