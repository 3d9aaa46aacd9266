# Read by cpack once for each generator.
if(CPACK_GENERATOR STREQUAL "DEB")
  if(NOT CPACK_CASBOOK_HAS_LIBRAFT)
    message(FATAL_ERROR "The Debian packages must be able to run a cluster, but this build has no libraft. "
                        "Install libraft 0.22.1 or later, and configure and build again.")
  endif()
  set(CPACK_SET_DESTDIR ON)  # so that files are made for /usr, not for where they are gathered
  set(CPACK_INSTALL_PREFIX /usr)
  set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/debian/arrange.cmake)
else()
  set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/arrange_archive.cmake)
endif()
