#include "builtins/unsupported_functions.h"

#include <algorithm>

namespace dlog::builtins {
namespace {

struct Family {
    /// Space-separated. A leading or trailing `*` is a wildcard.
    std::string_view names;
    std::string_view hint;
};

constexpr Family kFamilies[] = {
    {"ts_* *_tsvector *tsquery tsvector_* tsquery_* setweight strip numnode querytree "
     "get_current_ts_config",
     "For full-text search, use matches(text, query), bm25() and highlight()."},
    {"tumble* hop hop_* session session_start session_end",
     "Put the window in GROUP BY, as TUMBLE(time, INTERVAL '1' MINUTE). Select window_start and "
     "window_end."},
    {"jsonb_path_*",
     "jsonpath(document, path) and jsonpath_exists(document, path) take the paths of RFC 9535."},
    {"json_populate_* jsonb_populate_*",
     "Name the columns: jsonb_to_recordset(document) AS t(a int, b text)."},
    {"*range range_* *_subdiff multirange_* isempty lower_inc lower_inf upper_inc upper_inf",
     "Ranges are stored as text. Keep the bounds in two columns, and use BETWEEN or OVERLAPS."},
    {"area bound_box box center circle diagonal diameter height isclosed ishorizontal isopen "
     "isparallel isperp isvertical line lseg npoints path pclose point polygon popen radius slope "
     "width",
     "Geometric values are stored as text. list_distance() takes points as arrays."},
    {"abbrev broadcast cidr family host hostmask inet_merge inet_same_family macaddr* masklen "
     "netmask network set_masklen",
     "Network addresses are stored as text. Use split_part() to parse them."},
    {"xml* *_xml *_xmlschema xpath_exists",
     "XML is stored as text. Query it with xpath(path, document)."},
    {"lo_* loread lowrite", "There are no large objects. Use a column of the type bytea."},
    {"pg_read_* pg_ls_* pg_stat_file pg_current_logfile pg_rotate_* pg_config pg_hba_* pg_ident_*",
     "SQL cannot read server files."},
    {"pg_wal* pg_current_wal_* pg_last_* pg_switch_wal pg_backup_* pg_create_* pg_copy_* "
     "pg_drop_replication_slot pg_logical_* pg_replication_* pg_promote pg_get_wal_* pg_control_* "
     "pg_is_wal_* pg_get_replication_* pg_show_replication_*",
     "Tables are topics and have no separate WAL. Read their changes with a Kafka consumer."},
    {"txid_* pg_xact_* pg_snapshot_* pg_current_snapshot pg_current_xact_* pg_export_snapshot "
     "pg_visible_in_snapshot mxid_age",
     "Transactions have no IDs. The column _offset gives the write order of rows."},
    {"brin_* gin_* pg_index* amvalidate", "Indexes need no maintenance. pg_indexes lists them."},
    {"pg_event_trigger_* pg_trigger_depth suppress_redundant_updates_trigger",
     "There are no SQL triggers. See dlog trigger create."},
    {"cash_words money", "There is no type money. Use numeric, and to_char() to show it."},
    {"normalize is_normalized", "nfc_normalize(text) gives the form NFC."},
    {"to_ascii unaccent", "strip_accents(text) removes accents."},
    {"unistr", "chr(number) gives a character."},
    {"convert", "convert_to(convert_from(bytes, source), destination) does the same."},
    {"sha224 digest hmac crypt gen_salt", "Use md5(), sha1(), sha256(), sha384() or sha512()."},
    {"similarity word_similarity",
     "Compare strings with jaro_winkler_similarity() or levenshtein()."},
    {"bit varbit", "Write a cast: value::varbit."},
    {"pg_*", "It depends on PostgreSQL server internals that DLog does not have."},
};

bool is_named(std::string_view function, std::string_view names) {
    while (!names.empty()) {
        const std::string_view name = names.substr(0, names.find(' '));
        names.remove_prefix(std::min(name.size() + 1, names.size()));
        if (function == name || (name.starts_with('*') && function.ends_with(name.substr(1))) ||
            (name.ends_with('*') && function.starts_with(name.substr(0, name.size() - 1))))
            return true;
    }
    return false;
}

}  // namespace

std::string_view hint_for_missing(std::string_view function) {
    for (const Family& family : kFamilies)
        if (is_named(function, family.names)) return family.hint;
    return {};
}

}  // namespace dlog::builtins
