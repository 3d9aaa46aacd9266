# Run by cpack between gathering and packing the archive: adds the libraries, and removes the prefix.

set(root ${CPACK_TEMPORARY_INSTALL_DIRECTORY})
include(${CMAKE_CURRENT_LIST_DIR}/carry_libraries.cmake)
carry_libraries(${root})

# systemd looks for a command without a path in /usr/local/bin and /usr/bin.
file(GLOB units ${root}/lib/systemd/system/*)
foreach(unit IN LISTS units)
  file(READ ${unit} text)
  string(REPLACE "ExecStart=${root}/bin/" "ExecStart=" text "${text}")
  file(WRITE ${unit} "${text}")
endforeach()
execute_process(COMMAND chmod -R u=rwX,go=rX ${root} COMMAND_ERROR_IS_FATAL ANY)
