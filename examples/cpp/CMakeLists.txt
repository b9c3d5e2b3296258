# Built against an installed DLog:
#   cmake -S examples/cpp -B build/example -DCMAKE_PREFIX_PATH=PREFIX && cmake --build build/example
cmake_minimum_required(VERSION 4.4)
project(dlog_client_example LANGUAGES CXX)

find_package(dlog REQUIRED)

foreach(program
        distributed_log multi_model functional_query verification knowledge_base stream_processing observability
        produce consume deliveries group sign_in transactions copy arrow seats lookup coordination)
    add_executable(${program} ${program}.cc)
    target_link_libraries(${program} PRIVATE dlog::client)
endforeach()
