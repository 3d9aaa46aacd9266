# What the scripts here measure: one driver, with frame pointers so that samples have their callers.
# Books with a daemon, and clusters, are set up by the code of the benchmarks.
find_package(benchmark REQUIRED)
find_package(Threads REQUIRED)

set(bench ${PROJECT_SOURCE_DIR}/bench)
file(GLOB driver_sources CONFIGURE_DEPENDS *.cc)
file(GLOB hosts_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/support/hosts/*.cc)
add_executable(perf_driver ${driver_sources} ${hosts_sources}
  ${bench}/replicated/served_cluster.cc)
target_compile_options(perf_driver PRIVATE -fno-omit-frame-pointer)
target_include_directories(perf_driver PRIVATE
  ${CMAKE_CURRENT_SOURCE_DIR} ${bench} ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(perf_driver PRIVATE
  bench_served casbook_daemon benchmark::benchmark Threads::Threads)

foreach(script instructions latency flamegraph trace lines)
  add_test(NAME perf.${script}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${script} --try --build ${PROJECT_BINARY_DIR})
  set_tests_properties(perf.${script} PROPERTIES LABELS bench TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()

add_test(NAME perf.instructions.client
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/instructions --client refund --count 16 --files --build ${PROJECT_BINARY_DIR})
set_tests_properties(perf.instructions.client PROPERTIES LABELS bench TIMEOUT 120 SKIP_RETURN_CODE 77)

add_test(NAME perf.flamegraph.book COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_flamegraph.py ${PROJECT_BINARY_DIR})
set_tests_properties(perf.flamegraph.book PROPERTIES LABELS bench TIMEOUT 120)
