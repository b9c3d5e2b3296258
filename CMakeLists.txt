cmake_minimum_required(VERSION 4.4)
project(dlog VERSION 0.1.0 LANGUAGES C CXX ASM)

include(cmake/toolchain.cmake)

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -g1")
# Line tables suffice for sanitizer reports, and compile 10% faster. For a debugger, use -g here.
set(CMAKE_CXX_FLAGS_DEBUG "-g1")
# Position-independent code lets the programs and libdlog_verify.so link the same libraries. Hidden visibility keeps
# calls as direct as in an executable.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_C_VISIBILITY_PRESET hidden)
set(CMAKE_CXX_VISIBILITY_PRESET hidden)
set(CMAKE_VISIBILITY_INLINES_HIDDEN ON)

set(DLOG_SANITIZE "" CACHE STRING "Sanitizers for -fsanitize=, comma-separated")

add_library(dlog_options INTERFACE)
target_compile_options(dlog_options INTERFACE
    -Wall -Wextra -Werror -Wshadow -Wnon-virtual-dtor -Wimplicit-fallthrough
    -Wunused -Woverloaded-virtual -Wdouble-promotion -Wno-missing-designated-field-initializers
    -fno-omit-frame-pointer -fstack-protector-strong -march=x86-64-v2)
# Full RELRO: relocation tables are read-only at run time.
target_link_options(dlog_options INTERFACE -fuse-ld=lld -Wl,-z,relro,-z,now)
if(DLOG_SANITIZE)
    # Unit test code is instrumented only for memory errors, which nearly halves its compile time.
    string(REGEX MATCH "address|thread" in_tests ${DLOG_SANITIZE})
    string(REPLACE "," "$<COMMA>" everywhere ${DLOG_SANITIZE})
    set(is_test $<BOOL:$<TARGET_PROPERTY:DLOG_IS_TEST>>)
    target_compile_options(dlog_options INTERFACE
        -fsanitize=$<IF:${is_test},${in_tests},${everywhere}> -fno-sanitize-recover=all)
    target_link_options(dlog_options INTERFACE -fsanitize=${DLOG_SANITIZE})
    if(DLOG_SANITIZE MATCHES undefined)
        target_link_options(dlog_options INTERFACE -fsanitize=vptr) # for dlog_compile_as
    endif()
endif()

enable_testing()
find_package(Python3 3.14 REQUIRED COMPONENTS Interpreter)
set(DLOG_GENERATED ${CMAKE_BINARY_DIR}/generated)
include(GNUInstallDirs)
include(cmake/modules.cmake)
include(cmake/features.cmake)
include(cmake/wasmtime.cmake)
include(cmake/fulltext.cmake)
target_include_directories(dlog_options INTERFACE ${DLOG_ROOTS} ${DLOG_GENERATED})
add_subdirectory(src)
include(cmake/install.cmake)
if(DLOG_FEATURES STREQUAL all)
    foreach(directory tests/system/sim tests/system/reference bench/load bench/floor bench/kafka bench/client
            bench/models bench/proofs bench/scale bench/hashing bench/tiers bench/turns bench/coordination)
        if(EXISTS ${CMAKE_SOURCE_DIR}/${directory}/CMakeLists.txt)
            add_subdirectory(${directory})
        endif()
    endforeach()
endif()
