# Adds the C++ runtime to a package, because casbook needs a later one than most distributions have.
#
#   lib/casbook/libstdc++.so.6   only casbook's programs and its library look for it there
cmake_policy(VERSION 4.4)

function(carry_runtime prefix notices)
  set(copy ${prefix}/lib/casbook/libstdc++.so.6)
  file(MAKE_DIRECTORY ${prefix}/lib/casbook)
  execute_process(COMMAND strip --strip-unneeded -o ${copy} ${CPACK_CASBOOK_RUNTIME} COMMAND_ERROR_IS_FATAL ANY)
  file(RPATH_REMOVE FILE ${copy})  # It would lead out of the package.
  file(CHMOD ${copy} PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  file(WRITE ${notices}/libstdc++.txt
    "libstdc++ is the C++ library of GCC. Copyright (C) Free Software Foundation, Inc.\n\n"
    "Its licence is version 3 of the GNU General Public License, with version 3.1 of the GCC Runtime Library\n"
    "Exception. Both texts and the source are at https://gcc.gnu.org/onlinedocs/libstdc++/manual/license.html\n"
    "and https://gcc.gnu.org/releases.html. Debian has the first in /usr/share/common-licenses/GPL-3.\n")
  file(APPEND ${notices}/SOURCES "libstdc++: gcc ${CPACK_CASBOOK_COMPILER_VERSION}\n")
endfunction()
