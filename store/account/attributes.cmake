# maild is built only if every attribute has an owner (attributes.awk).
file(GLOB_RECURSE attribute_sources RELATIVE ${CMAKE_SOURCE_DIR} node/*.[ch] store/*.[ch] protocol/admin/*.h)
list(PREPEND attribute_sources store/account_parts.def store/account/cluster.def)
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/generated/attributes.stamp
  COMMAND awk -f store/account/attributes.awk ${attribute_sources}
  COMMAND ${CMAKE_COMMAND} -E touch ${CMAKE_BINARY_DIR}/generated/attributes.stamp
  DEPENDS store/account/attributes.awk ${attribute_sources}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMENT "Checking that every attribute has an owner")
target_sources(maild PRIVATE ${CMAKE_BINARY_DIR}/generated/attributes.stamp)
add_test(NAME account_parts COMMAND ${CMAKE_SOURCE_DIR}/tests/account-parts ${CMAKE_C_COMPILER} ${CMAKE_BINARY_DIR})
set_tests_properties(account_parts PROPERTIES LABELS unit)
