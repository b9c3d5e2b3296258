/// The DuckDB functions and settings that statements may use. All others are denied, so additions
/// in a new DuckDB version must be reviewed first (`allow_list_test.cc` lists the denied ones).
#pragma once

#include <span>
#include <string_view>

namespace dlog::duck {

/// Space-separated names, one string per category.
using Names = std::span<const std::string_view>;

/// The comparison is case-sensitive.
constexpr bool is_listed(Names names, std::string_view name) {
    if (name.empty() || name.contains(' ')) return false;
    for (const std::string_view text : names) {
        for (std::size_t at = text.find(name); at != text.npos; at = text.find(name, at + 1)) {
            const std::size_t end = at + name.size();
            if ((at == 0 || text[at - 1] == ' ') && (end == text.size() || text[end] == ' '))
                return true;
        }
    }
    return false;
}

/// All of these settings are per session. `integer_division` is absent because it would change the
/// meaning of stored defaults and constraints.
inline constexpr std::string_view kSettings[] = {
    "as_of calendar default_null_order default_order default_transaction_read_only "
    "hnsw.ef_search ieee_floating_point_ops null_order scalar_subquery_error_on_multiple_rows "
    "schema search_path time_travel_by timezone",
};

inline constexpr std::string_view kPragmas[] = {
    "collations database_list functions show show_databases show_tables show_tables_expanded "
    "table_info version",
};

/// The table functions that a SELECT may read from.
inline constexpr std::string_view kTableFunctions[] = {
    // Values
    "generate_series histogram histogram_values json_each json_tree range repeat repeat_row "
    "summary unnest",
    // These take a table name or query as a string. Access checks treat its tables like any others.
    "pragma_show pragma_table_info query query_table",
    // The session's own catalog. DuckDB omits the engine's internal databases.
    "duckdb_columns duckdb_constraints duckdb_databases duckdb_dependencies duckdb_functions "
    "duckdb_indexes duckdb_keywords duckdb_optimizers duckdb_prepared_statements duckdb_schemas "
    "duckdb_sequences duckdb_tables duckdb_types duckdb_variables duckdb_views "
    "icu_calendar_names pg_timezone_names pragma_collations pragma_version",
    // Not callable from SQL, but DuckDB looks it up when it copies a plan.
    "seq_scan",
};

/// Aggregate and window functions.
inline constexpr std::string_view kAggregates =
    "any_value approx_count_distinct approx_quantile approx_top_k arbitrary arg_max "
    "arg_max_null arg_max_nulls_last arg_min arg_min_null arg_min_nulls_last argmax argmin "
    "avg bit_and bit_or bit_xor bitstring_agg bool_and bool_or corr count count_if count_star "
    "countif covar_pop covar_samp cume_dist dense_rank entropy favg fill first first_value "
    "fsum geomean geometric_mean group_concat histogram histogram_exact kahan_sum kurtosis "
    "kurtosis_pop lag last last_value lead listagg mad max max_by mean median min min_by mode "
    "nth_value ntile percent_rank product quantile quantile_cont quantile_disc rank "
    "rank_dense regr_avgx regr_avgy regr_count regr_intercept regr_r2 regr_slope regr_sxx "
    "regr_sxy regr_syy reservoir_quantile row_number sem skewness stddev stddev_pop "
    "stddev_samp string_agg sum sum_no_overflow sumkahan var_pop var_samp variance wavg "
    "weighted_avg";

/// Scalar, aggregate and window functions. The per-collation functions are not listed.
inline constexpr std::string_view kFunctions[] = {
    // Operators
    "!__postfix !~~ !~~* % & && * ** + - ->> / // <-> << <=> <@ >> @ @> ^ ^@ | || ~ ~~ ~~* "
    "~~~",
    // Numbers
    "abs acos acosh add asin asinh atan atan2 atanh bit_count bit_position bitstring cbrt "
    "ceil ceiling cos cosh cot degrees divide equi_width_bins even exp factorial fdiv floor "
    "fmod gamma gcd get_bit greatest greatest_common_divisor is_histogram_other_bin isfinite "
    "isinf isnan lcm least least_common_multiple lgamma ln log log10 log2 mod multiply "
    "nextafter pi pow power radians random round round_even roundbankers set_bit setseed sign "
    "signbit sin sinh sqrt subtract tan tanh trunc xor",
    // Strings and binary strings
    "ascii bar base64 bin bit_length char_length character_length chr concat concat_ws "
    "contains damerau_levenshtein decode editdist3 encode ends_with error format "
    "formatReadableDecimalSize formatReadableSize format_bytes from_base64 from_binary "
    "from_hex gen_random_uuid hamming hash hex ilike_escape instr jaccard jaro_similarity "
    "jaro_winkler_similarity lcase left left_grapheme length length_grapheme levenshtein "
    "like_escape lower lpad ltrim md5 md5_number md5_number_lower md5_number_upper mismatches "
    "nfc_normalize not_ilike_escape not_like_escape octet_length ord parse_dirname "
    "parse_dirpath parse_filename parse_formatted_bytes parse_path position prefix printf "
    "regexp_escape regexp_extract regexp_extract_all regexp_full_match regexp_matches "
    "regexp_replace regexp_split_to_array regexp_split_to_table repeat replace reverse right "
    "right_grapheme rpad rtrim sha1 sha256 split split_part starts_with str_split "
    "str_split_regex string_split string_split_regex string_to_array strip_accents strlen "
    "strpos substr substring substring_grapheme suffix to_base to_base64 to_binary to_hex "
    "translate trim ucase unbin unhex unicode upper url_decode url_encode uuid "
    "uuid_extract_timestamp uuid_extract_version uuidv4 uuidv7",
    // Dates and times
    "age ago century current_date current_localtime current_localtimestamp date_add date_diff "
    "date_part date_sub date_trunc datediff datepart datesub datetrunc day dayname dayofmonth "
    "dayofweek dayofyear days_in_month decade epoch epoch_ms epoch_ns epoch_us era "
    "get_current_time get_current_timestamp hour isodow isoyear julian last_day make_date "
    "make_time make_timestamp make_timestamp_ms make_timestamp_ns make_timestamptz "
    "microsecond millennium millisecond minute month monthname nanosecond normalized_interval "
    "now quarter second strftime strptime time_bucket timetz_byte_comparable timezone "
    "timezone_hour timezone_minute to_centuries to_days to_decades to_hours to_microseconds "
    "to_millennia to_milliseconds to_minutes to_months to_quarters to_seconds to_timestamp "
    "to_weeks to_years today transaction_timestamp try_strptime week weekday weekofyear year "
    "yearweek",
    // JSON
    "array_to_json from_json from_json_strict json json_array json_array_length json_contains "
    "json_exists json_extract json_extract_path json_extract_path_text json_extract_string "
    "json_group_array json_group_object json_group_structure json_keys json_merge_patch "
    "json_object json_pretty json_quote json_structure json_transform json_transform_strict "
    "json_type json_valid json_value row_to_json to_json",
    // Lists and arrays
    "aggregate apply array_agg array_aggr array_aggregate array_append array_apply array_cat "
    "array_concat array_contains array_cosine_distance array_cosine_similarity "
    "array_cross_product array_distance array_distinct array_dot_product array_extract "
    "array_filter array_grade_up array_has array_has_all array_has_any array_indexof "
    "array_inner_product array_intersect array_length array_negative_dot_product "
    "array_negative_inner_product array_pop_back array_pop_front array_position array_prepend "
    "array_push_back array_push_front array_reduce array_resize array_reverse "
    "array_reverse_sort array_select array_slice array_sort array_to_string "
    "array_to_string_comma_default array_transform array_unique array_value array_where "
    "array_zip filter flatten generate_series generate_subscripts grade_up len list list_aggr "
    "list_aggregate list_any_value list_append list_apply list_approx_count_distinct list_avg "
    "list_bit_and list_bit_or list_bit_xor list_bool_and list_bool_or list_cat list_concat "
    "list_contains list_cosine_distance list_cosine_similarity list_count list_distance "
    "list_distinct list_dot_product list_element list_entropy list_extract list_filter "
    "list_first list_grade_up list_has list_has_all list_has_any list_histogram list_indexof "
    "list_inner_product list_intersect list_kurtosis list_kurtosis_pop list_last list_mad "
    "list_max list_median list_min list_mode list_negative_dot_product "
    "list_negative_inner_product list_pack list_position list_prepend list_product "
    "list_reduce list_resize list_reverse list_reverse_sort list_select list_sem "
    "list_skewness list_slice list_sort list_stddev_pop list_stddev_samp list_string_agg "
    "list_sum list_transform list_unique list_value list_var_pop list_var_samp list_where "
    "list_zip range reduce unpivot_list",
    // Maps, structs, unions and variants
    "cardinality element_at map map_concat map_contains map_contains_entry map_contains_value "
    "map_entries map_extract map_extract_value map_from_entries map_keys map_to_pg_oid "
    "map_values remap_struct row struct_concat struct_contains struct_extract "
    "struct_extract_at struct_has struct_indexof struct_insert struct_keys struct_pack "
    "struct_position struct_update struct_values union_extract union_tag union_value "
    "variant_extract variant_typeof",
    // Geometry
    "st_asbinary st_astext st_aswkb st_aswkt st_crs st_geomfromwkb st_intersects_extent "
    "st_setcrs",
    kAggregates,
    // Functions that PostgreSQL's clients call
    "col_description current_catalog current_connection_id current_database current_query "
    "current_query_id current_role current_schema current_schemas current_transaction_id "
    "current_user format_pg_type format_type get_type has_any_column_privilege "
    "has_column_privilege has_database_privilege has_foreign_data_wrapper_privilege "
    "has_function_privilege has_language_privilege has_schema_privilege "
    "has_sequence_privilege has_server_privilege has_table_privilege has_tablespace_privilege "
    "in_search_path inet_client_addr inet_client_port inet_server_addr inet_server_port "
    "obj_description pg_collation_is_visible pg_conf_load_time pg_conversion_is_visible "
    "pg_function_is_visible pg_get_constraintdef pg_get_expr pg_get_viewdef pg_has_role "
    "pg_is_other_temp_schema pg_my_temp_schema pg_opclass_is_visible pg_operator_is_visible "
    "pg_opfamily_is_visible pg_postmaster_start_time pg_size_pretty pg_sleep "
    "pg_table_is_visible pg_ts_config_is_visible pg_ts_dict_is_visible "
    "pg_ts_parser_is_visible pg_ts_template_is_visible pg_type_is_visible pg_typeof "
    "session_user shobj_description user version",
    // Values of any type, sequences and variables
    "alias can_cast_implicitly cast_to_type constant_or_null create_sort_key "
    "enum_code enum_first enum_last enum_range enum_range_boundary getvariable icu_sort_key "
    "make_type nullif replace_type sleep_ms switch typeof",
};
inline constexpr std::string_view kCollationPrefix = "icu_collate_";

}  // namespace dlog::duck
