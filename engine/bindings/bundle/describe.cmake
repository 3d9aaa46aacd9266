# Writes platform.txt, revision.txt and the notices beside a bundle's library. The platform comes from the library
# itself, so the tag of a wheel cannot promise more than it keeps.
cmake_policy(VERSION 4.4)
set(root ${CMAKE_CURRENT_LIST_DIR}/../../..)
include(${root}/scripts/package/notices.cmake)

set(library ${folder}/libcasbook_bundle.so)
execute_process(COMMAND ${CMAKE_COMMAND} -E env LC_ALL=C ${readelf} --wide --dynamic --dyn-syms --version-info ${library}
  OUTPUT_VARIABLE report COMMAND_ERROR_IS_FATAL ANY)

string(REGEX MATCHALL "\\(NEEDED\\)[^[]+.[^]]+" needs "${report}")
list(TRANSFORM needs REPLACE ".*\\[" "")
list(FILTER needs EXCLUDE REGEX "^(lib(c|m|dl|rt|pthread|gcc_s)|ld-linux[^.]*)\\.so")
# A symbol without a version is not the system's. Python supplies its own.
string(REGEX MATCHALL "GLOBAL +DEFAULT +UND [^\n]+" symbols "${report}")
list(FILTER symbols EXCLUDE REGEX "@|UND _?Py")
if(needs OR symbols OR report MATCHES "\\(R(UN)?PATH\\)")
  file(REMOVE ${library})
  message(FATAL_ERROR "A bundle may need only glibc and libgcc, and no search path. It needs: ${needs} ${symbols}")
endif()

string(REGEX MATCHALL "Name: GLIBC_[^ ]+" versions "${report}")
list(TRANSFORM versions REPLACE "ABI_DT_RELR" "2.36")
list(TRANSFORM versions REPLACE "^Name: GLIBC_([0-9]+\\.[0-9]+).*" "\\1")
list(FILTER versions INCLUDE REGEX "^[0-9]")
list(SORT versions COMPARE NATURAL)
list(GET versions -1 glibc)
file(WRITE ${folder}/platform.txt "${architecture} ${glibc}\n")
file(WRITE ${folder}/revision.txt "${revision}\n")

string(REPLACE : ";" compiled_in ${compiled_in})
write_notices(${folder}/notices "${own_licenses}" ${compiled_in})
file(COPY_FILE ${root}/LICENSE ${folder}/notices/casbook.txt)
file(APPEND ${folder}/notices/SOURCES "
The library also contains code from Boost, under the Boost Software License 1.0, and from libstdc++, under version 3
of the GPL with the GCC Runtime Library Exception.
")
