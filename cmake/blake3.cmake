# BLAKE3: C and assembly sources from Debian's package of the Rust crate. The SSE4.1, AVX2 or AVX-512 variant is
# selected at run time; DLog does not support older processors.

file(GLOB DLOG_BLAKE3 /usr/share/cargo/registry/blake3-*/c)
if(NOT DLOG_BLAKE3)
    message(FATAL_ERROR "BLAKE3 is missing: run tools/setup/setup.sh build")
endif()
list(GET DLOG_BLAKE3 -1 DLOG_BLAKE3)

set(blake3_sources blake3.c blake3_dispatch.c blake3_portable.c
    blake3_sse41_x86-64_unix.S blake3_avx2_x86-64_unix.S blake3_avx512_x86-64_unix.S)
list(TRANSFORM blake3_sources PREPEND ${DLOG_BLAKE3}/)
add_library(dlog_blake3 OBJECT ${blake3_sources})
target_compile_definitions(dlog_blake3 PRIVATE BLAKE3_NO_SSE2)
target_compile_options(dlog_blake3 PRIVATE $<$<COMPILE_LANGUAGE:C>:-O3>)
target_include_directories(dlog_blake3 SYSTEM INTERFACE ${DLOG_BLAKE3})

# The shared library libdlog_verify.so verifies proofs for programs in any language (dlog/verify.h).
# It contains the module merkle and the code it depends on, and exports only the C interface.
function(dlog_verify_library)
    add_library(dlog_verify SHARED $<TARGET_OBJECTS:dlog_merkle>)
    target_link_libraries(dlog_verify PRIVATE dlog_merkle)
    target_link_options(dlog_verify PRIVATE -Wl,--gc-sections
        -Wl,--version-script,${CMAKE_SOURCE_DIR}/cmake/verify.map)
    set_property(TARGET dlog_verify APPEND PROPERTY LINK_DEPENDS ${CMAKE_SOURCE_DIR}/cmake/verify.map)
    set_target_properties(dlog_verify PROPERTIES
        LINKER_LANGUAGE CXX
        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
    if(NOT DLOG_SANITIZE)
        target_link_options(dlog_verify PRIVATE -Wl,-z,defs)
    endif()
endfunction()
