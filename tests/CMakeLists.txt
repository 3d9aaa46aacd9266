# Every tests/KIND/**/*.cc is part of one GoogleTest program, KIND, against the instrumented library.
# tests/support has what several kinds need, tests/KIND/support what only that kind needs.
# Its tests are called KIND_FILE.Suite.Name and carry the label KIND.
#
#  tests_KIND   target that builds one kind

enable_language(C)
find_package(GTest REQUIRED)
find_package(Threads REQUIRED)
find_package(rapidcheck REQUIRED)

set(tests ${CMAKE_CURRENT_SOURCE_DIR})
casbook_list_files(support_sources ${tests} cc support)
# The one source that knows where this clone and its programs lie.
set(places ${CMAKE_CURRENT_SOURCE_DIR}/support/places.cc)
list(REMOVE_ITEM support_sources support/places.cc)
# A sanitizer's run does with one command, or it would compile the engine twice.
set(plain_command casbook_cli)
if(CASBOOK_SANITIZE)
  set(plain_command casbook_cli_instrumented)
endif()
set_source_files_properties(${places} PROPERTIES COMPILE_DEFINITIONS
  "CASBOOK_ROOT=\"${PROJECT_SOURCE_DIR}\";CASBOOK_COMMAND=\"$<TARGET_FILE:${plain_command}>\";CASBOOK_COMMAND_INSTRUMENTED=\"$<TARGET_FILE:casbook_cli_instrumented>\"")

set(tested_libraries casbook_gateway_core casbook_sharding_instrumented casbook_daemon_instrumented)
set(tested_commands ${plain_command} casbook_cli_instrumented)
set(kinds unit schedule crash property sim fuzz stress)
if(NOT CASBOOK_SANITIZE)
  list(APPEND kinds machine)  # It replaces the same functions of the C library as a sanitizer.
endif()
# The tests for ThreadSanitizer use the library alone. Extend these lists for a test that needs more.
if(CASBOOK_SANITIZE MATCHES "thread")
  set(tested_libraries casbook_core_instrumented)
  set(support_sources support/run_settings.cc support/strike.cc)
  set(tested_commands)
  set(places)
  set(kinds unit)
endif()

# Tests are compiled more often than they run: less optimisation, less debug information.
set(test_headers HEADERS <gmock/gmock.h> <gtest/gtest.h> <nlohmann/json.hpp>
  LIBRARIES GTest::gmock nlohmann_json::nlohmann_json)
casbook_add_precompiled(test_support ${test_headers} LEVEL ${casbook_twin_options})
casbook_add_precompiled(test_bodies ${test_headers} LEVEL -Og -g1)

