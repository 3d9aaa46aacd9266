# Run by cpack between gathering and packing the archive: adds libraft, and removes the prefix.

set(root ${CPACK_TEMPORARY_INSTALL_DIRECTORY})
list(FILTER CPACK_CASBOOK_LIBRAFT INCLUDE REGEX "/libraft\\.so$")
if(CPACK_CASBOOK_LIBRAFT)  # a static one is in the programs
  file(COPY ${CPACK_CASBOOK_LIBRAFT}.0 DESTINATION ${root}/lib/casbook FOLLOW_SYMLINK_CHAIN)
endif()
if(NOT CPACK_CASBOOK_LIBRAFT_LICENSE)
  message(FATAL_ERROR "The archive must contain the licence of libraft, which was not found. "
                      "Configure with -DCASBOOK_LIBRAFT_LICENSE=FILE.")
endif()
# Debian's file refers to the full texts, which it keeps elsewhere.
file(GLOB full_texts /usr/share/common-licenses/LGPL-3 /usr/share/common-licenses/GPL-3)
file(COPY ${CPACK_CASBOOK_LIBRAFT_LICENSE} ${full_texts} DESTINATION ${root}/share/doc/casbook/libraft)

# systemd looks for a command without a path in /usr/local/bin and /usr/bin.
file(GLOB units ${root}/lib/systemd/system/*)
foreach(unit IN LISTS units)
  file(READ ${unit} text)
  string(REPLACE "ExecStart=${root}/bin/" "ExecStart=" text "${text}")
  file(WRITE ${unit} "${text}")
endforeach()
execute_process(COMMAND chmod -R u=rwX,go=rX ${root} COMMAND_ERROR_IS_FATAL ANY)
