# What `casbook groups` starts. A program of its own, so that no other command loads libcurl.

casbook_list_files(sources ${programs} cc groups)
add_executable(casbook_groups)
casbook_add_sources(casbook_groups ${programs} ${sources})
casbook_use_precompiled(casbook_groups json)
target_link_libraries(casbook_groups PRIVATE casbook_gateway_peers)
set_target_properties(casbook_groups PROPERTIES
  OUTPUT_NAME casbook-groups RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
