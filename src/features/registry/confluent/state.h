/// The subjects, ids and settings of the registry, replayed from `_schemas`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "registry/confluent/records.h"
#include "registry/confluent/schema.h"

namespace dlog::confluent {

struct Version {
    std::int32_t number = 0;
    std::int32_t id = 0;
    bool is_deleted = false;  ///< Soft-deleted: hidden from the subject, but readable by its id.
    SchemaPtr schema;
    std::string owner = {};
};

struct Subject {
    std::map<std::int32_t, Version> versions;  ///< Not empty.
    /// The sum of `cost_of` for the versions.
    std::size_t size_bytes = 0;
};

/// A schema with an id, and the versions that have it.
struct IdEntry {
    SchemaPtr schema;
    std::set<std::pair<std::string, std::int32_t>> versions;  ///< Not empty.
};

/// Estimates the memory of a version, as if no other version shared its schema.
[[nodiscard]] std::size_t cost_of(std::string_view subject, const Schema& schema);

class State {
  public:
    template <class Value>
    using ByName = std::map<std::string, Value, std::less<>>;

    /// Returns false, and changes nothing, if the record gives an id a second schema. Only a
    /// foreign writer can cause that.
    bool apply(const Record& record);

    [[nodiscard]] const ByName<Subject>& subjects() const { return subjects_; }
    [[nodiscard]] const std::map<std::int32_t, IdEntry>& ids() const { return ids_; }
    /// The settings by subject, including `kGlobal`.
    [[nodiscard]] const ByName<Config>& configs() const { return configs_; }
    [[nodiscard]] const ByName<std::string>& modes() const { return modes_; }

    // These return null if there is none. They include soft-deleted versions.
    [[nodiscard]] const Subject* find_subject(std::string_view name) const;
    [[nodiscard]] const Version* find_version(std::string_view subject, std::int32_t number) const;
    [[nodiscard]] const IdEntry* find_id(std::int32_t id) const;

    /// Returns the lowest id of an identical schema in a subject whose name has this prefix.
    [[nodiscard]] std::optional<std::int32_t> id_of(const Schema& schema,
                                                    const std::string& prefix) const;
    /// The highest id that was ever used.
    [[nodiscard]] std::int32_t max_id() const { return max_id_; }
    /// Estimates the memory in use.
    [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }
    /// Returns the part of `size_bytes` that counts against a user's quota.
    [[nodiscard]] std::size_t size_bytes_of(std::string_view owner) const;

    /// Returns the settings in effect: the subject's own, else the global ones, else the defaults.
    [[nodiscard]] Config config_of(std::string_view subject) const;
    [[nodiscard]] std::string mode_of(std::string_view subject) const;

  private:
    bool apply_one(const VersionRecord& record);
    bool apply_one(const DeleteSubjectRecord& record);
    bool apply_one(const ClearSubjectRecord& record);
    bool apply_one(const ConfigRecord& record);
    bool apply_one(const ModeRecord& record);
    bool apply_one(const MaxIdRecord& record);
    void remove(const std::string& subject, std::int32_t number);
    template <class Value>
    void set(ByName<Value>& settings, ByName<std::string>& owners, const std::string& subject,
             const std::optional<Value>& value, const std::string& owner);
    void charge(const std::string& owner, std::size_t cost);
    void refund(const std::string& owner, std::size_t cost);

    ByName<Subject> subjects_;
    std::map<std::int32_t, IdEntry> ids_;
    std::set<std::pair<std::string, std::int32_t>> ids_by_fingerprint_;
    ByName<Config> configs_;
    ByName<std::string> modes_;
    ByName<std::string> config_owners_;
    ByName<std::string> mode_owners_;
    ByName<std::size_t> bytes_by_owner_;
    std::int32_t max_id_ = 0;
    std::size_t size_bytes_ = 0;
};

}  // namespace dlog::confluent
