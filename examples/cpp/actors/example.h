// Helpers of the actor examples.
#pragma once

#include <dlog/sql.h>

#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>

/// Returns the result's value, or ends the program with its error.
template <class T>
T must(dlog::Result<T> result) {
    if (!result) {
        std::fprintf(stderr, "error: %s\n", result.error().text.c_str());
        std::fflush(stdout);
        std::_Exit(1);
    }
    if constexpr (!std::is_void_v<T>) return *std::move(result);
}

/// Returns a new key, so that an example can run again.
inline std::string new_key(const std::string& prefix) {
    return prefix + "-" + std::to_string(std::random_device()());
}

/// Prints the first column of a query's first row, as soon as there is one.
inline void print_when_ready(dlog::Client& client, const std::string& query) {
    dlog::QueryRows rows = must(client.stream_sql(query));
    if (!rows.next()) must<void>(std::unexpected(rows.error()));
    std::puts(rows.get<std::string>(0).c_str());
}
