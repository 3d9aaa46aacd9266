# Several groups: the protocol between them, without sockets or threads.

file(GLOB cluster_sources CONFIGURE_DEPENDS *.cc)

function(add_cluster target library)
  add_library(${target} STATIC)
  casbook_add_sources(${target} 6 ${cluster_sources})
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR}/engine)
  target_link_libraries(${target} PUBLIC ${library} Boost::headers nlohmann_json::nlohmann_json)
  # g++ 12 loses track of which alternative of a variant is moved.
  target_compile_options(${target} PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
endfunction()

add_cluster(casbook_cluster casbook_static)
if(CASBOOK_TESTS)
  add_cluster(casbook_cluster_instrumented casbook_instrumented)
  target_compile_options(casbook_cluster_instrumented PRIVATE -O1 -g1)
endif()
