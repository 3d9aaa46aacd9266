# Several groups: their slots and the protocol between them, without sockets or threads.

# g++ 12 loses track of which alternative of a variant is moved.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
casbook_add_layer(sharding ROOT ${CMAKE_CURRENT_SOURCE_DIR} FOLDERS crossing slots protocol ON core
  PUBLIC nlohmann_json::nlohmann_json)
