# Each line of scenarios.txt is the test matrix.LINE. tests/long.txt names those that only a long run has.
find_program(CASBOOK_PYTHON python3 HINTS /usr/bin)
if(NOT CASBOOK_PYTHON)
  return()
endif()

set(modules scripts tests/support/python engine/bindings/python)
list(TRANSFORM modules PREPEND ${PROJECT_SOURCE_DIR}/)
list(JOIN modules : modules)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS scenarios.txt)
file(STRINGS scenarios.txt scenarios REGEX "^[^#]")
foreach(scenario IN LISTS scenarios)
  add_test(NAME matrix.${scenario} COMMAND ${CASBOOK_PYTHON} -B ${CMAKE_CURRENT_SOURCE_DIR}/matrix.py ${scenario})
  set_tests_properties(matrix.${scenario} PROPERTIES LABELS matrix TIMEOUT 600 COST 40 SKIP_RETURN_CODE 77 ENVIRONMENT
    "PYTHONPATH=${modules};CASBOOK_BUILD=${PROJECT_BINARY_DIR};CASBOOK_LIBRARY=$<TARGET_FILE:casbook_shared>")
endforeach()
