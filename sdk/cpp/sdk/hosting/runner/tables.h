/// Reads the committed rows of an actor type's tables.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"
#include "sdk/hosting/cell.h"
#include "sdk/hosting/shard.h"

namespace dlog::hosting {

/// Belongs to one core. One call at a time, except `close`.
class Tables {
  public:
    virtual ~Tables() = default;
    [[nodiscard]] virtual port::Task<client::Result<Rows>> rows(std::string table,
                                                                std::vector<std::string> keys) = 0;
    /// Returns the earliest values of actor_due in one partition.
    [[nodiscard]] virtual port::Task<client::Result<DueKeys>> due(std::string table,
                                                                  std::int32_t shard,
                                                                  std::size_t limit) = 0;
    /// Whether a host has written a row. SQL can insert rows earlier, which need no actor_version.
    [[nodiscard]] virtual port::Task<client::Result<bool>> has_had_host(std::string table,
                                                                        std::int32_t shard) = 0;
    /// Ends a pending call.
    virtual void close() = 0;
};

/// Reuses one SQL session, and opens another if the broker has closed it.
class SqlTables final : public Tables {
  public:
    using Values = std::vector<std::optional<std::string>>;

    explicit SqlTables(client::Cluster& cluster) : cluster_(cluster) {}

    /// The statement must be safe to repeat.
    [[nodiscard]] port::Task<client::Result<std::vector<Values>>> query(std::string text,
                                                                        Values parameters = {});
    port::Task<client::Result<Rows>> rows(std::string table,
                                          std::vector<std::string> keys) override;
    port::Task<client::Result<DueKeys>> due(std::string table, std::int32_t shard,
                                            std::size_t limit) override;
    port::Task<client::Result<bool>> has_had_host(std::string table, std::int32_t shard) override;
    void close() override;

  private:
    port::Task<client::Result<std::vector<Values>>> try_query(std::string text, Values parameters);
    port::Task<client::Result<std::vector<Values>>> read_response();

    client::Cluster& cluster_;
    std::unique_ptr<client::SqlSession> session_;
    /// The names of the session's prepared statements, by their text.
    std::map<std::string, std::string> prepared_;
};

}  // namespace dlog::hosting
