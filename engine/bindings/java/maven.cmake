# The Maven repository, with the client and the extension for JUnit. Its jar carries a bundle, if the build has one.

set(repository ${tree}/share/maven-repo)
set(published)
set(version ${PROJECT_VERSION})
if(TARGET casbook_bundle_tls)
  get_target_property(revision casbook_bundle_tls CASBOOK_OPENSSL_REVISION)
  string(APPEND version -${revision})
endif()
file(GLOB other_versions LIST_DIRECTORIES true ${repository}/casbook/*/[0-9]*)
list(FILTER other_versions EXCLUDE REGEX "/${version}$")
if(other_versions)
  file(REMOVE_RECURSE ${other_versions})
endif()

# Writes the POM of `name`, and sets `artifact` to the path of its files without their endings.
macro(add_artifact artifact_name description_text dependencies_xml)
  set(name ${artifact_name})
  set(description "${description_text}")
  set(dependencies "${dependencies_xml}")
  set(artifact ${repository}/casbook/${name}/${version}/${name}-${version})
  configure_file(templates/pom.xml.in ${artifact}.pom @ONLY)
  set(metadata ${repository}/casbook/${name}/maven-metadata.xml)
  configure_file(templates/maven-metadata.xml.in ${metadata} @ONLY)
  list(APPEND published ${metadata} ${artifact}.pom ${artifact}.jar ${artifact}-sources.jar)
endmacro()

add_artifact(casbook "The Java client of casbook." "")
set_target_properties(casbook_java PROPERTIES CASBOOK_MAVEN_JAR ${artifact}.jar)
set(bundle)
set(add_bundle)
if(TARGET casbook_bundle_tls)
  set(bundle casbook_jni_bundle)
  casbook_add_bundle(${bundle} casbook_jni_objects "JNI_OnLoad; casbook_register_methods")
  set(add_bundle
    COMMAND ${CMAKE_COMMAND} -E rm -rf resources
    COMMAND ${CMAKE_COMMAND} -E copy_directory bundle resources/META-INF/casbook
    COMMAND ${Java_JAR_EXECUTABLE} uf ${artifact}.jar -C resources META-INF/casbook)
endif()
add_custom_command(OUTPUT ${artifact}.jar COMMENT "Building the jar for Maven"
  COMMAND ${CMAKE_COMMAND} -E copy ${jar} ${artifact}.jar
  ${add_bundle}
  DEPENDS ${jar} ${bundle} VERBATIM)
# An index would bring jQuery with it.
add_custom_command(OUTPUT ${artifact}-sources.jar ${artifact}-javadoc.jar COMMENT "Building the Javadoc"
  COMMAND ${CMAKE_COMMAND} -E rm -rf javadoc sources
  COMMAND ${CMAKE_COMMAND} -E make_directory sources/casbook
  COMMAND ${CMAKE_COMMAND} -E copy ${sources} sources/casbook
  COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}-sources.jar -C sources .
  COMMAND ${Java_JAVADOC_EXECUTABLE} ${options} -quiet -notimestamp -noindex -d javadoc ${sources}
  COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}-javadoc.jar -C javadoc .
  DEPENDS ${sources} VERBATIM)
list(APPEND published ${artifact}-javadoc.jar)

casbook_find_optional_path(CASBOOK_JUNIT_API junit-jupiter-api.jar PATHS /usr/share/java)
if(CASBOOK_JUNIT_API)
  add_artifact(casbook-junit "A temporary book for tests with JUnit 5, which the project must have itself." "
  <dependencies>
    <dependency>
      <groupId>casbook</groupId>
      <artifactId>casbook</artifactId>
      <version>${version}</version>
    </dependency>
  </dependencies>")
  set_target_properties(casbook_java PROPERTIES CASBOOK_JUNIT_JAR ${artifact}.jar)
  set(junit_folder ${CMAKE_CURRENT_SOURCE_DIR}/junit)
  set(junit_source ${junit_folder}/casbook/junit/TemporaryBook.java)
  set(book_script ${bindings}/python/casbook/temporary_book.sh)
  add_custom_command(OUTPUT ${artifact}.jar ${artifact}-sources.jar COMMENT "Building the extension for JUnit"
    COMMAND ${CMAKE_COMMAND} -E rm -rf junit
    COMMAND ${compile} -Xlint:-path -d junit ${junit_source}
            -cp ${jar}:${CASBOOK_JUNIT_API}/junit-jupiter-api.jar:${CASBOOK_JUNIT_API}/apiguardian-api.jar
    COMMAND ${CMAKE_COMMAND} -E copy ${book_script} ${PROJECT_SOURCE_DIR}/LICENSE junit/casbook/junit
    COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}.jar -C junit .
    COMMAND ${Java_JAR_EXECUTABLE} cf ${artifact}-sources.jar -C ${junit_folder} .
    DEPENDS ${jar} ${junit_source} ${book_script} VERBATIM)
else()
  message(STATUS "The extension for JUnit is left out, because it needs JUnit 5")
endif()

list(JOIN published : files)
add_custom_command(OUTPUT checksums.written COMMENT "Writing the checksums of the Maven repository"
  COMMAND ${CMAKE_COMMAND} -Dfiles=${files} -P ${CMAKE_CURRENT_SOURCE_DIR}/checksums.cmake
  COMMAND ${CMAKE_COMMAND} -E touch checksums.written
  DEPENDS ${published} checksums.cmake VERBATIM)
add_custom_target(casbook_maven ALL DEPENDS checksums.written)
add_dependencies(casbook_maven casbook_jar)
