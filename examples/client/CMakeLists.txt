# Built against an installed DLog:
#   cmake -S examples/client -B build/example -DCMAKE_PREFIX_PATH=PREFIX && cmake --build build/example
cmake_minimum_required(VERSION 3.25)
project(dlog_client_example LANGUAGES CXX)

find_package(dlog REQUIRED)

foreach(program produce consume deliveries group sign_in transactions copy query graph facts typed_query arrow seats prove stream observe lookup)
    add_executable(${program} ${program}.cc)
    target_link_libraries(${program} PRIVATE dlog::client)
endforeach()
