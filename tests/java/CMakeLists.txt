# The JUnit tests and the driver for tests/interfaces. The example and the benchmark are compiled for their warnings.

find_program(CASBOOK_PYTHON python3 HINTS /usr/bin)
casbook_find_optional_path(CASBOOK_JUNIT junit-platform-console.jar PATHS /usr/share/java)
if(NOT TARGET casbook_java OR NOT CASBOOK_JUNIT OR NOT CASBOOK_PYTHON)
  add_test(NAME java.all COMMAND sh -c "echo 'skipped: it needs CASBOOK_JAVA, a JDK and JUnit 5' && exit 77")
  set_tests_properties(java.all PROPERTIES LABELS java SKIP_RETURN_CODE 77)
  return()
endif()

get_target_property(jar casbook_java CASBOOK_JAR)
get_target_property(compile casbook_java CASBOOK_JAVAC)
set(class_path ${jar})
foreach(name apiguardian-api junit-jupiter-api junit-jupiter-engine junit-platform-commons junit-platform-console
             junit-platform-engine junit-platform-launcher junit-platform-reporting opentest4j
             opentest4j-reporting-events opentest4j-reporting-schema picocli)
  string(APPEND class_path :${CASBOOK_JUNIT}/${name}.jar)
endforeach()

file(GLOB sources CONFIGURE_DEPENDS
  *.java ${PROJECT_SOURCE_DIR}/engine/examples/*.java ${PROJECT_SOURCE_DIR}/bench/client/*.java)
# The manifests of Debian's jars name optional jars that may be missing.
add_custom_command(OUTPUT classes.built COMMENT "Building the Java tests"
  COMMAND ${CMAKE_COMMAND} -E rm -rf classes
  COMMAND ${compile} -Xlint:-path -cp ${class_path} -d classes ${sources}
  COMMAND ${CMAKE_COMMAND} -E touch classes.built
  DEPENDS ${sources} ${jar} VERBATIM)
add_custom_target(tests_java ALL DEPENDS classes.built)
add_dependencies(tests_java casbook_java)

foreach(name ByName ByUrl Loading)
  add_test(NAME java.${name} COMMAND ${CASBOOK_PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${name})
  set_tests_properties(java.${name} PROPERTIES LABELS java TIMEOUT 400 COST 10 ENVIRONMENT
    "CASBOOK_BUILD=${PROJECT_BINARY_DIR};CASBOOK_CLASS_PATH=${class_path}")
endforeach()