add_library(casbook_test_support STATIC ${places})
casbook_add_sources(casbook_test_support ${tests} ${support_sources})
target_include_directories(casbook_test_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
if(CASBOOK_SANITIZE MATCHES "thread")
  # Of the gateway, ThreadSanitizer needs only the thread pool.
  target_sources(casbook_test_support PRIVATE ${PROJECT_SOURCE_DIR}/engine/programs/gateway/commands/thread_pool.cc)
endif()
target_link_libraries(casbook_test_support
  PUBLIC casbook_workload ${tested_libraries} nlohmann_json::nlohmann_json GTest::gmock GTest::gtest Threads::Threads)
casbook_use_precompiled(casbook_test_support test_support)

function(compile_test_sources target precompiled)
  casbook_add_sources(${target} ${tests} ${ARGN})
  casbook_use_precompiled(${target} ${precompiled})
  target_link_libraries(${target} PRIVATE casbook_test_support)
endfunction()

# Adds a program of the tests in these files. `discover` has CTest run each by itself.
function(add_test_program name kind)
  add_executable(${name})
  # The schedules and the simulators spend their time in inline code, so they stay optimised.
  if(CMAKE_CROSSCOMPILING OR kind MATCHES "schedule|sim|machine")
    compile_test_sources(${name} test_support ${ARGN})
  else()
    compile_test_sources(${name} test_bodies ${ARGN})
  endif()
  target_link_options(${name} PRIVATE ${casbook_test_linker})
  set_target_properties(${name} PROPERTIES OUTPUT_NAME ${name} RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
  if(CASBOOK_SANITIZE MATCHES "undefined")
    target_compile_options(${name} PRIVATE -fno-sanitize=undefined)  # for what is tested
  endif()
  target_link_libraries(${name} PRIVATE $<TARGET_NAME_IF_EXISTS:${kind}_support> GTest::gtest_main
                                        $<$<STREQUAL:${kind},property>:rapidcheck>)
  if(tested_commands AND NOT kind MATCHES "machine|schedule")
    add_dependencies(${name} ${tested_commands})
  endif()
  set(list ${CMAKE_CURRENT_BINARY_DIR}/${name}.cmake)
  add_custom_command(TARGET ${name} POST_BUILD
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/discover $<TARGET_FILE:${name}> ${kind} ${list} BYPRODUCTS ${list})
  # ctest reads it where only another program was built, too.
  if(NOT EXISTS ${list})
    file(TOUCH ${list})
  endif()
  set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${list})
endfunction()

# Keeps of the files in `list` those that have a line like `pattern`.
function(keep_files_with list pattern)
  foreach(file IN LISTS ${list})
    file(STRINGS ${file} lines REGEX ${pattern} LIMIT_COUNT 1)
    if(lines)
      list(APPEND kept ${file})
    endif()
  endforeach()
  set(${list} ${kept} PARENT_SCOPE)
endfunction()

foreach(kind IN LISTS kinds)
  casbook_list_files(sources ${tests} cc ${kind})
  casbook_list_files(own_support ${tests} cc ${kind}/support)
  if(CASBOOK_SANITIZE MATCHES "thread")
    # ThreadSanitizer sees one process only: the tests that run threads over two mappings.
    keep_files_with(sources "TEST.*(Tsan|Threads)")
  elseif(own_support)
    list(REMOVE_ITEM sources ${own_support})
    add_library(${kind}_support OBJECT)
    compile_test_sources(${kind}_support test_support ${own_support})
  endif()
  add_custom_target(tests_${kind})
  # A file that replaces a function of the system does so for its whole program: it has one alone.
  set(replacing ${sources})
  keep_files_with(replacing "^(void\\* operator new|extern \"C\" int )")
  foreach(source IN LISTS replacing)
    list(REMOVE_ITEM sources ${source})
    cmake_path(GET source STEM name)
    add_test_program(${kind}_${name} ${kind} ${source})
    add_dependencies(tests_${kind} ${kind}_${name})
  endforeach()
  if(sources)
    add_test_program(${kind} ${kind} ${sources})
    add_dependencies(tests_${kind} ${kind})
  endif()
endforeach()

if(TARGET machine_support)
  find_package(tomlplusplus REQUIRED)
  target_sources(machine_support PRIVATE ${PROJECT_SOURCE_DIR}/engine/programs/gateway/peers/history_answers.cc)
  # The simulated hosts run the gateway's own objects, because a twin would take a minute to compile.
  set(gateway_objects $<TARGET_OBJECTS:casbook_gateway> $<TARGET_OBJECTS:casbook_gateway_peers>)
  add_custom_command(OUTPUT embedded_gateway.o
    COMMAND ${tests}/machine/embed-objects ${CMAKE_LINKER} ${CMAKE_NM} ${CMAKE_OBJCOPY} embedded_gateway.o ${gateway_objects}
    DEPENDS machine/embed-objects ${gateway_objects} COMMAND_EXPAND_LISTS)
  add_library(embedded_gateway STATIC embedded_gateway.o)
  set_target_properties(embedded_gateway PROPERTIES LINKER_LANGUAGE CXX)
  target_link_libraries(embedded_gateway PRIVATE casbook_client_instrumented ${tested_libraries}
    PkgConfig::gateway_libraries PkgConfig::peer_libraries tomlplusplus::tomlplusplus)
  target_link_libraries(machine PRIVATE embedded_gateway)
  if(NOT CMAKE_GENERATOR MATCHES "Ninja")  # Only Ninja finds the rules for objects of another directory.
    add_dependencies(embedded_gateway casbook_gateway)
  endif()
endif()

# Each line of seeds.txt runs another test again. The inner CTest fails if that test no longer exists.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS seeds.txt)
file(STRINGS seeds.txt seed_lines REGEX "^[^# ]")
foreach(line IN LISTS seed_lines)
  separate_arguments(variables UNIX_COMMAND ${line})
  list(JOIN variables . name)
  list(POP_FRONT variables test)
  add_test(NAME seed.${name} COMMAND ${CMAKE_COMMAND} -E env --unset=CASBOOK_LONG --unset=CASBOOK_FIRST_SEED
    ${variables} ${CMAKE_CTEST_COMMAND} -R "^${test}$" --no-tests=error --output-on-failure)
  set_tests_properties(seed.${name} PROPERTIES LABELS seed RESOURCE_LOCK seed SKIP_REGULAR_EXPRESSION "[*]Skipped")
endforeach()

# The gate runs a stress test only if seeds.txt names one.
if(TARGET stress AND NOT seed_lines MATCHES "(^|;)stress_")
  set_target_properties(stress stress_support PROPERTIES EXCLUDE_FROM_ALL ON)
endif()

add_subdirectory(gateway)

# Style: seconds, and counted like any other test.
foreach(check check-layers check-order-tags)
  add_test(NAME style.${check} COMMAND ${PROJECT_SOURCE_DIR}/scripts/${check})
  set_tests_properties(style.${check} PROPERTIES LABELS style TIMEOUT 30)
endforeach()
foreach(check check-layers check-order-tags check-style)
  add_test(NAME style.${check}.self-test COMMAND ${PROJECT_SOURCE_DIR}/scripts/${check} --self-test)
  set_tests_properties(style.${check}.self-test PROPERTIES LABELS style TIMEOUT 120 SKIP_RETURN_CODE 77)
endforeach()
add_test(NAME style.check-python COMMAND ${PROJECT_SOURCE_DIR}/scripts/check-python)
set_tests_properties(style.check-python PROPERTIES LABELS style TIMEOUT 300 SKIP_RETURN_CODE 77)

# The protocol as a model: every interleaving of two executors. The rest of it takes minutes.
add_test(NAME model.commit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/model/run --quick)
set_tests_properties(model.commit PROPERTIES LABELS model TIMEOUT 300 COST 60 SKIP_RETURN_CODE 77)

# What a user gets.
if(NOT CASBOOK_SANITIZE)
  foreach(way fetch subdirectory installed)
    add_test(NAME install.${way}
      COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/consumer ${way} ${PROJECT_BINARY_DIR})
    set_tests_properties(install.${way} PROPERTIES LABELS install TIMEOUT 900 SKIP_RETURN_CODE 77)
  endforeach()
  # A long run compiles the library six times for each of them.
  set_tests_properties(install.fetch install.subdirectory PROPERTIES RESOURCE_LOCK embedded_objects TIMEOUT 3600)
  add_test(NAME install.abi COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/abi $<TARGET_FILE:casbook_shared>)
  set_tests_properties(install.abi PROPERTIES LABELS install TIMEOUT 60 SKIP_RETURN_CODE 77)
endif()
add_executable(libraft_ownership install/libraft_ownership.c)
target_link_libraries(libraft_ownership PRIVATE casbook_replication_instrumented casbook_raft)
target_link_options(libraft_ownership PRIVATE LINKER:--wrap=raft_step)
foreach(rule installed copying keeping)
  add_test(NAME install.libraft.${rule} COMMAND libraft_ownership ${rule})
  set_tests_properties(install.libraft.${rule} PROPERTIES LABELS install TIMEOUT 30)
endforeach()
set(traced $<TARGET_FILE:${plain_command}>)
if(CASBOOK_BENCHMARKS)
  list(APPEND traced $<TARGET_FILE:perf_driver>)
endif()
add_test(NAME install.trace COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/trace ${traced})
set_tests_properties(install.trace PROPERTIES LABELS install TIMEOUT 60 SKIP_RETURN_CODE 77)
add_test(NAME install.unit
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/unit
          ${PROJECT_SOURCE_DIR}/scripts/package/casbook@.service.in $<TARGET_FILE:casbook_cli>)
set_tests_properties(install.unit PROPERTIES LABELS install TIMEOUT 60 SKIP_RETURN_CODE 77)
if(CASBOOK_INSTALL AND NOT CASBOOK_SANITIZE)
  add_test(NAME install.package
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/package ${PROJECT_BINARY_DIR} ${CMAKE_CXX_COMPILER})
  add_test(NAME install.archive COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/archive ${PROJECT_BINARY_DIR})
  set_tests_properties(install.package install.archive PROPERTIES
    LABELS install TIMEOUT 300 COST 60 SKIP_RETURN_CODE 77 RESOURCE_LOCK cpack)
  add_test(NAME install.without-libraft COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/without-libraft
    $<TARGET_FILE:casbook_without_libraft> $<TARGET_FILE:casbook_cli>)
  set_tests_properties(install.without-libraft PROPERTIES LABELS install TIMEOUT 300)
  if($CACHE{CMAKE_BUILD_WITH_INSTALL_RPATH})
    add_test(NAME install.search-path COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/search-path ${PROJECT_BINARY_DIR})
    set_tests_properties(install.search-path PROPERTIES LABELS install TIMEOUT 60)
  endif()
  add_test(NAME install.setup COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install/setup)
  set_tests_properties(install.setup PROPERTIES LABELS install TIMEOUT 60 SKIP_RETURN_CODE 77)
endif()
if(NOT CASBOOK_SANITIZE)
  add_subdirectory(interfaces)
  add_subdirectory(java)
  add_subdirectory(matrix)
  add_subdirectory(python)
endif()
