# tests/README.md describes these tests.
find_program(CASBOOK_PYTHON python3 HINTS /usr/bin)
if(NOT CASBOOK_PYTHON)
  return()
endif()

foreach(source c_client_driver.c c_driver.c cpp_driver.cc plain_c.c plain_cpp.cc)
  cmake_path(GET source STEM driver)
  add_executable(${driver} ${source})
  target_link_libraries(${driver} PRIVATE casbook_shared)
  set_target_properties(${driver} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
endforeach()

# With CASBOOK_LONG, History makes about six times as many calls.
foreach(name History GatewayReplies CommandReplies Defaults Sessions ClusterSessions)
  add_test(NAME interfaces.${name} COMMAND ${CASBOOK_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${name})
  set_tests_properties(interfaces.${name} PROPERTIES LABELS interfaces TIMEOUT 2400 COST 50 ENVIRONMENT
    "CASBOOK_BUILD=${PROJECT_BINARY_DIR};CASBOOK_LIBRARY=$<TARGET_FILE:casbook_shared>")
endforeach()
