/// A list of open connections of one core.
#pragma once

#include <cstdint>
#include <map>

#include "base/assert.h"

namespace dlog::guard {

/// `Connection` must have a method `close` that ends it promptly. Belongs to its core.
template <class Connection>
class OpenConnections {
  public:
    /// `count` tracks the number of listed connections. Several lists may share it.
    explicit OpenConnections(std::uint64_t& count) : count_(count) {}
    OpenConnections(const OpenConnections&) = delete;
    OpenConnections& operator=(const OpenConnections&) = delete;

    /// A connection is listed as long as its entry exists.
    class Entry {
      public:
        Entry(OpenConnections& list, Connection& connection)
            : list_(list), number_(list.next_number_++) {
            list_.connections_.emplace(number_, &connection);
            ++list_.count_;
        }
        Entry(const Entry&) = delete;
        Entry& operator=(const Entry&) = delete;
        ~Entry() {
            --list_.count_;
            list_.connections_.erase(number_);
        }

      private:
        OpenConnections& list_;
        const std::uint64_t number_;
    };

    /// Closes the oldest connection. The list must not be empty.
    void close_oldest() {
        DLOG_ASSERT(!connections_.empty());
        connections_.begin()->second->close();
    }
    void close_all() {
        close_if([](const Connection&) { return true; });
    }
    template <class Predicate>
    void close_if(Predicate is_selected) {
        // Closing a connection may immediately remove it, and others, from the list.
        for (auto at = connections_.begin(); at != connections_.end();) {
            const std::uint64_t number = at->first;
            if (is_selected(*at->second)) at->second->close();
            at = connections_.upper_bound(number);
        }
    }

  private:
    std::uint64_t& count_;
    /// In arrival order, so that the shutdown order does not depend on memory addresses.
    std::map<std::uint64_t, Connection*> connections_;
    std::uint64_t next_number_ = 0;
};

}  // namespace dlog::guard
