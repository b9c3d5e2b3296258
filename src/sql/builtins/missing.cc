#include "builtins/missing.h"

#include <algorithm>

namespace dlog::builtins {
namespace {

struct Family {
    /// With blanks between them. A star at one end of a name stands for any characters.
    std::string_view names;
    std::string_view hint;
};

constexpr Family kFamilies[] = {
    {"ts_* *_tsvector *tsquery tsvector_* tsquery_* setweight strip numnode querytree "
     "get_current_ts_config",
     "There is no full-text search. ILIKE, ~* and jaro_winkler_similarity() find texts."},
    {"tumble* hop hop_* session session_start session_end",
     "A window stands in GROUP BY, as TUMBLE(time, INTERVAL '1' MINUTE). Select window_start and "
     "window_end."},
    {"jsonb_path_*",
     "jsonpath(document, path) and jsonpath_exists(document, path) take the paths of RFC 9535."},
    {"json_populate_* jsonb_populate_*",
     "Name the columns: jsonb_to_recordset(document) AS t(a int, b text)."},
    {"*range range_* *_subdiff multirange_* isempty lower_inc lower_inf upper_inc upper_inf",
     "Ranges are texts here. Keep the bounds in two columns, and use BETWEEN or OVERLAPS."},
    {"area bound_box box center circle diagonal diameter height isclosed ishorizontal isopen "
     "isparallel isperp isvertical line lseg npoints path pclose point polygon popen radius slope "
     "width",
     "Geometric values are texts here. list_distance() takes points as arrays."},
    {"abbrev broadcast cidr family host hostmask inet_merge inet_same_family macaddr* masklen "
     "netmask network set_masklen",
     "Network addresses are texts here. split_part() takes them apart."},
    {"xml* *_xml *_xmlschema xpath_exists", "XML is text here. xpath(path, document) reads it."},
    {"lo_* loread lowrite", "There are no large objects. Use a column of the type bytea."},
    {"pg_read_* pg_ls_* pg_stat_file pg_current_logfile pg_rotate_* pg_config pg_hba_* pg_ident_*",
     "SQL reads no files of the server."},
    {"pg_wal* pg_current_wal_* pg_last_* pg_switch_wal pg_backup_* pg_create_* pg_copy_* "
     "pg_drop_replication_slot pg_logical_* pg_replication_* pg_promote pg_get_wal_* pg_control_* "
     "pg_is_wal_* pg_get_replication_* pg_show_replication_*",
     "Tables are topics, and have no other log. A Kafka consumer reads their changes."},
    {"txid_* pg_xact_* pg_snapshot_* pg_current_snapshot pg_current_xact_* pg_export_snapshot "
     "pg_visible_in_snapshot mxid_age",
     "Transactions have no numbers. The column _offset says in which order rows were written."},
    {"brin_* gin_* pg_index* amvalidate", "Indexes need no upkeep. pg_indexes lists them."},
    {"pg_event_trigger_* pg_trigger_depth suppress_redundant_updates_trigger",
     "There are no triggers. A Kafka consumer reads the changes of a table."},
    {"cash_words money", "There is no type money. Use numeric, and to_char() to show it."},
    {"normalize is_normalized", "nfc_normalize(text) gives the form NFC."},
    {"to_ascii unaccent", "strip_accents(text) removes accents."},
    {"unistr", "chr(number) gives a character."},
    {"convert", "convert_to(convert_from(bytes, source), destination) does the same."},
    {"sha224 digest hmac crypt gen_salt",
     "There are md5(), sha1(), sha256(), sha384() and sha512()."},
    {"similarity word_similarity", "jaro_winkler_similarity() and levenshtein() compare texts."},
    {"bit varbit", "Write a cast: value::varbit."},
    {"pg_*", "It is about parts of PostgreSQL's server that DLog does not have."},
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
