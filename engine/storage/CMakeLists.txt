# What is on disk: the journal with its checkpoints, the history that is read from them, and old payment IDs.

find_package(TBB REQUIRED)
pkg_check_modules(storage_libraries REQUIRED IMPORTED_TARGET liburing>=2.3 libzstd)

casbook_add_layer(storage ROOT ${CMAKE_CURRENT_SOURCE_DIR} FOLDERS journal history spill renumber backup ON core
  PRIVATE PkgConfig::storage_libraries TBB::tbb)
# The readers of stored data include migration/formats.
foreach(variant IN ITEMS "" _unprobed ${casbook_twin})
  target_include_directories(casbook_storage${variant} PRIVATE ${engine})
endforeach()
