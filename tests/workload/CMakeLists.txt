# The parts of the workload that only tests and benchmarks use.
target_sources(casbook_workload PRIVATE clients.cc linearizability.cc)
target_include_directories(casbook_workload PUBLIC ${PROJECT_SOURCE_DIR}/tests)
