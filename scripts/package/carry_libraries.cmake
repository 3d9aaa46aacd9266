# Adds to the archive each shared library that its programs load, except for the C and C++ runtimes.
#
#   lib/casbook/                                  the libraries, which only casbook's programs look for
#   share/doc/casbook/libraries/NAME.txt          the licence of each
#   share/doc/casbook/libraries/common-licenses/  the full texts to which Debian's licence files refer
#   share/doc/casbook/libraries/SOURCES           the source package and version of each
cmake_policy(VERSION 3.25)

# Sets `libraries` to the paths of the libraries that these programs load, directly or through another library.
function(list_loaded_libraries libraries)
  set(folders ${CPACK_CASBOOK_LIBRAFT_FOLDER} $ENV{LD_LIBRARY_PATH})
  list(JOIN folders : search_path)
  execute_process(COMMAND ${CMAKE_COMMAND} -E env LD_LIBRARY_PATH=${search_path} ldd ${ARGN}
    OUTPUT_VARIABLE report COMMAND_ERROR_IS_FATAL ANY)
  if(report MATCHES "([^\t ]+) => not found")
    message(FATAL_ERROR "The archive needs ${CMAKE_MATCH_1}, which was not found. Add its folder to LD_LIBRARY_PATH.")
  endif()
  string(REGEX MATCHALL "=> /[^\n]+ \\(" paths "${report}")
  list(TRANSFORM paths REPLACE "^=> (.+) \\($" "\\1")
  list(FILTER paths EXCLUDE REGEX "/(lib(c|m|dl|rt|pthread|resolv|stdc\\+\\+|gcc_s)|ld-linux[^/]*)\\.so[^/]*$")
  list(REMOVE_DUPLICATES paths)
  set(${libraries} ${paths} PARENT_SCOPE)
endfunction()

# Sets `package` to the Debian package that contains the file, or to nothing.
function(find_owning_package package path)
  file(REAL_PATH ${path} real_path)
  # Debian 12 lists some files under /lib, which is a link to /usr/lib.
  string(REGEX REPLACE "^/usr/lib/" "/lib/" listed_path ${real_path})
  execute_process(COMMAND dpkg-query --search ${real_path} ${listed_path} OUTPUT_VARIABLE owners ERROR_QUIET)
  string(REGEX MATCH "^[^ ]+: " owner "${owners}")
  string(REPLACE ": " "" owner "${owner}")
  set(${package} "${owner}" PARENT_SCOPE)
endfunction()

# Copies the licence of the library that the file at `path` belongs to.
function(carry_license path folder)
  get_filename_component(file_name ${path} NAME)
  string(REGEX REPLACE "(\\.so.*|\\.a|\\.h|Config\\.cmake)$" "" name ${file_name})
  set(license ${CPACK_CASBOOK_LICENSES}/${name}.txt)
  set(source "unknown")
  if(NOT CPACK_CASBOOK_LICENSES OR NOT EXISTS ${license})
    find_owning_package(package ${path})
    string(REGEX REPLACE ":.*" "" without_architecture "${package}")
    set(license /usr/share/doc/${without_architecture}/copyright)
    if(NOT package OR NOT EXISTS ${license})
      message(FATAL_ERROR "The archive must contain the licence of ${path}, which was not found. "
                          "Save it as DIR/${name}.txt, and configure with -DCASBOOK_LICENSES=DIR.")
    endif()
    execute_process(COMMAND dpkg-query --show "--showformat=\${source:Package} \${source:Version}" ${package}
      OUTPUT_VARIABLE source COMMAND_ERROR_IS_FATAL ANY)
  endif()
  file(COPY_FILE ${license} ${folder}/${name}.txt)
  file(APPEND ${folder}/SOURCES "${name}: ${source}\n")
endfunction()

function(carry_libraries root)
  set(licenses ${root}/share/doc/casbook/libraries)
  file(MAKE_DIRECTORY ${root}/lib/casbook ${licenses})
  file(WRITE ${licenses}/SOURCES
    "These libraries are unchanged. Each line names the source package and the version that one was built from.\n\n")
  file(GLOB programs ${root}/bin/* ${root}/libexec/casbook/*)
  list_loaded_libraries(libraries ${programs})
  foreach(library IN LISTS libraries)
    get_filename_component(name ${library} NAME)
    file(COPY_FILE ${library} ${root}/lib/casbook/${name})
  endforeach()
  foreach(path IN LISTS libraries CPACK_CASBOOK_COMPILED_IN)
    carry_license(${path} ${licenses})
  endforeach()
  if(EXISTS /usr/share/common-licenses)
    file(COPY /usr/share/common-licenses DESTINATION ${licenses})
  endif()
endfunction()
