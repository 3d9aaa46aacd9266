# Several groups: their slots and the protocol between them, without sockets or threads.

casbook_add_layer(sharding ROOT ${CMAKE_CURRENT_SOURCE_DIR} FOLDERS crossing slots protocol shard_history ON core storage
  PUBLIC nlohmann_json::nlohmann_json)
# As for the gateway: `rep stos` is slow for clearing IDs and payments.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  foreach(target casbook_sharding casbook_sharding_unprobed)
    target_compile_options(${target} PRIVATE -mstringop-strategy=libcall)
    set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)  # the option makes them unusable
  endforeach()
endif()
# The reader of IDs that were left behind includes migration/formats.
foreach(variant IN ITEMS "" _unprobed ${casbook_twin})
  target_include_directories(casbook_sharding${variant} PRIVATE ${engine})
endforeach()
