# nanoarrow, Apache Arrow's C library, reads Arrow files for the SQL engine. Its objects become part of the engine's
# library, which defines the allocator that bounds its memory (import/columnar_readers.cc).

set(DLOG_NANOARROW ${CMAKE_SOURCE_DIR}/.cache/nanoarrow)
if(NOT EXISTS ${DLOG_NANOARROW}/nanoarrow)
    message(FATAL_ERROR "nanoarrow is missing: run tools/setup/setup.sh build")
endif()

# The version is in tools/setup/nanoarrow.sh. No code here reads these macros.
foreach(part MAJOR MINOR PATCH)
    set(NANOARROW_VERSION_${part} 0)
endforeach()
configure_file(${DLOG_NANOARROW}/nanoarrow/nanoarrow_config.h.in
    ${CMAKE_BINARY_DIR}/nanoarrow/nanoarrow/nanoarrow_config.h @ONLY)
set(DLOG_NANOARROW_INCLUDES ${DLOG_NANOARROW} ${CMAKE_BINARY_DIR}/nanoarrow)

set(nanoarrow_sources nanoarrow/common/array.c nanoarrow/common/schema.c nanoarrow/common/utils.c
    nanoarrow/ipc/codecs.c nanoarrow/ipc/decoder.c nanoarrow/ipc/encoder.c nanoarrow/ipc/reader.c
    flatcc/src/runtime/builder.c flatcc/src/runtime/emitter.c flatcc/src/runtime/refmap.c flatcc/src/runtime/verifier.c)
list(TRANSFORM nanoarrow_sources PREPEND ${DLOG_NANOARROW}/)
add_library(dlog_nanoarrow OBJECT ${nanoarrow_sources})
target_include_directories(dlog_nanoarrow SYSTEM PRIVATE ${DLOG_NANOARROW_INCLUDES} ${DLOG_NANOARROW}/flatcc/include)
target_compile_definitions(dlog_nanoarrow PRIVATE NDEBUG NANOARROW_IPC_WITH_LZ4 NANOARROW_IPC_WITH_ZSTD)
target_compile_options(dlog_nanoarrow PRIVATE -w -fno-sanitize=alignment)
set_source_files_properties(${DLOG_NANOARROW}/nanoarrow/common/utils.c PROPERTIES
    COMPILE_DEFINITIONS "malloc=dlog_arrow_malloc;realloc=dlog_arrow_realloc")
