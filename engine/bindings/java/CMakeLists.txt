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
# Raise this when anything between the jar and native.cc changes, which includes the rows of service/requests/table.h.
# A library serves only the jars that have its number.
set(java_interface 5)

add_library(casbook_jni_objects OBJECT native.cc)
target_include_directories(casbook_jni_objects PRIVATE ${PROJECT_SOURCE_DIR}/include ${core} ${engine})
target_link_libraries(casbook_jni_objects PRIVATE Boost::headers)
target_include_directories(casbook_jni_objects SYSTEM PRIVATE ${CASBOOK_JNI_INCLUDE} ${CASBOOK_JNI_INCLUDE}/linux)
target_compile_definitions(casbook_jni_objects PRIVATE
  CASBOOK_VERSION="${PROJECT_VERSION}" CASBOOK_JAVA_INTERFACE=${java_interface})
target_link_options(casbook_jni_objects INTERFACE LINKER:--build-id)  # for native.cc
set_target_properties(casbook_jni_objects PROPERTIES
  POSITION_INDEPENDENT_CODE ON
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)

add_library(casbook_jni MODULE)
target_link_libraries(casbook_jni PRIVATE casbook_jni_objects casbook_shared)
# A second class loader gets a copy, which finds libcasbook only because this one has kept it loaded. That libcasbook
# may be older than the copy, and a missing function must then fail the loading rather than a call.
target_link_options(casbook_jni PRIVATE LINKER:--no-undefined,-z,now)
set_target_properties(casbook_jni PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${tree}/lib/casbook
  INSTALL_RPATH "$ORIGIN/${libraries};$ORIGIN")  # A package has its C++ runtime beside this module.
if(NOT CASBOOK_JAVA)
  # clang-tidy still needs their options.
  set_target_properties(casbook_jni casbook_jni_objects PROPERTIES EXCLUDE_FROM_ALL ON)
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
foreach(name Bundled Installed)
  configure_file(templates/NativeClass.java.in generated/casbook/${name}Client.java @ONLY)
  list(APPEND sources ${CMAKE_CURRENT_BINARY_DIR}/generated/casbook/${name}Client.java)
endforeach()

# A later JDK has more warnings, which must not stop a user's build.
set(options -J-XX:TieredStopAtLevel=1 --release 17 -encoding UTF-8 -Xdoclint:all,-missing)
if(CASBOOK_WERROR)
  list(APPEND options -Werror)
endif()
set(compile ${Java_JAVAC_EXECUTABLE} ${options} -g -proc:none -Xlint:all)

# This jar uses the installed library, and so gets the system's updates of OpenSSL.
set(jar ${tree}/share/java/casbook.jar)
file(MAKE_DIRECTORY ${tree}/share/java)
add_custom_command(OUTPUT ${jar} COMMENT "Building casbook.jar"
  COMMAND ${CMAKE_COMMAND} -E rm -rf classes
  COMMAND ${compile} -d classes ${sources}
  COMMAND ${Java_JAR_EXECUTABLE} cfm ${jar} MANIFEST.MF -C classes .
  DEPENDS ${sources} ${CMAKE_CURRENT_BINARY_DIR}/MANIFEST.MF VERBATIM)
add_custom_target(casbook_jar DEPENDS ${jar})
add_custom_target(casbook_java ALL)
add_dependencies(casbook_java casbook_jar casbook_jni)
set_target_properties(casbook_java PROPERTIES CASBOOK_JAR ${jar} CASBOOK_JAVAC "${compile}")

include(maven.cmake)

if(CASBOOK_INSTALL)
  # InstalledLibrary.java relies on the first two places.
  install(TARGETS casbook_jni DESTINATION lib/casbook COMPONENT casbook)
  file(CREATE_LINK casbook-${PROJECT_VERSION}.jar ${CMAKE_CURRENT_BINARY_DIR}/casbook.link SYMBOLIC)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/casbook.link DESTINATION share/java RENAME casbook.jar COMPONENT casbook)
  install(FILES ${jar} DESTINATION share/java RENAME casbook-${PROJECT_VERSION}.jar COMPONENT casbook)
  install(DIRECTORY ${repository} DESTINATION share COMPONENT libcasbook-dev)
endif()
