/// The records that a statement reads from memory: a row store's `tail`, and the overlay on it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "rowstore/store_state.h"
#include "rowstore/tail.h"

namespace dlog::duck {

/// `tail` or the overlay of one partition, as one statement sees it.
class TailAt {
  public:
    /// Returns those that can affect the statement, with the overlay last.
    [[nodiscard]] static std::vector<TailAt> all(const StoreAt& store);

    [[nodiscard]] const Tail& records() const;
    /// The number of records in the snapshot.
    [[nodiscard]] std::int64_t count() const;
    [[nodiscard]] TailRows& rows() const;
    [[nodiscard]] StoreIndexes& indexes() const;

    /// Returns the record that replaces the key's row in all earlier parts of the row store. It may
    /// be a tombstone, and the overlay may replace it in turn.
    [[nodiscard]] std::optional<Tail::Version> find(std::string_view key) const;
    /// Keeps the versions that are their key's row or tombstone for the statement.
    void keep_current(std::vector<Tail::Version>& versions) const;

  private:
    TailAt(StoreAt store, bool is_overlay) : store_(std::move(store)), is_overlay_(is_overlay) {}

    StoreAt store_;
    bool is_overlay_;
};

}  // namespace dlog::duck
