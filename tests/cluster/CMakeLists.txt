# What scenarios start beside maild: Cluster.fill.
add_executable(fill fill.c)
target_link_libraries(fill PRIVATE store protocol)
add_executable(break_index break_index.c)
target_link_libraries(break_index PRIVATE store)
