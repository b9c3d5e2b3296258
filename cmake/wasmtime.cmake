# wasmtime is the optional component `functions`. Programs load it from their own directory, so the link has no target
# until `./run --with functions` has fetched it.
set(DLOG_WASMTIME ${CMAKE_SOURCE_DIR}/.cache/wasmtime/libwasmtime-51.so)
if(NOT EXISTS ${CMAKE_BINARY_DIR}/libwasmtime-51.so)
    file(CREATE_LINK ${DLOG_WASMTIME} ${CMAKE_BINARY_DIR}/libwasmtime-51.so SYMBOLIC)
endif()
