/// Errors of this room, with texts for people.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <utility>

#include "base/result.h"
#include "client/error.h"
#include "objects/store.h"

namespace dlog::backup {

/// Errors of a cluster and of a store convert to it, so that DLOG_CO_TRY passes them on.
struct Error {
    explicit Error(std::string what, std::string next = {})
        : text(std::move(what)), hint(std::move(next)) {}
    Error(const client::Error& error) : text(error.text()), of_cluster(error) {}
    Error(objects::Error error)
        : text(std::move(error.text)), hint(std::move(error.hint)), is_of_store(true) {}

    /// Says what went wrong and where, without a full stop.
    std::string text;
    /// Says what to do next; may be empty.
    std::string hint;
    std::optional<client::Error> of_cluster;
    bool is_of_store = false;
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> failed(std::string text, std::string hint = {}) {
    return std::unexpected(Error(std::move(text), std::move(hint)));
}

}  // namespace dlog::backup
