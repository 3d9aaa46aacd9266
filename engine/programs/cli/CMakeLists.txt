# The command `casbook`, and for the tests one with fault points.

find_package(CLI11 REQUIRED)
pkg_check_modules(command_packages REQUIRED IMPORTED_TARGET libsodium)
if(NOT CASBOOK_SANITIZE)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
endif()
set(command_libraries CLI11::CLI11 PkgConfig::command_packages nlohmann_json::nlohmann_json)

casbook_list_files(command_sources ${programs} cc cli)
# These see the probes of base/probe.h, so each command has its own. The others are compiled once.
set(probed_sources journal_swap.cc apply/apply.cc apply/worker_process.cc
  apply/file_turn.cc apply/progress_bar.cc commands/drop_history.cc
  commands/backup_commands.cc commands/config_commands.cc commands/founding_commands.cc
  commands/health_commands.cc commands/init_command.cc commands/journal_commands.cc
  commands/renumber_command.cc commands/serve_command.cc commands/gateway_command.cc
  commands/status_commands.cc commands/stop_command.cc config_file.cc gateway_process.cc
  host_status.cc service_stop.cc)
list(TRANSFORM probed_sources PREPEND cli/)

# The units are the same without the tests, so that scripts/test reuses what scripts/demo compiled.
list(REMOVE_ITEM command_sources ${probed_sources})
add_library(casbook_cli_objects OBJECT)
casbook_add_sources(casbook_cli_objects ${programs} ${command_sources})
casbook_share_precompiled(casbook_cli_objects)
casbook_compile_unprobed(casbook_cli_objects)
target_include_directories(casbook_cli_objects
  PRIVATE ${PROJECT_SOURCE_DIR}/engine/storage ${PROJECT_SOURCE_DIR}/engine/replication)
target_link_libraries(casbook_cli_objects PRIVATE ${command_libraries})
if(CASBOOK_SANITIZE)
  target_compile_options(casbook_cli_objects PRIVATE ${casbook_twin_options})
endif()
list(APPEND command_libraries casbook_cli_objects)

function(add_command target twin)
  add_executable(${target})
  casbook_add_sources(${target} ${programs} ${probed_sources})
  casbook_share_precompiled(${target})
  target_link_libraries(${target}
    PRIVATE casbook_gateway_core casbook_daemon${twin} casbook_client${twin} casbook_files${twin}
            ${command_libraries}
            $<TARGET_NAME_IF_EXISTS:PkgConfig::jemalloc>)
endfunction()

add_command(casbook_cli "")
set_target_properties(casbook_cli PROPERTIES
  OUTPUT_NAME casbook RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
if(CASBOOK_TESTS)
  add_command(casbook_cli_instrumented _instrumented)
  target_compile_options(casbook_cli_instrumented PRIVATE ${casbook_twin_options})
  set_target_properties(casbook_cli_instrumented PROPERTIES
    OUTPUT_NAME casbook-instrumented RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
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
