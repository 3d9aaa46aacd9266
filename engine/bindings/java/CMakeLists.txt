# The Java library. It is built in java/ of the build tree, with the layout of an installed tree.

find_package(Java 17 QUIET COMPONENTS Development)
if(Java_FOUND)
  file(REAL_PATH ${Java_JAVAC_EXECUTABLE} javac)
  cmake_path(GET javac PARENT_PATH jdk_programs)
  casbook_find_optional_path(CASBOOK_JNI_INCLUDE jni.h HINTS ${jdk_programs}/../include)
  mark_as_advanced(CASBOOK_JNI_INCLUDE)
endif()
if(NOT Java_FOUND OR NOT CASBOOK_JNI_INCLUDE)
  message(STATUS "The Java library is left out, because it needs a JDK 17 or later")
  return()
endif()

set(tree ${PROJECT_BINARY_DIR}/java)
file(RELATIVE_PATH libraries ${CMAKE_INSTALL_PREFIX}/lib/casbook ${CMAKE_INSTALL_FULL_LIBDIR})
add_library(casbook_jni MODULE native.cc)
target_include_directories(casbook_jni PRIVATE ${bindings})
target_include_directories(casbook_jni SYSTEM PRIVATE ${CASBOOK_JNI_INCLUDE} ${CASBOOK_JNI_INCLUDE}/linux)
target_compile_definitions(casbook_jni PRIVATE CASBOOK_VERSION="${PROJECT_VERSION}")
target_link_libraries(casbook_jni PRIVATE casbook_shared)
target_link_options(casbook_jni PRIVATE LINKER:--no-undefined)
set_target_properties(casbook_jni PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${tree}/lib/casbook
  INSTALL_RPATH $ORIGIN/${libraries}
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)
if(NOT CASBOOK_JAVA)
  set_target_properties(casbook_jni PROPERTIES EXCLUDE_FROM_ALL ON)  # clang-tidy still needs its options
  return()
endif()

if(CMAKE_BUILD_WITH_INSTALL_RPATH)
  add_custom_command(TARGET casbook_jni POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E make_directory ${tree}/${CMAKE_INSTALL_LIBDIR}
    COMMAND ${CMAKE_COMMAND} -E create_symlink $<TARGET_SONAME_FILE:casbook_shared>
            ${tree}/${CMAKE_INSTALL_LIBDIR}/$<TARGET_SONAME_FILE_NAME:casbook_shared> VERBATIM)
endif()

include(enums.cmake)
configure_file(templates/Release.java.in generated/casbook/Release.java @ONLY)
configure_file(templates/MANIFEST.MF.in MANIFEST.MF @ONLY)
file(GLOB sources CONFIGURE_DEPENDS casbook/*.java)
list(APPEND sources ${enum_sources} ${CMAKE_CURRENT_BINARY_DIR}/generated/casbook/Release.java)

set(jar ${tree}/share/java/casbook.jar)
set(maven_folder share/maven-repo/casbook/casbook/${PROJECT_VERSION})
set(artifact ${tree}/${maven_folder}/casbook-${PROJECT_VERSION})
configure_file(templates/pom.xml.in ${artifact}.pom @ONLY)
file(MAKE_DIRECTORY ${tree}/share/java)

# A later JDK has more warnings, which must not stop a user's build.
set(options -J-XX:TieredStopAtLevel=1 --release 17 -encoding UTF-8 -Xdoclint:all,-missing)
if(CASBOOK_WERROR)
  list(APPEND options -Werror)
endif()
set(compile ${Java_JAVAC_EXECUTABLE} ${options} -g -proc:none -Xlint:all)
add_custom_command(OUTPUT ${jar} ${artifact}.jar COMMENT "Building casbook.jar"
  COMMAND ${CMAKE_COMMAND} -E rm -rf classes
  COMMAND ${compile} -d classes ${sources}
  COMMAND ${Java_JAR_EXECUTABLE} cfm ${jar} MANIFEST.MF -C classes .
  COMMAND ${CMAKE_COMMAND} -E copy ${jar} ${artifact}.jar
  DEPENDS ${sources} ${CMAKE_CURRENT_BINARY_DIR}/MANIFEST.MF VERBATIM)
# An index would bring jQuery with it.
add_custom_command(OUTPUT ${artifact}-sources.jar ${artifact}-javadoc.jar COMMENT "Building the Javadoc"
  COMMAND ${CMAKE_COMMAND} -E rm -rf javadoc sources
  COMMAND ${CMAKE_COMMAND} -E make_directory sources/casbook
  COMMAND ${CMAKE_COMMAND} -E copy ${sources} sources/casbook
  COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}-sources.jar -C sources .
  COMMAND ${Java_JAVADOC_EXECUTABLE} ${options} -quiet -notimestamp -noindex -d javadoc ${sources}
  COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}-javadoc.jar -C javadoc .
  DEPENDS ${sources} VERBATIM)

add_custom_target(casbook_java ALL DEPENDS ${jar})
add_custom_target(casbook_javadoc ALL DEPENDS ${artifact}-javadoc.jar)
add_dependencies(casbook_java casbook_jni)
set_target_properties(casbook_java PROPERTIES CASBOOK_JAR ${jar} CASBOOK_JAVAC "${compile}")

if(CASBOOK_INSTALL)
  # NativeLibrary.java relies on the first two places.
  install(TARGETS casbook_jni DESTINATION lib/casbook COMPONENT casbook)
  file(CREATE_LINK casbook-${PROJECT_VERSION}.jar ${CMAKE_CURRENT_BINARY_DIR}/casbook.link SYMBOLIC)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/casbook.link DESTINATION share/java RENAME casbook.jar COMPONENT casbook)
  install(FILES ${artifact}.jar DESTINATION share/java COMPONENT casbook)
  install(FILES ${artifact}.pom ${artifact}.jar ${artifact}-sources.jar ${artifact}-javadoc.jar
    DESTINATION ${maven_folder} COMPONENT libcasbook-dev)
endif()
