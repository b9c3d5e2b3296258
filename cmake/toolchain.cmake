# Clang compiles DLog against the standard library of GCC 16, which is the `g++` in PATH (docs/decisions/0088).

if(NOT CMAKE_CXX_COMPILER_ID STREQUAL Clang OR CMAKE_CXX_COMPILER_VERSION VERSION_LESS 22)
    message(FATAL_ERROR "DLog requires Clang 22, because GCC 16 miscompiles its coroutines: run ./dev build")
endif()
execute_process(COMMAND g++ -dumpversion OUTPUT_VARIABLE gcc_version OUTPUT_STRIP_TRAILING_WHITESPACE)
if(NOT gcc_version VERSION_GREATER_EQUAL 16)
    message(FATAL_ERROR "DLog requires the standard library of GCC 16, and g++ is '${gcc_version}': run ./dev build")
endif()
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
file(REAL_PATH ${gcc_directory} gcc_directory)
string(APPEND CMAKE_CXX_FLAGS " --gcc-install-dir=${gcc_directory}")

# Libraries that are newer than Debian's lie in lib/dlog, both beside the build directory and in an installation.
cmake_path(SET DLOG_LIBRARY_DIR NORMALIZE ${CMAKE_BINARY_DIR}/../lib/dlog)
if(IS_SYMLINK ${DLOG_LIBRARY_DIR})
    message(FATAL_ERROR "${DLOG_LIBRARY_DIR} belongs to a build with an older toolchain: delete the directory build")
endif()
file(MAKE_DIRECTORY ${DLOG_LIBRARY_DIR})
set(CMAKE_BUILD_RPATH ${DLOG_LIBRARY_DIR})

execute_process(COMMAND g++ -print-file-name=libstdc++.so OUTPUT_VARIABLE libstdcxx OUTPUT_STRIP_TRAILING_WHITESPACE)
file(REAL_PATH ${libstdcxx} libstdcxx)
file(CREATE_LINK ${libstdcxx} ${DLOG_LIBRARY_DIR}/libstdc++.so.6 SYMBOLIC)
install(FILES ${libstdcxx} RENAME libstdc++.so.6 COMPONENT program DESTINATION lib/dlog)
