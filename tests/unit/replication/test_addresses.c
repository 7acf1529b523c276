/* The resolver's memory, its file, and overrides of members' addresses. getaddrinfo is replaced. */
#include "replication/addresses.h"

#include "io/resolver.h"
#include "tests/unit/support_folder.h"

#include <netdb.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

static _Atomic int lookup_status;
static _Atomic unsigned lookups;
static sem_t release;

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    static struct sockaddr_in address = {.sin_family = AF_INET};
    static struct addrinfo one = {.ai_addr = (struct sockaddr *)&address, .ai_addrlen = sizeof address};
    (void)service, (void)hints;
    lookups++;
    if (strcmp(name, "slow.test") == 0)
        sem_wait(&release);
    *found = &one;
    return lookup_status;
}

void freeaddrinfo(struct addrinfo *found)
{
    (void)found;
}

/* Asks until the previous answer is no longer fresh. */
static struct resolver_answer answer_after(const char *host, int status)
{
    struct resolver_answer a;
    unsigned before = lookups;
    lookup_status = status;
    for (;; usleep(10000)) {
        resolver_wait(host, (struct resolver_wait_options){.patient = true}, &a);
        if (lookups != before)
            return a;
    }
}

static void only_a_denial_ends_an_ordinary_name(void **state)
{
    (void)state;
    assert_null(answer_after("ldap.test", 0).error);
    struct resolver_answer a = answer_after("ldap.test", EAI_AGAIN);
    assert_int_equal(a.n, 1);
    assert_string_equal(a.error, gai_strerror(EAI_AGAIN));
    assert_int_equal(answer_after("ldap.test", EAI_NONAME).n, 0);
}

static void answered(void *arg, const struct resolver_answer *a)
{
    *(unsigned *)arg += a->n;
}

static void requests_share_a_lookup_that_holds_no_loop(void **state)
{
    uv_loop_t loop;
    unsigned answers = 0, before = lookups;
    (void)state;
    lookup_status = 0;
    sem_init(&release, 0, 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    struct resolver_request *canceled = resolver_start(&loop, "slow.test", answered, &answers);
    resolver_cancel(&canceled);
    uv_run(&loop, UV_RUN_DEFAULT);
    for (int i = 0; i < 100; i++)
        resolver_start(&loop, "slow.test", answered, &answers);
    sem_post(&release);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(answers, 100);
    assert_int_equal(lookups - before, 1);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static void the_file_has_a_fixed_format(void **state)
{
    static const char golden[] = "addresses 1\nmail1.test 192.0.2.1 2001:db8::1\n";
    const char *data = folder_make();
    struct buf text = {0};
    (void)state;
    assert_int_equal(mkdir(path_in(data, "node"), 0700), 0);
    assert_int_equal(peer_addresses_save(data, slice_str(golden), NULL), 0);
    peer_addresses_load(data);
    struct resolver_answer a = answer_after("mail1.test", EAI_NONAME);
    peer_addresses_add(&text, "mail1.test", &a);
    assert_true(slice_eq(buf_slice(&text), slice_str(golden)));
    buf_close(&text);
    folder_remove(data);
}

static void overrides_match_whole_names(void **state)
{
    static const char *const rows[][2] = {{"n1", "[::1]:2"}, {"n10", "a:1"}, {"n", "old:1"}, {"", "old:1"}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        assert_true(slice_eq(peer_address("n10=a:1  n1=[::1]:2", slice_str(rows[i][0]), slice_str("old:1")),
                             slice_str(rows[i][1])));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_denial_ends_an_ordinary_name),
        cmocka_unit_test(requests_share_a_lookup_that_holds_no_loop),
        cmocka_unit_test(the_file_has_a_fixed_format),
        cmocka_unit_test(overrides_match_whole_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
