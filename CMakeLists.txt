cmake_minimum_required(VERSION 4.4)
project(merlion VERSION 0.9.0 LANGUAGES C)

if(NOT (CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "Merlion needs GCC 16 or clang 22, but ${CMAKE_C_COMPILER} is version ${CMAKE_C_COMPILER_VERSION}. "
                      "Put a newer one on the PATH or name it in CC, and configure again with --fresh.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo)
endif()
option(MERLION_ASAN "Address and undefined-behaviour sanitizers, and the libFuzzer targets (clang)" OFF)
option(MERLION_TSAN "Thread sanitizer" OFF)
option(MERLION_COVERAGE "Line coverage for dev/coverage, and the libFuzzer targets (clang)" OFF)

# With paths relative to the checkout, all clones on a machine share one compiler cache. The sanitizer builds share it too,
# although their stack traces may then name another clone's directory.
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_DEPEND=1)
  if(MERLION_ASAN OR MERLION_TSAN OR MERLION_COVERAGE)
    list(APPEND CMAKE_C_COMPILER_LAUNCHER CCACHE_NOHASHDIR=1)
  endif()
  list(APPEND CMAKE_C_COMPILER_LAUNCHER ${CCACHE})
endif()

find_package(PkgConfig REQUIRED)
# libraft before 0.22 loses and diverges: never build with it.
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft>=0.22)
foreach(lib UV:libuv SSL:openssl LZ4:liblz4 CARES:libcares XXH:libxxhash PBC:libprotobuf-c JANSSON:jansson
            UTF8:libutf8proc IDN2:libidn2 SYSTEMD:libsystemd ARGON2:libargon2 ZLIB:zlib ZSTD:libzstd PCRE2:libpcre2-8
            EXPAT:expat ZIP:libzip CURL:libcurl LDAP:ldap LBER:lber QRENCODE:libqrencode SQLITE:sqlite3 CMOCKA:cmocka
            ICAL:libical ICU:icu-i18n ICUUC:icu-uc SECCOMP:libseccomp)
  string(REPLACE ":" ";" pair ${lib})
  list(GET pair 0 name)
  list(GET pair 1 module)
  pkg_check_modules(${name} REQUIRED IMPORTED_TARGET ${module})
endforeach()
find_library(LMDB_LIBRARY lmdb REQUIRED)
find_library(CRYPT_LIBRARY crypt REQUIRED) # hashes of other servers' users
find_path(UTHASH_HEADERS uthash.h REQUIRED)
find_program(PROTOC_C protoc-c REQUIRED)
find_package(Threads REQUIRED)

# What makes a fault in memory harder to use, for every build; tests/hardened looks at the programs.
# (Position-independent programs are the compiler's default.)
add_compile_options(-fstack-protector-strong -fstack-clash-protection)
add_link_options(-Wl,-z,relro,-z,now,-z,noexecstack)
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  add_compile_options(-fcf-protection=full)
  add_link_options(-Wl,-z,ibt,-z,shstk)
elseif(CMAKE_SYSTEM_PROCESSOR MATCHES "aarch64")
  add_compile_options(-mbranch-protection=standard)
endif()

add_link_options(LINKER:--as-needed) # pkg-config also names libraries that nothing here uses

add_library(options INTERFACE)
target_include_directories(options INTERFACE ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/generated)
target_compile_definitions(options INTERFACE _GNU_SOURCE MERLION_VERSION="${PROJECT_VERSION}")
target_compile_options(options INTERFACE -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Werror
                       -fno-strict-aliasing)
