/// The topic setting `external.definition`, and the URLs of external tables, external locations
/// and COPY. See docs/formats/metadata-log.md.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <string>
#include <string_view>

namespace dlog::schema {

/// The definition, in the format of `external_text`. A table's columns are in the setting `schema`.
inline constexpr std::string_view kExternalSetting = "external.definition";

/// The server of the foreign tables as which the catalog and `pg_dump` show external tables.
inline constexpr std::string_view kExternalServer = "dlog_external";

/// `s3://BUCKET/KEY`, `gs://BUCKET/KEY` or `az://CONTAINER/KEY`, each with optional `?PARAMETERS`,
/// or `file:///KEY`. The key is never percent-decoded. It selects one of these:
/// - If it is empty or ends with a slash, every data file beneath it. As in Hive and Spark, that
///   excludes names that begin with `.`, or begin with `_` and have no `=`, at any level.
/// - With wildcards, the keys that match: `*` and `[a-z]` or `[!a-z]` within a segment, and the
///   segment `**` for any number of segments. `?` is no wildcard, since it begins the parameters.
/// - Otherwise one object.
struct ObjectUrl {
    std::string scheme;
    std::string bucket;  ///< Empty for `file`.
    std::string key;
    std::string parameters = {};  ///< Without the question mark. They cannot hold a secret.

    /// Returns `SCHEME://BUCKET/`, to which a key can be appended.
    [[nodiscard]] std::string root() const { return scheme + "://" + bucket + '/'; }
    /// Returns the URL without its parameters.
    [[nodiscard]] std::string text() const { return root() + key; }
    [[nodiscard]] bool is_directory() const { return key.empty() || key.ends_with('/'); }
    [[nodiscard]] bool has_wildcards() const { return prefix().size() < key.size(); }
    /// The key up to its first wildcard. Every selected key begins with it.
    [[nodiscard]] std::string_view prefix() const;
    /// Whether the URL selects this key. For a key that ends with a slash, whether it may select
    /// one beneath it.
    [[nodiscard]] bool selects(std::string_view candidate) const;
    /// Whether this is a directory, and all that `other` selects is beneath it. Parameters are not
    /// compared.
    [[nodiscard]] bool contains(const ObjectUrl& other) const;
};

/// Whether `text` begins with `SCHEME://`, even if the scheme is not supported.
[[nodiscard]] bool is_url(std::string_view text);
/// The error is a sentence without a final period. It never repeats the URL, which may hold a
/// password by mistake.
[[nodiscard]] std::expected<ObjectUrl, std::string> parse_object_url(std::string_view text);
/// A key is at most 1,024 bytes of UTF-8 without control characters and backslashes. No segment is
/// empty or has only dots. Stores may resolve any other key to an object outside its prefix.
[[nodiscard]] bool is_object_key(std::string_view key);

struct External {
    enum class Kind : std::uint8_t { kTable, kLocation };

    Kind kind = Kind::kTable;
    /// With its parameters. That of a location is a directory without wildcards.
    std::string url;
    /// "parquet", "csv" or "json". Empty for a location.
    std::string format = {};
    /// The options of a table's reader. Any user can store any text here through Kafka's API, so
    /// the engine must validate them whenever it uses them.
    std::map<std::string, std::string> options = {};

    bool operator==(const External&) const = default;
};

/// Returns a JSON object with the members `kind`, `url`, `format` and `options`.
[[nodiscard]] std::string external_text(const External& external);
/// Also validates the URL and the format. The text has at most 32,767 bytes.
[[nodiscard]] std::expected<External, std::string> parse_external(std::string_view text);

}  // namespace dlog::schema
