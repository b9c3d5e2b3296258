# Installs the programs. sdk/cpp installs the client library.
install(TARGETS dlog COMPONENT program RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(TARGETS dlog-engine COMPONENT program RUNTIME DESTINATION lib/dlog)
install(FILES ${CMAKE_SOURCE_DIR}/.cache/duckdb/libduckdb.so COMPONENT program DESTINATION lib/dlog)
install(FILES ${DLOG_WASMTIME} ${DLOG_FULLTEXT} COMPONENT program DESTINATION lib/dlog OPTIONAL)
install(PROGRAMS ${CMAKE_BINARY_DIR}/dlog-tunnel COMPONENT program DESTINATION lib/dlog OPTIONAL)
