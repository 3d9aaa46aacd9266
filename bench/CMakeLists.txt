# Every bench/*.cc is one Google Benchmark executable, named bench_FILE, against the plain static
# library. bench_durable, bench_restart, bench_replicated, bench_peers and bench_torture
# print tables of their own. With tiny input all are also tests (label bench), so that they keep running.

find_package(benchmark REQUIRED)
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
if(NOT CASBOOK_SANITIZE)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
endif()

# A book with a daemon and a disk, as several programs here and in perf/ set it up.
file(GLOB served_sources CONFIGURE_DEPENDS served/*.cc)
add_library(bench_served STATIC ${served_sources})
add_dependencies(bench_served casbook_cli)
target_include_directories(bench_served PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
set_source_files_properties(served/place.cc PROPERTIES COMPILE_DEFINITIONS
  "CASBOOK_COMMAND=\"$<TARGET_FILE:casbook_cli>\";CASBOOK_BENCH_DIR_DEFAULT=\"${CMAKE_CURRENT_BINARY_DIR}\"")
target_link_libraries(bench_served PUBLIC casbook_workload casbook_core Threads::Threads)

function(add_bench name)
  add_executable(${name} ${ARGN})
  target_include_directories(${name} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/engine/programs)
  target_link_libraries(${name} PRIVATE
    casbook_core benchmark::benchmark Threads::Threads
    $<TARGET_NAME_IF_EXISTS:PkgConfig::jemalloc>)
endfunction()

function(add_bench_test name)
  add_test(NAME ${name} COMMAND ${name} ${ARGN})
  # Google Benchmark ends with status 0 after a row that failed. One "not on this machine" has not.
  set_tests_properties(${name} PROPERTIES LABELS bench TIMEOUT 300
    FAIL_REGULAR_EXPRESSION "ERROR OCCURRED: '(a|the) ")
endfunction()

file(GLOB sources CONFIGURE_DEPENDS *.cc)
foreach(source IN LISTS sources)
  cmake_path(GET source STEM name)
  add_bench(bench_${name} ${source})
  add_bench_test(bench_${name} --benchmark_min_time=0.001)
endforeach()
target_link_libraries(bench_apply PRIVATE casbook_daemon)

# Two builds of it are held against each other: it does not need Google Benchmark.
add_bench(bench_steady steady/main.cc)

# --- with a daemon and a disk ----------------------------------------------------------------------

pkg_check_modules(liburing REQUIRED IMPORTED_TARGET liburing>=2.3)
file(GLOB durable_sources CONFIGURE_DEPENDS durable/*.cc)

function(add_served_bench name)
  add_bench(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE bench_served PkgConfig::liburing)
endfunction()

# Peers are optional: a row is skipped where a library is missing.
function(add_peer target peer package source)
  string(TOLOWER ${peer} file)
  casbook_find_optional_module(peer_${file} IMPORTED_TARGET ${package})
  if(peer_${file}_FOUND)
    target_sources(${target} PRIVATE ${source})
    target_compile_definitions(${target} PRIVATE CASBOOK_PEER_${peer}=1)
    target_link_libraries(${target} PRIVATE PkgConfig::peer_${file})
  endif()
endfunction()

add_served_bench(bench_durable ${durable_sources})
add_bench_test(bench_durable --tiny)

add_served_bench(bench_restart restart/main.cc)
add_bench_test(bench_restart --tiny)

# Hosts as the tests have them: namespaces of this machine.
file(GLOB replicated_sources CONFIGURE_DEPENDS replicated/*.cc)
file(GLOB hosts_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/support/hosts/*.cc)
list(FILTER hosts_sources EXCLUDE REGEX "/sniffer\\.cc$")  # it needs the daemon's library
add_served_bench(bench_replicated ${replicated_sources} ${hosts_sources})
target_include_directories(bench_replicated PRIVATE ${PROJECT_SOURCE_DIR}/tests)
add_bench_test(bench_replicated --tiny)

# These link the shared library, as the other languages of client/measure.py do.
foreach(driver IN ITEMS payer leases locks_of_two)
  add_executable(bench_${driver} client/${driver}.cc)
  target_link_libraries(bench_${driver} PRIVATE casbook_shared Threads::Threads)
endforeach()

# Everything that scripts/bench --jobs runs.
add_custom_target(bench_jobs)
add_dependencies(bench_jobs bench_payer casbook_cli casbook_feed casbook_gateway)
if(TARGET casbook_python)
  add_dependencies(bench_jobs casbook_python)
endif()

# --- the comparison with TigerBeetle ---------------------------------------------------------------

add_library(bench_load_caller STATIC speed/load/caller.cc speed/load/tally.cc speed/load/window.cc
  speed/load/workload.cc)
target_include_directories(bench_load_caller PUBLIC
  ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/engine/core ${PROJECT_SOURCE_DIR}/engine/programs)

# It links the shared library, so that it can load that of another build.
add_executable(bench_load speed/load/main.cc speed/load/client_target.cc speed/load/gateway_target.cc
  speed/load/library_target.cc speed/load/resp_connection.cc speed/load/tigerbeetle_target.cc)
target_link_libraries(bench_load PRIVATE bench_load_caller casbook_shared Threads::Threads)
target_link_options(bench_load PRIVATE LINKER:--enable-new-dtags)  # LD_LIBRARY_PATH then takes precedence.

# Everything that scripts/bench runs.
add_custom_target(bench_speed)
add_dependencies(bench_speed bench_load casbook_cli casbook_gateway)
if(TARGET casbook_java)
  add_dependencies(bench_speed casbook_java)
endif()

set(CASBOOK_TIGERBEETLE_HEADER "" CACHE FILEPATH "TigerBeetle's tb_client.h, for scripts/bench")
set(CASBOOK_TIGERBEETLE_LIBRARY "" CACHE FILEPATH "TigerBeetle's C client library, for scripts/bench")
if(EXISTS "${CASBOOK_TIGERBEETLE_HEADER}" AND EXISTS "${CASBOOK_TIGERBEETLE_LIBRARY}")
  cmake_path(GET CASBOOK_TIGERBEETLE_HEADER PARENT_PATH tigerbeetle_include)
  set_source_files_properties(speed/load/tigerbeetle_target.cc PROPERTIES
    COMPILE_OPTIONS "-DCASBOOK_WITH_TIGERBEETLE;-isystem${tigerbeetle_include}")
  target_link_libraries(bench_load PRIVATE ${CASBOOK_TIGERBEETLE_LIBRARY})
endif()

if(CASBOOK_TESTS)
  find_package(GTest REQUIRED)
  add_executable(bench_load_test speed/test_load.cc)
  target_link_libraries(bench_load_test PRIVATE bench_load_caller GTest::gtest_main)
  add_bench_test(bench_load_test)
endif()

# --- what people use instead -----------------------------------------------------------------------

# The designs alone, for this bench and for the torture.
file(GLOB designs_sources CONFIGURE_DEPENDS peers/*.cc)
list(FILTER designs_sources EXCLUDE REGEX "/(main|crew|report|measure)\\.cc$")
list(FILTER designs_sources EXCLUDE REGEX "/(redis|postgres|rabbitmq|zookeeper|etcd)\\.cc$")
find_package(TBB REQUIRED)

function(add_designs target)
  target_sources(${target} PRIVATE ${designs_sources}
    locks/casbook.cc locks/casbook_client.cc locks/lineup.cc locks/scene.cc locks/tables.cc)
  add_dependencies(${target} casbook_gateway)
  target_link_libraries(${target} PRIVATE TBB::tbb)
  add_peer(${target} REDIS hiredis "peers/redis.cc;locks/redis.cc")
  add_peer(${target} POSTGRES libpq peers/postgres.cc)
  add_peer(${target} ETCD libcurl "peers/etcd.cc;locks/etcd.cc")
  if(peer_postgres_FOUND)
    add_peer(${target} RABBITMQ librabbitmq peers/rabbitmq.cc)
    # Debian's libzookeeper-mt-dev has no pkg-config file.
    find_library(ZOOKEEPER_LIBRARY zookeeper_mt)
    casbook_find_optional_path(ZOOKEEPER_INCLUDE zookeeper/zookeeper.h)
    if(ZOOKEEPER_LIBRARY AND ZOOKEEPER_INCLUDE)
      target_sources(${target} PRIVATE peers/zookeeper.cc locks/zookeeper.cc)
      target_compile_definitions(${target} PRIVATE CASBOOK_PEER_ZOOKEEPER=1 THREADED)
      target_include_directories(${target} SYSTEM PRIVATE ${ZOOKEEPER_INCLUDE})
      target_link_libraries(${target} PRIVATE ${ZOOKEEPER_LIBRARY})
    endif()
  endif()
endfunction()

add_served_bench(bench_peers
  peers/main.cc peers/crew.cc peers/measure.cc peers/report.cc durable/disk.cc locks/contention.cc)
add_designs(bench_peers)
add_bench_test(bench_peers --tiny)

# The same designs while holders are stopped and killed.
file(GLOB torture_sources CONFIGURE_DEPENDS torture/*.cc)
add_served_bench(bench_torture ${torture_sources})
add_designs(bench_torture)
# casbook and the control alone decide the exit status; the others are to keep running.
# The limit is long, so that only a caller that is blocked fails the test, and a slow disk does not.
add_test(NAME bench_torture COMMAND bench_torture --tiny --only casbook --limit-ms 20000)
add_test(NAME bench_torture.others
  COMMAND bench_torture --tiny --only robust --only lock --only flock --only ofd --only posix)
set_tests_properties(bench_torture bench_torture.others PROPERTIES LABELS bench TIMEOUT 300)
# Beside a benchmark that fills the disk's queue, syncs take seconds.
set_tests_properties(bench_torture PROPERTIES RUN_SERIAL ON)

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND)
  function(add_script_test name script)
    add_test(NAME ${name} COMMAND Python3::Interpreter ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${ARGN})
    set_tests_properties(${name} PROPERTIES LABELS bench TIMEOUT 60)
  endfunction()
  add_script_test(bench.compare compare.py self-test)
  add_script_test(bench.gateway gateway/measure.py $<TARGET_FILE:casbook_cli> --tiny --rounds 1)
  add_script_test(bench.groups groups/measure.py $<TARGET_FILE:casbook_cli> --tiny --rounds 1 --hosts 1)
  add_script_test(bench.events events/measure.py $<TARGET_FILE:casbook_cli> --tiny)
  add_script_test(bench.files files/measure.py $<TARGET_FILE:casbook_cli> --rows 300 --age 1000 --rounds 1)
  add_script_test(bench.jobs jobs/measure.py --built ${PROJECT_BINARY_DIR} --sizes 1000 --turns 1)
  add_script_test(bench.backup backup/measure.py $<TARGET_FILE:casbook_cli> --payments 3000 --rounds 1)
  add_script_test(bench.upgrade upgrade/measure.py $<TARGET_FILE:casbook_cli> $<TARGET_FILE:casbook_cli> --payments 3000)
  add_script_test(bench.speed speed/test_measure.py ${PROJECT_BINARY_DIR})
  add_script_test(bench.client client/measure.py ${PROJECT_BINARY_DIR} --tiny --rounds 1)
  add_script_test(bench.client_leases client/measure.py ${PROJECT_BINARY_DIR} --tiny --rounds 1 --leases
    --baseline ${PROJECT_BINARY_DIR})
  add_script_test(bench.client_locks client/measure.py ${PROJECT_BINARY_DIR} --tiny --rounds 1 --locks)
  set_tests_properties(bench.client bench.client_leases bench.client_locks bench.events bench.jobs bench.speed
    bench.upgrade PROPERTIES TIMEOUT 300 RUN_SERIAL ON)
  set_tests_properties(bench.gateway bench.groups PROPERTIES SKIP_RETURN_CODE 77 TIMEOUT 300)
  add_script_test(bench.in_turn in_turn.py self-test)
  add_script_test(bench_steady in_turn.py ${CMAKE_CURRENT_BINARY_DIR}/steady.json $<TARGET_FILE:bench_steady> --processes 1)
endif()

# Google Benchmark's macros use __COUNTER__.
set_source_files_properties(interfaces.cc PROPERTIES COMPILE_OPTIONS $<$<CXX_COMPILER_ID:Clang>:-Wno-c2y-extensions>)
