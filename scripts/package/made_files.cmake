# Run by the installation: files that have its prefix in them, or the words of the command itself.
#   command           the program that is installed
#   binary_directory  where it is installed, below the prefix
#   templates         this folder

get_filename_component(prefix ${CMAKE_INSTALL_PREFIX} ABSOLUTE)

function(finish path)
  file(CHMOD $ENV{DESTDIR}${prefix}/${path}
    PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES ${prefix}/${path})
  set(CMAKE_INSTALL_MANIFEST_FILES ${CMAKE_INSTALL_MANIFEST_FILES} PARENT_SCOPE)
  message(STATUS "Making: $ENV{DESTDIR}${prefix}/${path}")
endfunction()

# What the command prints with the arguments given.
macro(install_output path)
  execute_process(COMMAND ${command} ${ARGN} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
  file(WRITE $ENV{DESTDIR}${prefix}/${path} "${text}")
  finish(${path})
endmacro()

install_output(share/man/man1/casbook.1 manual)
install_output(share/bash-completion/completions/casbook completion bash)
install_output(share/zsh/site-functions/_casbook completion zsh)
install_output(share/fish/vendor_completions.d/casbook.fish completion fish)

set(command_path ${prefix}/${binary_directory}/casbook)
foreach(unit casbook@.service casbook-gateway@.service casbook-feed@.service casbook-backup@.service)
  configure_file(${templates}/${unit}.in $ENV{DESTDIR}${prefix}/lib/systemd/system/${unit} @ONLY)
  finish(lib/systemd/system/${unit})
endforeach()
