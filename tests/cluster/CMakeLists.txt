# What scenarios start beside maild: Cluster.fill.
add_executable(fill fill.c)
target_link_libraries(fill PRIVATE store protocol)
add_executable(break_index break_index.c)
target_link_libraries(break_index PRIVATE store)
add_executable(declarations declarations.c)
target_link_libraries(declarations PRIVATE protocol)

# Preloaded into maild by support/disks.py.
foreach(library slow_disk charset_crash check_faults machine_faults)
  add_library(${library} MODULE ${library}.c)
  target_compile_definitions(${library} PRIVATE _GNU_SOURCE)
  target_compile_options(${library} PRIVATE -O2 -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Werror -U_FORTIFY_SOURCE)
  target_link_libraries(${library} PRIVATE ${CMAKE_DL_LIBS})
  set_target_properties(${library} PROPERTIES PREFIX "")
endforeach()

# Preloaded into maild by scenarios/parser_process.py.
add_library(parser_faults MODULE parser_faults.c)
target_compile_definitions(parser_faults PRIVATE _GNU_SOURCE)
target_compile_options(parser_faults PRIVATE -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Werror)
set_target_properties(parser_faults PROPERTIES PREFIX "")
