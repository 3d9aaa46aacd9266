# Each test_NAME.py is the test python.NAME. They drive the command, the C interface and real servers,
# and skip what is not installed.
find_program(CASBOOK_PYTHON python3 HINTS /usr/bin)  # the one that sees Debian's modules
if(NOT CASBOOK_PYTHON)
  return()
endif()

add_executable(stuck_subscriber stuck_subscriber.cc)
target_link_libraries(stuck_subscriber PRIVATE casbook_shared)
add_executable(resized_holder resized_holder.cc)
target_link_libraries(resized_holder PRIVATE casbook_shared)
add_executable(session_calls session_calls.cc)
target_link_libraries(session_calls PRIVATE casbook_shared)

# Tests compile these as a user would. The target only shows them to the linter.
file(GLOB examples CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/engine/examples/*.cc)
add_library(examples OBJECT EXCLUDE_FROM_ALL ${examples} ../examples/pay.cc)
set_target_properties(examples PROPERTIES UNITY_BUILD OFF)
target_link_libraries(examples PRIVATE casbook_shared)

set(modules ${PROJECT_SOURCE_DIR}/tests/support/python:${PROJECT_SOURCE_DIR}/engine/bindings/python)
file(GLOB tests CONFIGURE_DEPENDS test_*.py)
foreach(file IN LISTS tests)
  string(REGEX REPLACE ".*/test_(.*)\\.py" "python.\\1" name ${file})
  add_test(NAME ${name} COMMAND ${CASBOOK_PYTHON} ${file})
  set_tests_properties(${name} PROPERTIES LABELS python TIMEOUT 600 COST 50 SKIP_RETURN_CODE 77 ENVIRONMENT
    "PYTHONPATH=${modules};PYTHONDONTWRITEBYTECODE=1;CASBOOK_BUILD=${PROJECT_BINARY_DIR};CASBOOK_LIBRARY=$<TARGET_FILE:casbook_shared>")
endforeach()
