# manual_pages.def: the path and the title of each guide and runbook, which `mailctl help WORD` searches (ctl/search.c).
file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/docs/guide/*.md ${CMAKE_SOURCE_DIR}/docs/runbooks/*.md)
set(titles ${CMAKE_BINARY_DIR}/generated/ctl/manual_pages.def)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/generated/ctl)
add_custom_command(
  OUTPUT ${titles}
  COMMAND grep -m1 "^# " ${pages} | sed -E [[s/["\\]/\\&/g]] | sed -E [[s|^.*/docs/([^:]*):# (.*)|{"\1", "\2", NULL},|]] > ${titles}
  DEPENDS ${pages}
  VERBATIM)
target_sources(ctl PRIVATE ${titles})
set_source_files_properties(ctl/search.c PROPERTIES INCLUDE_DIRECTORIES ${CMAKE_BINARY_DIR}/generated/ctl)
