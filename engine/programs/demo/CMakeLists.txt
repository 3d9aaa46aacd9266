# What `casbook demo` starts: it looks beside itself. Compiled once, linked with either engine.
casbook_list_files(sources ${programs} cc demo)
add_library(casbook_demo_objects OBJECT EXCLUDE_FROM_ALL)
casbook_add_sources(casbook_demo_objects ${programs} ${sources})
casbook_use_precompiled(casbook_demo_objects json)
casbook_compile_unprobed(casbook_demo_objects)
target_link_libraries(casbook_demo_objects PRIVATE nlohmann_json::nlohmann_json)

function(add_demo target library folder)
  add_executable(${target} $<TARGET_OBJECTS:casbook_demo_objects>)
  target_link_libraries(${target} PRIVATE casbook_workload ${library})
  set_target_properties(${target} PROPERTIES OUTPUT_NAME casbook-demo RUNTIME_OUTPUT_DIRECTORY ${folder})
endfunction()

add_demo(casbook_demo casbook_program_support ${PROJECT_BINARY_DIR})
if(CASBOOK_TESTS)
  add_demo(casbook_demo_instrumented casbook_program_support_instrumented ${PROJECT_BINARY_DIR}/tests)
  # Every test that runs a command depends on this one.
  add_dependencies(casbook_cli_instrumented casbook_demo_instrumented)
  if(NOT CASBOOK_SANITIZE)
    add_dependencies(casbook_cli_instrumented casbook_demo)
  endif()
endif()
