# Collects the declarations of administrative operations (operation.h) from the sources below this directory:
#
#   generated/operations.def     the declaration sections as they are, with #line directives
#   generated/operation_ids.def  OPERATION(id) for each, in the order of `mailctl --help`
#   generated/previews.def       PREVIEW(name) for each preview that they name
#
# When included, this file adds the build step. The step runs it again as a script. A file is rewritten only if it changes.
if(NOT CMAKE_SCRIPT_MODE_FILE)
  file(GLOB_RECURSE operation_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/*.c)
  set(operations_out ${CMAKE_BINARY_DIR}/generated)
  # The list is a dependency too, so that the step runs when a source is deleted.
  file(CONFIGURE OUTPUT ${operations_out}/operations.sources CONTENT "${operation_sources}" @ONLY)
  add_custom_command(
    OUTPUT ${operations_out}/operations.stamp
    BYPRODUCTS ${operations_out}/operations.def ${operations_out}/operation_ids.def ${operations_out}/previews.def
    COMMAND ${CMAKE_COMMAND} -DOUT=${operations_out} -P ${CMAKE_CURRENT_LIST_FILE}
    DEPENDS ${operation_sources} ${operations_out}/operations.sources ${CMAKE_CURRENT_LIST_FILE}
    COMMENT "Collecting the declarations of administrative operations")
  add_custom_target(operations DEPENDS ${operations_out}/operations.stamp)
  add_dependencies(options operations)
  add_test(NAME operations COMMAND ${CMAKE_SOURCE_DIR}/tests/operations)
  set_tests_properties(operations PROPERTIES LABELS unit)
  return()
endif()

cmake_policy(VERSION 3.25)
file(REAL_PATH ${CMAKE_CURRENT_LIST_DIR}/../.. root)
set(marker "/* ---- declarations (node/admin/operation.h) ---- */")

function(write_if_changed name text)
  file(WRITE ${OUT}/${name}.new "${text}")
  file(COPY_FILE ${OUT}/${name}.new ${OUT}/${name} ONLY_IF_DIFFERENT)
  file(REMOVE ${OUT}/${name}.new)
endfunction()

file(GLOB_RECURSE sources RELATIVE ${root} ${root}/node/admin/*.c)
set(sections "")
set(ids "")
foreach(source ${sources})
  file(READ ${root}/${source} text)
  string(FIND "${text}" "${marker}" start)
  string(SUBSTRING "${text}" 0 ${start} code) # without a marker, the whole file
  if(code MATCHES "\n *ADMIN_OPERATION\\(")
    message(FATAL_ERROR "${source}: ADMIN_OPERATION must follow the line ${marker}")
  endif()
  if(start EQUAL -1)
    continue()
  endif()
  string(SUBSTRING "${text}" ${start} -1 section)
  string(REGEX REPLACE "[^\n]+" "" line_ends "${code}\n")
  string(LENGTH "${line_ends}" line)
  string(APPEND sections "#line ${line} \"${source}\"\n${section}\n")
  # A declaration that does not match gets no index, so verbs.c fails to compile.
  string(REGEX MATCHALL "\nADMIN_OPERATION\\([a-z0-9_]+, [0-9]+," heads "${section}")
  list(TRANSFORM heads REPLACE "\nADMIN_OPERATION\\(([a-z0-9_]+), ([0-9]+)," "\\2 \\1")
  list(APPEND ids ${heads})
endforeach()
list(SORT ids COMPARE NATURAL)
list(TRANSFORM ids REPLACE "[0-9]+ (.+)" "OPERATION(\\1)\n")
list(JOIN ids "" ids)
write_if_changed(operations.def "${sections}")
write_if_changed(operation_ids.def "${ids}")
string(REGEX MATCHALL "PREVIEW\\([a-z0-9_]+\\)" previews "${sections}")
list(REMOVE_DUPLICATES previews)
list(JOIN previews "\n" previews)
write_if_changed(previews.def "${previews}\n")
file(TOUCH ${OUT}/operations.stamp)
