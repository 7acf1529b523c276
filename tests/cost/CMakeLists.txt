# tests/cost/run: base and protocol once more, with a call in every basic block (cost.h).
file(GLOB counted CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/base/*.c ${CMAKE_SOURCE_DIR}/protocol/*.c
     ${CMAKE_SOURCE_DIR}/protocol/*/*.c)
file(GLOB support ${CMAKE_SOURCE_DIR}/tests/unit/protocol/support_client.c
     ${CMAKE_SOURCE_DIR}/tests/unit/protocol/support_fake_*.c)
add_library(counted STATIC EXCLUDE_FROM_ALL ${counted})
target_link_libraries(counted PUBLIC options llhttp PkgConfig::SSL PkgConfig::XXH PkgConfig::UTF8 PkgConfig::IDN2 PkgConfig::JANSSON PkgConfig::PCRE2
                      PkgConfig::ZLIB PkgConfig::EXPAT PkgConfig::ZIP)
target_compile_options(counted PRIVATE -O1 -fsanitize-coverage=trace-pc -U_FORTIFY_SOURCE)
add_executable(cost EXCLUDE_FROM_ALL main.c count.c cost_mime.c cost_text.c cost_imap.c cost_lines.c cost_checks.c
               cost_repair.c cost_conversion.c cost_sieve.c cost_managesieve.c cost_http.c ${support})
target_compile_options(cost PRIVATE -O1 -fno-builtin -U_FORTIFY_SOURCE)
target_link_libraries(cost PRIVATE counted PkgConfig::CMOCKA m)
# The fake backend is simple, not fast: what it does with memory does not count.
set(uncounted)
foreach(name memcpy memmove memset memcmp memchr strlen strchr strstr strcmp)
  list(APPEND uncounted ${name}=__real_${name})
endforeach()
set_source_files_properties(${support} PROPERTIES COMPILE_DEFINITIONS "${uncounted}")
foreach(name memcpy memmove memset memcmp memchr memrchr memmem strlen strchr strstr strcmp malloc calloc realloc free)
  target_link_options(cost PRIVATE -Wl,--wrap=${name})
endforeach()
