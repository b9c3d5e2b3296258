/// Lists the functions and settings of a plain DuckDB instance. Anything that a new version adds
/// must be classified, either in `allow_list.h` or in the deny lists here.
#include "translate/allow_list.h"

#include <doctest/doctest.h>
#include <duckdb.h>

#include <string>
#include <vector>

namespace dlog::duck {
namespace {

/// These bind plans, run SQL, parse DuckDB's internal formats, or reveal other sessions or server
/// details. `txid_current` covers only DuckDB's own tables. The engine has its own
/// `current_setting`, `nextval` and `currval`.
constexpr std::string_view kRejectedFunctions[] = {
    "combine current_setting currval nextval "
    "finalize get_block_size json_deserialize_sql json_serialize_plan "
    "json_serialize_sql parse_duckdb_log_message stats txid_current variant_bytes_to_variant "
    "variant_normalize variant_to_parquet_variant vector_type write_log",
};
/// DuckDB's optimizer calls these without a catalog lookup.
constexpr std::string_view kInternalPrefix = "__internal_";

/// These read files, or reveal details of the server, its memory and its logs.
constexpr std::string_view kRejectedTableFunctions[] = {
    "arrow_scan arrow_scan_dumb check_peg_parser checkpoint disable_logging "
    "disable_peg_parser disable_profiling duckdb_approx_database_count "
    "duckdb_connection_count duckdb_coordinate_systems duckdb_extensions "
    "duckdb_external_file_cache duckdb_log_contexts duckdb_logs duckdb_logs_parsed "
    "duckdb_memory duckdb_profiling_settings duckdb_secret_types duckdb_secrets "
    "duckdb_settings duckdb_table_sample duckdb_temporary_files enable_logging "
    "enable_peg_parser enable_profiling force_checkpoint glob json_execute_serialized_sql "
    "parquet_bloom_probe parquet_file_metadata parquet_full_metadata parquet_kv_metadata "
    "parquet_metadata parquet_scan parquet_schema pragma_database_size pragma_metadata_info "
    "pragma_platform pragma_storage_info pragma_user_agent read_blob read_csv read_csv_auto "
    "read_duckdb read_json read_json_auto read_json_objects read_json_objects_auto "
    "read_ndjson read_ndjson_auto read_ndjson_objects read_parquet read_text "
    "sniff_csv sql_auto_complete test_all_types test_vector_types truncate_duckdb_logs "
    "which_secret",
};

/// These change state that all sessions share, or write files.
constexpr std::string_view kRejectedPragmas[] = {
    "add_parquet_key all_profiling_output copy_database database_size "
    "disable_checkpoint_on_shutdown disable_object_cache disable_optimizer "
    "disable_print_progress_bar disable_profile disable_profiling disable_progress_bar "
    "disable_verification disable_verify_external disable_verify_fetch_row "
    "disable_verify_parallelism disable_verify_serializer enable_checkpoint_on_shutdown "
    "enable_object_cache enable_optimizer enable_print_progress_bar enable_profile "
    "enable_profiling enable_progress_bar enable_verification extension_versions "
    "force_checkpoint import_database json_execute_serialized_sql metadata_info platform "
    "storage_info user_agent verify_external verify_fetch_row verify_parallelism "
    "verify_serializer",
};

/// These belong to the server, tune DuckDB, or would change the meaning of stored SQL.
constexpr std::string_view kRejectedSettings[] = {
    "__delta_only_variant_encoding_enabled access_mode allocator_background_threads "
    "allocator_bulk_deallocation_flush_threshold allocator_flush_threshold "
    "allow_community_extensions allow_extensions_metadata_mismatch "
    "allow_parser_override_extension allow_persistent_secrets allow_unredacted_secrets "
    "allow_unsigned_extensions allowed_configs allowed_directories allowed_paths "
    "arrow_large_buffer_size arrow_lossless_conversion arrow_output_list_view "
    "arrow_output_version asof_loop_join_threshold auto_checkpoint_skip_wal_threshold "
    "autoinstall_extension_repository autoinstall_known_extensions autoload_known_extensions "
    "binary_as_string block_allocator_memory catalog_error_max_schemas checkpoint_threshold "
    "current_transaction_invalidation_policy custom_extension_repository "
    "custom_profiling_settings custom_user_agent debug_asof_iejoin debug_checkpoint_abort "
    "debug_checkpoint_sleep_ms debug_eviction_queue_sleep_micro_seconds debug_force_external "
    "debug_force_no_cross_product debug_physical_table_scan_execution_strategy "
    "debug_skip_checkpoint_on_commit debug_verify_blocks debug_verify_vector "
    "debug_window_mode default_block_size default_collation default_secret_storage "
    "deprecated_using_key_syntax disable_database_invalidation disable_parquet_prefetching "
    "disable_timestamptz_casts disabled_compression_methods disabled_filesystems "
    "disabled_log_types disabled_optimizers duckdb_api dynamic_or_filter_threshold "
    "enable_caching_operators enable_external_access enable_external_file_cache "
    "enable_fsst_vectors enable_geoparquet_conversion enable_http_logging "
    "enable_http_metadata_cache enable_logging enable_macro_dependencies enable_object_cache "
    "enable_profiling enable_progress_bar enable_progress_bar_print enable_view_dependencies "
    "enabled_log_types errors_as_json experimental_metadata_reuse explain_output "
    "extension_directories extension_directory external_threads file_search_path "
    "force_bitpacking_mode force_column_metadata_reuse force_compression force_mbedtls_unsafe "
    "force_variant_shredding geometry_minimum_shredding_size home_directory "
    "http_logging_output http_proxy http_proxy_password http_proxy_username "
    "ignore_unknown_crs immediate_transaction_mode index_scan_max_count index_scan_percentage "
    "integer_division "
    "lambda_syntax late_materialization_max_rows lock_configuration log_query_path "
    "logging_level logging_mode logging_storage max_expression_depth max_memory "
    "max_temp_directory_size max_vacuum_tasks memory_limit merge_join_threshold "
    "nested_loop_join_threshold old_implicit_casting order_by_non_integer_literal "
    "ordered_aggregate_threshold parquet_metadata_cache partitioned_write_flush_threshold "
    "partitioned_write_max_open_files password perfect_ht_threshold pin_threads "
    "pivot_filter_threshold pivot_limit prefer_range_joins prefetch_all_parquet_files "
    "preserve_identifier_case preserve_insertion_order produce_arrow_string_view "
    "profile_output profiling_coverage profiling_mode profiling_output progress_bar_time "
    "scheduler_process_partial secret_directory storage_block_prefetch "
    "storage_compatibility_version streaming_buffer_size temp_directory temp_file_encryption "
    "threads user username vacuum_rebuild_indexes validate_external_file_cache "
    "variant_minimum_shredding_size wal_autocheckpoint wal_autocheckpoint_entries "
    "warnings_as_errors worker_threads write_buffer_row_group_count "
    "write_buffer_row_group_memory_limit zstd_min_string_length",
};

std::vector<std::string> query_plain_duckdb(const char* query) {
    duckdb_database database = nullptr;
    duckdb_connection connection = nullptr;
    duckdb_result result;
    REQUIRE(duckdb_open(nullptr, &database) == DuckDBSuccess);
    REQUIRE(duckdb_connect(database, &connection) == DuckDBSuccess);
    REQUIRE(duckdb_query(connection, query, &result) == DuckDBSuccess);
    std::vector<std::string> names;
    for (idx_t row = 0; row < duckdb_row_count(&result); ++row) {
        char* const name = duckdb_value_varchar(&result, 0, row);
        names.emplace_back(name);
        duckdb_free(name);
    }
    duckdb_destroy_result(&result);
    duckdb_disconnect(&connection);
    duckdb_close(&database);
    return names;
}

/// Each name must be either allowed or denied, but not both.
void check_judged(const std::vector<std::string>& names, Names allowed, Names refused) {
    REQUIRE(!names.empty());
    for (const std::string& name : names)
        CHECK_MESSAGE(is_listed(allowed, name) != is_listed(refused, name), name);
}

TEST_CASE("each function of DuckDB has been judged") {
    auto names = query_plain_duckdb(
        "SELECT DISTINCT function_name FROM duckdb_functions() "
        "WHERE function_type IN ('scalar', 'aggregate', 'macro')");
    std::erase_if(names, [](const std::string& name) {
        return name.starts_with(kCollationPrefix) || name.starts_with(kInternalPrefix);
    });
    check_judged(names, kFunctions, kRejectedFunctions);
    check_judged(query_plain_duckdb("SELECT DISTINCT function_name FROM duckdb_functions() "
                                    "WHERE function_type IN ('table', 'table_macro')"),
                 kTableFunctions, kRejectedTableFunctions);
}

TEST_CASE("each pragma and setting of DuckDB has been judged") {
    check_judged(query_plain_duckdb("SELECT DISTINCT function_name FROM duckdb_functions() "
                                    "WHERE function_type = 'pragma'"),
                 kPragmas, kRejectedPragmas);
    check_judged(query_plain_duckdb("SELECT lower(name) FROM duckdb_settings()"), kSettings,
                 kRejectedSettings);
}

TEST_CASE("a name is found as a whole") {
    constexpr std::string_view kNames[] = {"ab abc", "x"};
    CHECK(is_listed(kNames, "ab"));
    CHECK(is_listed(kNames, "abc"));
    CHECK(is_listed(kNames, "x"));
    for (const char* const name : {"", "a", "b", "bc", "ab abc", " ", "abc x"})
        CHECK_MESSAGE(!is_listed(kNames, name), name);
}

}  // namespace
}  // namespace dlog::duck
