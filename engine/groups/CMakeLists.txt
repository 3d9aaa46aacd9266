# What `casbook groups` starts. A program of its own, so that no other command loads libcurl.

file(GLOB sources CONFIGURE_DEPENDS *.cc)
set(of_command csv_cell.cc exit_code.cc output.cc)
list(TRANSFORM of_command PREPEND ${PROJECT_SOURCE_DIR}/engine/cli/)
add_executable(casbook_groups)
casbook_add_sources(casbook_groups 20 ${sources} ${of_command})
target_link_libraries(casbook_groups PRIVATE casbook_gateway_peers)
set_target_properties(casbook_groups PROPERTIES
  OUTPUT_NAME casbook-groups RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
