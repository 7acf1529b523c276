# The simulation: the production code of replication/ and store/ above an edge of our own. The layers' archives come by
# file name, without what they link: neither libuv nor a member that the edge replaces can slip in unnoticed (the link
# fails). Calls to the kernel, to threads and to the clock are wrapped; what is in `never` must not be called at all.
set(threads pthread_create pthread_join pthread_self pthread_setname_np
    pthread_mutex_init pthread_mutex_destroy pthread_mutex_lock pthread_mutex_trylock pthread_mutex_unlock
    pthread_cond_init pthread_cond_destroy pthread_cond_wait pthread_cond_timedwait pthread_cond_signal
    pthread_cond_broadcast pthread_rwlock_init pthread_rwlock_destroy pthread_rwlock_rdlock pthread_rwlock_wrlock
    pthread_rwlock_unlock sem_init sem_destroy sem_post sem_wait usleep nanosleep sleep
    time poll clock_gettime getrandom RAND_bytes)
# Wrapped, and not defined: a reference is an error of the linker.
set(never pthread_detach pthread_cancel pthread_kill pthread_exit pthread_barrier_wait pthread_spin_lock
    pthread_mutex_timedlock pthread_mutex_clocklock pthread_cond_clockwait pthread_rwlock_tryrdlock
    pthread_rwlock_trywrlock pthread_rwlock_timedrdlock pthread_rwlock_timedwrlock sem_trywait sem_timedwait
    sem_clockwait sched_yield clock_nanosleep rand srand random srandom rand_r drand48 arc4random getentropy
    thrd_create mtx_lock cnd_wait epoll_wait epoll_pwait epoll_create1 eventfd timerfd_create gettid
    gettimeofday select pselect ppoll)
# What other parts wrap: disk*.c files and LMDB, check_hook.c what the checks listen to.
include(disk.cmake OPTIONAL)
include(check.cmake OPTIONAL)
set(wrap)
foreach(symbol ${threads} ${never})
  list(APPEND wrap "LINKER:--wrap=${symbol}")
endforeach()
set(wrap_disk)
foreach(symbol ${SIM_DISK_WRAP})
  list(APPEND wrap_disk "LINKER:--wrap=${symbol}")
endforeach()
set(wrap_sim)
foreach(symbol ${SIM_DISK_WRAP} ${SIM_CHECK_WRAP})
  list(APPEND wrap_sim "LINKER:--wrap=${symbol}")
endforeach()

set(kernel co.c random.c run.c thread.c time.c uv.c wake.c)
set(below $<TARGET_FILE:base> PkgConfig::SSL PkgConfig::XXH)

file(GLOB tests CONFIGURE_DEPENDS selftest*.c)
list(FILTER tests EXCLUDE REGEX "selftest_edge")
add_executable(sim_selftest ${tests} ${kernel})
add_dependencies(sim_selftest base io)
target_link_libraries(sim_selftest PRIVATE options $<TARGET_FILE:io> ${below} PkgConfig::CMOCKA)
target_link_options(sim_selftest PRIVATE ${wrap})
add_test(NAME sim_selftest COMMAND sim_selftest WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
set_tests_properties(sim_selftest PROPERTIES LABELS "unit;sim" TIMEOUT 60)

# The edge's: disks, log, links, with what of the product lies on them.
file(GLOB tests CONFIGURE_DEPENDS selftest_edge*.c)
file(GLOB edge CONFIGURE_DEPENDS disk*.c log*.c net*.c)
add_executable(sim_selftest_edge ${tests} ${edge} identity.c ${kernel})
add_dependencies(sim_selftest_edge replication io store base command)
target_link_libraries(sim_selftest_edge PRIVATE options $<TARGET_FILE:replication> $<TARGET_FILE:io>
                      $<TARGET_FILE:store> ${below} command PkgConfig::RAFT ${LMDB_LIBRARY} PkgConfig::LZ4
                      PkgConfig::UTF8 PkgConfig::CMOCKA)
target_link_options(sim_selftest_edge PRIVATE ${wrap} ${wrap_disk})
add_test(NAME sim_selftest_edge COMMAND sim_selftest_edge WORKING_DIRECTORY ${CMAKE_BINARY_DIR})
set_tests_properties(sim_selftest_edge PROPERTIES LABELS "unit;sim" TIMEOUT 120)

file(GLOB all CONFIGURE_DEPENDS *.c *.h)
list(FILTER all EXCLUDE REGEX "/selftest")
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/main.c)
  add_executable(sim ${all})
  add_dependencies(sim replication io store base command)
  target_link_libraries(sim PRIVATE options $<TARGET_FILE:replication> $<TARGET_FILE:io> $<TARGET_FILE:store>
                        ${below} command PkgConfig::RAFT ${LMDB_LIBRARY} PkgConfig::LZ4 PkgConfig::UTF8)
  # All symbols are found before the first seed is forked, not in each.
  target_link_options(sim PRIVATE ${wrap} ${wrap_sim} LINKER:-z,now)
endif()
