# Run by cpack between gathering and packing: what Debian wants elsewhere, compressed, or besides.

set(date_format "%a, %d %b %Y %H:%M:%S +0000")
string(TIMESTAMP date "${date_format}" UTC)  # of SOURCE_DATE_EPOCH, where that is set
foreach(package casbook libcasbook-dev)
  set(documents ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/${package}/usr/share/doc/${package})
  file(COPY ${CMAKE_CURRENT_LIST_DIR}/copyright DESTINATION ${documents})
  file(WRITE ${documents}/changelog "casbook (${CPACK_PACKAGE_VERSION}) unstable; urgency=medium

  * Release ${CPACK_PACKAGE_VERSION}.

 -- ${CPACK_PACKAGE_CONTACT}  ${date}
")
  list(APPEND compressed ${documents}/changelog)
endforeach()

set(root ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/casbook)
file(REMOVE ${root}/usr/share/doc/casbook/LICENSE)
# A slim image keeps only the file copyright of usr/share/doc.
include(${CMAKE_CURRENT_LIST_DIR}/../notices.cmake)
write_notices(${root}/usr/share/casbook/notices "${CPACK_CASBOOK_LICENSES}" ${CPACK_CASBOOK_COMPILED_IN})
file(REMOVE_RECURSE ${root}/usr/share/casbook/notices/common-licenses)  # Every Debian system has them.
# If Debian has the compiler's runtime, the package depends on it instead.
find_owning_package(runtime_package ${CPACK_CASBOOK_RUNTIME})
if(NOT runtime_package)
  include(${CMAKE_CURRENT_LIST_DIR}/../carry_runtime.cmake)
  carry_runtime(${root}/usr ${root}/usr/share/casbook/notices)
endif()
file(MAKE_DIRECTORY ${root}/etc/casbook ${root}/usr/share/zsh/vendor-completions)
file(RENAME ${root}/usr/share/doc/casbook/casbook.toml ${root}/etc/casbook/casbook.toml)
file(RENAME ${root}/usr/share/zsh/site-functions/_casbook
            ${root}/usr/share/zsh/vendor-completions/_casbook)
file(REMOVE_RECURSE ${root}/usr/share/zsh/site-functions)
file(GLOB pages ${root}/usr/share/man/man?/*)
file(GLOB libraries ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/libcasbook-dev/usr/lib/*.a
                    ${CPACK_TEMPORARY_INSTALL_DIRECTORY}/libcasbook-dev/usr/lib/*/*.a)
execute_process(COMMAND gzip -9n ${compressed} ${pages} COMMAND_ERROR_IS_FATAL ANY)
execute_process(COMMAND strip --strip-debug ${libraries} COMMAND_ERROR_IS_FATAL ANY)
# Whatever the umask of who packs.
execute_process(COMMAND chmod -R u=rwX,go=rX ${CPACK_TEMPORARY_INSTALL_DIRECTORY} COMMAND_ERROR_IS_FATAL ANY)
