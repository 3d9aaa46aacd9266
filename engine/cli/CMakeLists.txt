# The command `casbook`, and for the tests one with fault points.

find_package(CLI11 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(file_formats REQUIRED IMPORTED_TARGET expat zlib)
if(NOT CASBOOK_SANITIZE)
  pkg_check_modules(jemalloc REQUIRED IMPORTED_TARGET jemalloc)
endif()

file(GLOB_RECURSE command_sources CONFIGURE_DEPENDS *.cc)
# These see the probes of base/probe.h, so each command has its own. The others are compiled once; one
# that begins to see them fails there, by what probe.h says.
set(probed_sources apply.cc apply_crew.cc apply_summary.cc apply_worker.cc backup_commands.cc config_commands.cc founding_commands.cc journal_commands.cc
  known_ids.cc levels.cc serve_command.cc apply_check.cc dry_book.cc dry_payments.cc)
list(TRANSFORM probed_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
list(REMOVE_ITEM command_sources ${probed_sources})

function(compile_command target)
  target_compile_definitions(${target} PRIVATE CASBOOK_VERSION="${PROJECT_VERSION}")
  target_include_directories(${target}
    PRIVATE ${PROJECT_SOURCE_DIR}/engine ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(${target} PRIVATE CLI11::CLI11 PkgConfig::file_formats nlohmann_json::nlohmann_json)
endfunction()

add_library(casbook_cli_objects OBJECT)
target_compile_definitions(casbook_cli_objects PRIVATE CASBOOK_UNPROBED=1)
casbook_add_sources(casbook_cli_objects 20 ${command_sources})
compile_command(casbook_cli_objects)
casbook_precompile(casbook_cli_objects <CLI/CLI.hpp> <nlohmann/json.hpp>)

function(add_command target library)
  add_executable(${target} $<TARGET_OBJECTS:casbook_cli_objects>)
  casbook_add_sources(${target} 8 ${probed_sources})
  compile_command(${target})
  target_link_libraries(${target} PRIVATE casbook_gateway_core ${library} $<TARGET_NAME_IF_EXISTS:PkgConfig::jemalloc>)
endfunction()

add_command(casbook_cli casbook_daemon)
set_target_properties(casbook_cli PROPERTIES
  OUTPUT_NAME casbook RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
if(CASBOOK_TESTS)
  add_command(casbook_cli_instrumented casbook_daemon_instrumented)
  target_compile_options(casbook_cli_instrumented PRIVATE -O1 -g1)  # tests strike it, none times it
  set_target_properties(casbook_cli_instrumented PROPERTIES
    OUTPUT_NAME casbook-instrumented RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests)
endif()
