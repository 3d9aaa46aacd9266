# The command `casbook`, and for the tests one with fault points.

find_package(CLI11 REQUIRED)
pkg_check_modules(command_packages REQUIRED IMPORTED_TARGET libsodium)
if(NOT CASBOOK_SANITIZE)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
endif()
set(command_libraries CLI11::CLI11 PkgConfig::command_packages nlohmann_json::nlohmann_json)

casbook_list_files(command_sources ${programs} cc cli)
# CLI11 takes long to compile, so keep it out of the probed sources.
casbook_divide_sources(${programs} ${command_sources})
add_library(casbook_cli_objects OBJECT)
casbook_add_sources(casbook_cli_objects ${programs} ${unprobed})
casbook_use_precompiled(casbook_cli_objects json)
casbook_compile_unprobed(casbook_cli_objects)
target_include_directories(casbook_cli_objects
  PRIVATE ${PROJECT_SOURCE_DIR}/engine/storage ${PROJECT_SOURCE_DIR}/engine/replication)
target_link_libraries(casbook_cli_objects PRIVATE ${command_libraries})
list(APPEND command_libraries casbook_cli_objects)

function(add_command target twin precompiled)
  add_executable(${target})
  casbook_add_sources(${target} ${programs} ${probed})
  casbook_use_precompiled(${target} ${precompiled})
  target_link_libraries(${target}
    PRIVATE casbook_gateway_core casbook_daemon${twin} casbook_client${twin} casbook_files${twin}
            ${command_libraries}
            $<TARGET_NAME_IF_EXISTS:PkgConfig::jemalloc>)
endfunction()

add_command(casbook_cli "" json)
set_target_properties(casbook_cli PROPERTIES
  OUTPUT_NAME casbook RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
if(CASBOOK_TESTS)
  add_command(casbook_cli_instrumented _instrumented twin)
  set_target_properties(casbook_cli_instrumented PROPERTIES
    OUTPUT_NAME casbook-instrumented RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
  if(CASBOOK_SANITIZE STREQUAL "address,undefined" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # The tests start the command thousands of times, and it starts faster without the shared runtimes.
    target_link_options(casbook_cli_instrumented PRIVATE -static-libasan -static-libubsan)
  endif()
endif()
if(CASBOOK_TESTS AND NOT CASBOOK_SANITIZE)
  # The command as it is without libraft, for the price of one link. Because raft_absent.c comes first, the
  # linker takes no shim from the static library.
  add_executable(casbook_without_libraft $<TARGET_OBJECTS:casbook_cli> ${engine}/replication/raft/raft_absent.c)
  get_target_property(linked casbook_cli LINK_LIBRARIES)
  target_link_libraries(casbook_without_libraft PRIVATE ${linked})
  target_link_options(casbook_without_libraft PRIVATE LINKER:--as-needed)
  set_target_properties(casbook_without_libraft PROPERTIES
    OUTPUT_NAME casbook-without-libraft RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
endif()
