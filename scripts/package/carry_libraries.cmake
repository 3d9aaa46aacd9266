# Adds to the archive each shared library that its programs load, except for the C runtime and libgcc.
#
#   lib/casbook/                  the libraries, which only casbook's programs look for
#   share/doc/casbook/libraries/  their notices, and those of the libraries that are compiled in
cmake_policy(VERSION 4.4)
include(${CMAKE_CURRENT_LIST_DIR}/carry_runtime.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/notices.cmake)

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

function(carry_libraries root)
  file(MAKE_DIRECTORY ${root}/lib/casbook)
  file(GLOB programs ${root}/bin/* ${root}/libexec/casbook/*)
  list_loaded_libraries(libraries ${programs})
  foreach(library IN LISTS libraries)
    get_filename_component(name ${library} NAME)
    file(COPY_FILE ${library} ${root}/lib/casbook/${name})
  endforeach()
  write_notices(${root}/share/doc/casbook/libraries "${CPACK_CASBOOK_LICENSES}" ${libraries} ${CPACK_CASBOOK_COMPILED_IN})
  carry_runtime(${root} ${root}/share/doc/casbook/libraries)
endfunction()
