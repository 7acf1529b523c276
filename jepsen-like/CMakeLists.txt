# Real processes under faults (jepsen-like/run). It links nothing of Merlion: what it knows, it sees as a client.
file(GLOB sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/(test_[a-z]*|main)\\.c$")

# Preloaded into the nodes: their clocks and their disks' errors.
add_library(jepsen-shim SHARED shim/preload.c)
target_include_directories(jepsen-shim PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_options(jepsen-shim PRIVATE -O2 -Wall -Wextra -Werror)
target_compile_definitions(jepsen-shim PRIVATE _GNU_SOURCE)
target_compile_options(jepsen-shim PRIVATE -U_FORTIFY_SOURCE)
target_link_libraries(jepsen-shim PRIVATE ${CMAKE_DL_LIBS})

add_library(jepsen STATIC ${sources})
target_link_libraries(jepsen PUBLIC options PkgConfig::JANSSON PkgConfig::SSL)
target_compile_definitions(jepsen PRIVATE JEPSEN_SHIM_LIBRARY="$<TARGET_FILE:jepsen-shim>")
add_dependencies(jepsen jepsen-shim)
add_executable(jepsen-like main.c)
target_link_libraries(jepsen-like PRIVATE jepsen)

# Another build, to upgrade to and back: whatever tells the version, with another one, and a newer format; the rest as it is.
file(GLOB_RECURSE candidates CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/node/*.c ${CMAKE_SOURCE_DIR}/replication/*.c
     ${CMAKE_SOURCE_DIR}/store/*.c ${CMAKE_SOURCE_DIR}/protocol/*.c)
set(versioned ${CMAKE_SOURCE_DIR}/node/main.c)
foreach(source ${candidates})
  file(STRINGS ${source} told REGEX MERLION_VERSION LIMIT_COUNT 1)
  if(told)
    list(APPEND versioned ${source})
  endif()
endforeach()
list(REMOVE_DUPLICATES versioned)
add_executable(maild-next ${versioned})
target_link_libraries(maild-next PRIVATE node)
target_compile_options(maild-next PRIVATE -UMERLION_VERSION -DMERLION_VERSION="${PROJECT_VERSION}+next")
target_compile_definitions(maild-next PRIVATE STORE_FORMAT=9)

foreach(test test_linear test_checks)
  add_executable(${test} ${test}.c)
  target_link_libraries(${test} PRIVATE jepsen PkgConfig::CMOCKA)
  add_test(NAME ${test} COMMAND ${test})
  set_tests_properties(${test} PROPERTIES LABELS "unit;jepsen-like" TIMEOUT 120)
endforeach()
