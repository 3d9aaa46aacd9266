# The traffic of the demo, the tests and the torture. It sees no probe, so it is compiled once for the
# plain and for the instrumented engine: who links it links one of them as well.
casbook_list_files(sources ${programs} cc workload)
add_library(casbook_workload STATIC EXCLUDE_FROM_ALL)
casbook_add_sources(casbook_workload ${programs} ${sources})
casbook_compile_unprobed(casbook_workload)
target_include_directories(casbook_workload INTERFACE ${programs})
