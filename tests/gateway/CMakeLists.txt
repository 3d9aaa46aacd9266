# The gateway as a program, with real clients. Each class of FILE.py is a test: gateway_FILE.Class.

find_program(CASBOOK_SYSTEM_PYTHON python3 HINTS /usr/bin)  # the one that sees python3-redis
if(NOT CASBOOK_SYSTEM_PYTHON)
  return()
endif()
find_package(PkgConfig REQUIRED)
casbook_find_optional_module(lock_client IMPORTED_TARGET hiredis)
if(lock_client_FOUND)
  add_executable(hiredis_lock hiredis_lock.cc)
  target_link_libraries(hiredis_lock PRIVATE PkgConfig::lock_client)
endif()

add_test(NAME gateway.install-clients
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install-clients ${CMAKE_CURRENT_BINARY_DIR})
set_tests_properties(gateway.install-clients PROPERTIES LABELS gateway FIXTURES_SETUP redis_clients TIMEOUT 300)

set(modules scripts tests/support/python engine/bindings/python)
list(TRANSFORM modules PREPEND ${PROJECT_SOURCE_DIR}/)
list(JOIN modules : modules)
foreach(file access attempts batches card_payments clients counters declines examples exports failover follower_locks forwarding group_admission group_chaos group_clients group_guards group_history group_ids group_links group_operations group_protocol group_retries group_sales groups holding_quotas keys lease_list ledger levels limits lock_turns locks ordinary_values other_ledger outages overload owned_locks patterns paying_users payments protocol quotas reads remote_apply remote_commands scripts sleepers subscriptions threads tokens waking_libraries)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file}.py)
  file(STRINGS ${file}.py classes REGEX "^class [A-Za-z]+\\([A-Za-z]*Case\\)")
  list(TRANSFORM classes REPLACE "^class ([A-Za-z]+).*" "\\1")
  foreach(class IN LISTS classes)
    if(class MATCHES "Case$")
      continue()
    endif()
    add_test(NAME gateway_${file}.${class} WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
      COMMAND ${CASBOOK_SYSTEM_PYTHON} -B -m unittest -v ${file}.${class})
    set_tests_properties(gateway_${file}.${class} PROPERTIES LABELS gateway TIMEOUT 300
      ENVIRONMENT "PYTHONPATH=${modules};CASBOOK_BUILD=${PROJECT_BINARY_DIR};CASBOOK_LIBRARY=$<TARGET_FILE:casbook_shared>"
      FIXTURES_REQUIRED redis_clients SKIP_REGULAR_EXPRESSION "OK \\(skipped=")
  endforeach()
endforeach()

add_test(NAME gateway.demo-groups
  COMMAND ${PROJECT_SOURCE_DIR}/scripts/demo-groups $<TARGET_FILE:casbook_cli> --rounds 2)
set_tests_properties(gateway.demo-groups PROPERTIES LABELS gateway TIMEOUT 600 COST 100 RESOURCE_LOCK stress
  SKIP_RETURN_CODE 77)

add_test(NAME install.gateway-unit
  COMMAND ${PROJECT_SOURCE_DIR}/tests/install/unit
          ${PROJECT_SOURCE_DIR}/scripts/package/casbook-gateway@.service.in $<TARGET_FILE:casbook_cli>)
set_tests_properties(install.gateway-unit PROPERTIES LABELS install TIMEOUT 60 SKIP_RETURN_CODE 77)
