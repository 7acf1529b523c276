# maild is built only if every warning and error has a message (log_messages.awk).
file(GLOB_RECURSE logging_sources RELATIVE ${CMAKE_SOURCE_DIR}
     base/*.[ch] io/*.[ch] protocol/*.[ch] store/*.[ch] replication/*.[ch] node/*.[ch] ctl/*.[ch])
list(REMOVE_ITEM logging_sources base/log.c base/log.h)
add_custom_command(
  OUTPUT ${CMAKE_BINARY_DIR}/generated/log_levels.txt
  COMMAND awk -v output=${CMAKE_BINARY_DIR}/generated/log_levels.txt -f base/log_messages.awk base/log_messages.def ${logging_sources}
  DEPENDS base/log_messages.awk base/log_messages.def ${logging_sources}
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
  COMMENT "Checking that every warning and error has a message")
target_sources(maild PRIVATE ${CMAKE_BINARY_DIR}/generated/log_levels.txt)
add_test(NAME log_messages COMMAND ${CMAKE_SOURCE_DIR}/tests/log-messages)
set_tests_properties(log_messages PROPERTIES LABELS unit)
