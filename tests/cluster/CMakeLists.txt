# What scenarios start beside maild: Cluster.fill.
add_executable(fill fill.c)
target_link_libraries(fill PRIVATE store protocol)
add_executable(break_index break_index.c)
target_link_libraries(break_index PRIVATE store)

# Preloaded into maild by support/disks.py.
add_library(slow_disk MODULE slow_disk.c)
target_compile_definitions(slow_disk PRIVATE _GNU_SOURCE)
target_compile_options(slow_disk PRIVATE -O2 -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Werror -U_FORTIFY_SOURCE)
target_link_libraries(slow_disk PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(slow_disk PROPERTIES PREFIX "")
