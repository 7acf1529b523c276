/* The crash context of each thread, and the process's set of blocked keys. Any thread. */
#include "base/crash.h"

#include "base/buf.h"
#include "base/crash_generation.h"
#include "base/err.h"
#include "base/mem.h"

#include <pthread.h>
#include <signal.h>

enum { SIGNAL_STACK_BYTES = 128 * 1024 };

_Thread_local struct crash_context crash_context;

/* ---- signal stacks ---- */

static bool wants_stacks;
static pthread_key_t stack_key;
static _Thread_local bool has_stack;

static void stack_free(void *stack)
{
    (void)sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    mem_free(stack);
}

static void stack_install(void)
{
    stack_t stack;
    has_stack = true;
    if (sigaltstack(NULL, &stack) != 0 || !(stack.ss_flags & SS_DISABLE)) /* a sanitizer has installed one */
        return;
    stack = (stack_t){.ss_sp = mem_alloc(SIGNAL_STACK_BYTES), .ss_size = SIGNAL_STACK_BYTES};
    (void)pthread_setspecific(stack_key, stack.ss_sp);
    (void)sigaltstack(&stack, NULL);
}

void crash_stacks_enable(void)
{
    ENSURE(pthread_key_create(&stack_key, stack_free) == 0);
    wants_stacks = true;
    stack_install();
}

/* ---- the context ---- */

void crash_context_set(const struct crash_context *c)
{
    crash_context = *c;
    if (!has_stack && wants_stacks)
        stack_install();
}

void crash_text(char *out, size_t size, const char *text)
{
    size_t n = 0;
    for (; text && n + 1 < size && text[n]; n++) {
        uint8_t c = (uint8_t)text[n];
        out[n] = (char)(c < ' ' || c > '~' || c == '"' || c == '\\' ? '?' : c);
    }
    out[n] = '\0';
}

/* Never 0. Fingerprints are stored and sent to other nodes, so this function must not change. */
static uint64_t mix(uint64_t a, uint64_t b)
{
    return checksum64_pair(a, b) | 1;
}

static uint64_t mix_text(uint64_t a, const char *text)
{
    return mix(a, checksum64(slice_str(text ? text : "")));
}

static uint64_t client_key(const struct crash_request *r)
{
    return mix_text(mix_text(r->account, r->account ? "" : r->client), r->protocol);
}

static uint64_t command_key(const struct crash_request *r)
{
    return mix_text(mix_text(client_key(r), r->command), r->sender);
}

uint64_t crash_fingerprint(const struct crash_request *r, struct slice arguments)
{
    return mix(command_key(r), checksum64(arguments));
}

static uint64_t subject_of(const struct crash_context *c, enum crash_scope scope)
{
    const struct crash_request *r = &c->request;
    bool has_client = r->protocol && (r->account || r->client[0]);
    switch (scope) {
    case CRASH_CONTENT:
    case CRASH_STRUCTURE:
        return c->message.content;
    case CRASH_HASH:
        return get_le64(c->message.hash.b);
    case CRASH_REQUEST:
        return r->fingerprint;
    case CRASH_COMMAND:
        return has_client && r->command ? command_key(r) : 0;
    case CRASH_CLIENT:
        return has_client ? client_key(r) : 0;
    default:
        return c->script;
    }
}

uint64_t crash_key(const struct crash_context *c, enum crash_scope scope)
{
    uint64_t subject = subject_of(c, scope);
    return subject ? mix(scope, subject) : 0;
}

/* ---- blocks ---- */

static pthread_rwlock_t lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP;
static struct number_map blocked;
static _Atomic bool has_blocks;
_Atomic uint64_t crash_generation;

/* The signal handler takes the lock, so nothing that could wait for a crashed thread, such as free, happens under it. */
void crash_blocks_set(struct number_map *keys)
{
    pthread_rwlock_wrlock(&lock);
    struct number_map old = blocked;
    blocked = *keys;
    has_blocks = blocked.n > 0;
    pthread_rwlock_unlock(&lock);
    number_map_close(&old);
    *keys = (struct number_map){0};
}

bool crash_is_blocked(enum crash_scope scope)
{
    uint64_t key = has_blocks ? crash_key(&crash_context, scope) : 0;
    if (!key)
        return false;
    pthread_rwlock_rdlock(&lock);
    bool found = number_map_get(&blocked, key, NULL);
    pthread_rwlock_unlock(&lock);
    return found;
}

bool crash_message_is_blocked(void)
{
    return crash_is_blocked(CRASH_CONTENT) || crash_is_blocked(CRASH_HASH);
}

bool crash_request_is_blocked(void)
{
    return crash_is_blocked(CRASH_REQUEST) || crash_is_blocked(CRASH_COMMAND) || crash_is_blocked(CRASH_CLIENT);
}