# Since version 15, GCC's `= {0}` clears only the first member of a union. Code here relies on all bytes being zero.
target_compile_options(options INTERFACE $<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
target_link_libraries(options INTERFACE Threads::Threads)
if(CMAKE_BUILD_TYPE MATCHES "Rel")
  target_compile_options(options INTERFACE -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3)
  # Not in the sanitizer builds, where zeros would hide a read before the first write.
  target_compile_options(options INTERFACE -ftrivial-auto-var-init=zero)
endif()
if(MERLION_ASAN)
  if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
    message(FATAL_ERROR "MERLION_ASAN needs clang: delete ${CMAKE_BINARY_DIR}, then run cmake --preset asan")
  endif()
  target_compile_options(options INTERFACE -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
  # The shared runtime links faster, and the simulation's --wrap options do not reach into it.
  execute_process(COMMAND ${CMAKE_C_COMPILER} -print-runtime-dir OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
  target_link_options(options INTERFACE -fsanitize=address,undefined -shared-libasan LINKER:-rpath,${runtime})
  set(fuzzer_coverage -fsanitize=fuzzer-no-link)
endif()
if(MERLION_TSAN)
  target_compile_options(options INTERFACE -fsanitize=thread)
  add_library(tsan_support OBJECT tests/tsan_support.c)
  target_compile_definitions(tsan_support PRIVATE _GNU_SOURCE)
  add_dependencies(options tsan_support)
  target_link_options(options INTERFACE -fsanitize=thread $<TARGET_OBJECTS:tsan_support>)
endif()
add_library(coverage_file OBJECT EXCLUDE_FROM_ALL tests/coverage_file.c) # in every build, for the lint
target_compile_definitions(coverage_file PRIVATE BUILD_FOLDER="${CMAKE_BINARY_DIR}")
if(MERLION_COVERAGE)
  # The counters are mapped from the profile file, so that killed and sandboxed processes count too. Processes share that file.
  set(line_coverage -fprofile-instr-generate -fcoverage-mapping -fcoverage-compilation-dir=. -fprofile-update=atomic
                    "SHELL:-mllvm -runtime-counter-relocation")
  add_dependencies(options coverage_file)
  target_link_options(options INTERFACE -fprofile-instr-generate $<TARGET_OBJECTS:coverage_file>)
endif()

# Commands: generated from store/command.proto; warnings in generated code are not ours.
set(generated ${CMAKE_BINARY_DIR}/generated/store)
file(MAKE_DIRECTORY ${generated})
add_custom_command(
  OUTPUT ${generated}/command.pb-c.c ${generated}/command.pb-c.h
  COMMAND ${PROTOC_C} --c_out=${generated} --proto_path=${CMAKE_SOURCE_DIR}/store command.proto
  DEPENDS store/command.proto)
add_library(command STATIC ${generated}/command.pb-c.c ${generated}/command.pb-c.h)
target_include_directories(command PUBLIC ${CMAKE_BINARY_DIR}/generated)
target_link_libraries(command PUBLIC PkgConfig::PBC)

include(node/admin/operations.cmake)

# llhttp: Debian 13 has the library. Debian 12 has its C sources, in node-llhttp, which dev/setup unpacks below /usr/local.
pkg_check_modules(LLHTTP QUIET IMPORTED_TARGET libllhttp)
if(LLHTTP_FOUND)
  add_library(llhttp ALIAS PkgConfig::LLHTTP)
else()
  find_path(LLHTTP_SOURCES llhttp.c PATHS /usr/share/llhttp /usr/local/share/llhttp NO_DEFAULT_PATH)
  if(NOT LLHTTP_SOURCES)
    message(FATAL_ERROR "llhttp not found: run dev/setup, or install libllhttp-dev")
  endif()
  add_library(llhttp STATIC ${LLHTTP_SOURCES}/llhttp.c ${LLHTTP_SOURCES}/api.c ${LLHTTP_SOURCES}/http.c)
  target_include_directories(llhttp SYSTEM PUBLIC ${LLHTTP_SOURCES}/../include/llhttp)
  target_compile_definitions(llhttp PUBLIC LLHTTP_STRICT_MODE=1)
  target_compile_options(llhttp PRIVATE -w) # its warnings are not ours
  target_compile_options(llhttp PRIVATE ${fuzzer_coverage})
  target_link_libraries(llhttp PRIVATE options)
endif()

# One library a floor, of all its rooms; a floor links only what it may include (docs/internals/architecture.md, tests/layers).
function(floor name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/${name}/*.c ${CMAKE_SOURCE_DIR}/${name}/*.h)
  list(FILTER sources EXCLUDE REGEX "/(main|http/assets)\\.c$")
  add_library(${name} STATIC ${sources})
  target_compile_options(${name} PRIVATE ${fuzzer_coverage} ${line_coverage})
  target_link_libraries(${name} PUBLIC options ${ARGN})
endfunction()
floor(base PkgConfig::SSL PkgConfig::XXH PkgConfig::JANSSON)
floor(io base PkgConfig::UV PkgConfig::SSL PkgConfig::CARES)
target_compile_definitions(io PUBLIC CARES_NO_DEPRECATED) # what replaces those calls is not in Debian 12
floor(protocol base llhttp PkgConfig::UTF8 PkgConfig::IDN2 PkgConfig::PCRE2 PkgConfig::ZLIB PkgConfig::EXPAT PkgConfig::ZIP)
floor(store base command ${LMDB_LIBRARY} PkgConfig::LZ4 PkgConfig::UTF8)
floor(replication io store PkgConfig::RAFT)
floor(node replication protocol PkgConfig::SYSTEMD PkgConfig::ARGON2 PkgConfig::ZLIB ${CRYPT_LIBRARY}
      PkgConfig::CURL PkgConfig::EXPAT PkgConfig::LDAP PkgConfig::LBER PkgConfig::QRENCODE PkgConfig::SQLITE PkgConfig::ZSTD
      PkgConfig::ICAL PkgConfig::ICU PkgConfig::ICUUC PkgConfig::SECCOMP)
include(node/frontend/http/assets.cmake)
target_sources(node PRIVATE $<TARGET_OBJECTS:assets>)
floor(ctl protocol PkgConfig::ZLIB PkgConfig::LZ4 PkgConfig::ZSTD)
include(ctl/manual_pages.cmake)
add_executable(maild node/main.c)
target_link_libraries(maild PRIVATE node)
add_executable(mailctl ctl/main.c)
target_link_libraries(mailctl PRIVATE ctl)

enable_testing()
include(store/account/attributes.cmake)
include(base/log_messages.cmake)
# mold links the hundreds of test programs several times faster. maild and mailctl keep the system's linker.
find_program(MOLD mold)
add_library(test_program INTERFACE)
if(MOLD)
  target_link_options(test_program INTERFACE -fuse-ld=mold)
endif()
if(CMAKE_C_COMPILER_ID STREQUAL "GNU") # these need the optimizer's analysis
  set(unoptimized_warnings -Wno-maybe-uninitialized -Wno-format-truncation -Wno-format-overflow)
endif()
# tests/unit/FLOOR/test_*.c: one program each, linked with its floor and with what its tests share: support_*.c beside them
# and, of all floors, in tests/unit.
foreach(name base protocol store io replication node ctl)
  if(TARGET ${name})
    file(GLOB tests CONFIGURE_DEPENDS tests/unit/${name}/test_*.c)
    file(GLOB support CONFIGURE_DEPENDS tests/unit/support_*.c tests/unit/${name}/support_*.c)
    add_library(${name}_support STATIC ${support})
    target_compile_definitions(${name}_support PRIVATE BUILD_FOLDER="${CMAKE_BINARY_DIR}" SOURCE_FOLDER="${CMAKE_SOURCE_DIR}")
    target_link_libraries(${name}_support PUBLIC ${name} PkgConfig::CMOCKA test_program)
    # The test programs are almost a quarter of all source, and spend their time in the product's code: optimizing them does not pay.
    set_source_files_properties(${tests} PROPERTIES COMPILE_OPTIONS "-O0;-U_FORTIFY_SOURCE;${unoptimized_warnings}")
    foreach(source ${tests})
      get_filename_component(test ${source} NAME_WE)
      add_executable(${test} ${source})
      target_link_libraries(${test} PRIVATE ${name}_support)
      add_test(NAME ${test} COMMAND ${test} WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
      set_tests_properties(${test} PROPERTIES LABELS "unit;${name}" TIMEOUT 900)
      if(test MATCHES "^test_blob_") # they expect writes to share an fsync, which takes no time if TMPDIR is in memory
        set_tests_properties(${test} PROPERTIES ENVIRONMENT TMPDIR=${CMAKE_BINARY_DIR})
      endif()
    endforeach()
  endif()
endforeach()
target_link_libraries(replication_support PUBLIC store_support)
target_link_libraries(node_support PUBLIC store_support io_support)
add_dependencies(test_maild maild mailctl) # runs them
add_dependencies(test_mailctl mailctl)
add_test(NAME hardened COMMAND ${CMAKE_SOURCE_DIR}/tests/hardened $<TARGET_FILE:maild> $<TARGET_FILE:mailctl>)
add_test(NAME monitoring COMMAND ${CMAKE_SOURCE_DIR}/tests/monitoring $<TARGET_FILE:maild> $<TARGET_FILE:mailctl>)
add_test(NAME web-calendar COMMAND ${CMAKE_SOURCE_DIR}/tests/unit/web/run ${CMAKE_BINARY_DIR})
set_tests_properties(hardened monitoring web-calendar PROPERTIES LABELS unit)
set_tests_properties(hardened PROPERTIES DISABLED ${MERLION_COVERAGE}) # it looks for the instructions that GCC emits
add_executable(spf_ask tests/unit/protocol/spf_ask.c)
target_link_libraries(spf_ask PRIVATE protocol)
add_test(NAME openspf COMMAND ${CMAKE_SOURCE_DIR}/tests/openspf $<TARGET_FILE:spf_ask>)
add_executable(sieve_ask tests/unit/protocol/sieve_ask.c)
target_link_libraries(sieve_ask PRIVATE protocol)
add_test(NAME sieve-differential COMMAND ${CMAKE_SOURCE_DIR}/tests/sieve/run $<TARGET_FILE:sieve_ask>)
add_executable(calendar_ask tests/unit/node/calendar_ask.c)
target_link_libraries(calendar_ask PRIVATE node test_program)
add_test(NAME recurrences COMMAND ${CMAKE_SOURCE_DIR}/tests/recurrences $<TARGET_FILE:calendar_ask>)
set_tests_properties(openspf sieve-differential recurrences PROPERTIES LABELS unit SKIP_RETURN_CODE 77)
foreach(folder deploy dev tests/sim tests/fuzz tests/cost tests/fault tests/cluster bench jepsen-like)
  if(EXISTS ${CMAKE_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
