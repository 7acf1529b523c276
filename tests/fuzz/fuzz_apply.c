/* Random commands, made by the commands' own descriptors: two replicas that cut the same log into different batches
 * give the same answers and the same digest, and a scrub finds nothing. */
#include "base/buf.h"
#include "base/log.h"
#include "store/command.pb-c.h"
#include "store/sieve.h"
#include "tests/fuzz/fuzz_store.h"

enum { ENTRIES_MAX = 24, REPEATED_MAX = 3, LARGE_BYTES = 256 * 1024, LARGE_ONE_IN = 24 };

static const int64_t start_ms = 1700000000000;

struct maker {
    struct fuzz_dice dice;
    struct slice in; /* steers the choices, octet by octet, until it is used up */
    struct arena arena;
    unsigned sieve_depth; /* of the SieveEffects under construction */
    size_t large_left;    /* bytes that long strings and lists may still take */
    unsigned depth;       /* of the message under construction */
    bool is_in_list;      /* in a long one */
};

static uint32_t choose(struct maker *m, uint32_t below)
{
    if (m->in.n == 0)
        return fuzz_roll(&m->dice, below);
    uint8_t c = m->in.p[0];
    m->in = slice_from(m->in, 1);
    return c % below;
}

/* Mostly 0. Otherwise a length at or beside a limit of the store, of which each unit takes `weight` bytes of the input's share. */
static size_t large_size(struct maker *m, size_t weight)
{
    static const size_t limits[] = {20, 64, 100, 189, 246, 254, 400, 502, 510, 512, 1000, 1024, 20000, 65536};
    if (m->is_in_list || choose(m, LARGE_ONE_IN) != 1)
        return 0;
    size_t n = limits[choose(m, sizeof limits / sizeof *limits)] + choose(m, 4) - 1;
    if (n * weight > m->large_left)
        return 0;
    m->large_left -= n * weight;
    return n;
}

/* A word, an address, a domain or a mailbox name of n bytes, which has no other fault than its length. */
static char *long_name_make(struct maker *m, size_t n)
{
    static const struct {
        const char *head, *tail;
        char separator;
    } shapes[] = {{"", "", 'l'},          {"", "@x.test", 'l'}, {"u@", ".test", '.'}, {"", ".test", '.'},
                  {"u+", "@x.test", 'l'}, {"a/", "", '/'},      {"/shared/", "", 'l'}};
    uint32_t shape = choose(m, sizeof shapes / sizeof *shapes);
    char *name = arena_alloc(&m->arena, n + 1);
    for (size_t i = 0; i < n; i++)
        name[i] = i % 50 == 49 ? shapes[shape].separator : 'l';
    memcpy(name, shapes[shape].head, strlen(shapes[shape].head));
    memcpy(name + n - strlen(shapes[shape].tail), shapes[shape].tail, strlen(shapes[shape].tail) + 1);
    return name;
}

/* Few names and numbers, so that commands meet. */
static char *name_make(struct maker *m, const char *field)
{
    static const char *const names[] = {"INBOX",    "a",          "a/b",     "a/c",  "d",        "u@x.test", "v@x.test",
                                        "x.test",   "y.test",     "$Junk",   "key",  "w@y.test", "",         "inbox",
                                        "\xc3\xa9", "u+d@x.test", "@x.test", "a//b", "\xff",     "INBOX/s"};
    size_t n = large_size(m, 1);
    if (n)
        return long_name_make(m, n);
    if (strstr("destination domain", field) && choose(m, 8))
        return arena_str(&m->arena, slice_str(names[7 + choose(m, 2)]));
    if (strstr("address members", field) && choose(m, 2))
        return arena_str(&m->arena, slice_str(names[5 + choose(m, 2)]));
    return arena_str(&m->arena, slice_str(names[choose(m, sizeof(names) / sizeof(names[0]))]));
}

/* Fields that must agree with others before a command gets far: mostly few values. */
static const struct {
    const char *name;
    uint32_t first, n;
} steered[] = {{"node", 1, 2},
               {"boot", 1, 2},
               {"item", 1, 4},
               {"items", 1, 4},
               {"leg", 1, 2},
               {"attempt", 1, 2},
               {"notify", 0, 9},
               {"recipients", 0, 2},
               {"skip", 0, 2},
               {"accounts", 1, 2},
               {"account", 0, 3},
               {"size", 100, 2},
               {"destination_max", 0, 3},
               {"max", 1, 3}};

static uint64_t number_make(struct maker *m, const char *name)
{
    for (size_t i = 0; i < sizeof steered / sizeof steered[0]; i++)
        if (strcmp(name, steered[i].name) == 0 && choose(m, 8))
            return steered[i].first + choose(m, steered[i].n);
    static const uint64_t extremes[] = {INT32_MAX, 0xf0000000, UINT32_MAX, UINT64_C(1) << 40, INT64_MAX, UINT64_MAX};
    uint32_t roll = choose(m, 20);
    if (roll < 17)
        return roll < 14 ? roll : (uint64_t)roll << 7;
    uint64_t extreme = extremes[choose(m, sizeof extremes / sizeof *extremes)];
    return extreme + choose(m, 3) - 1;
}

static void message_fill(struct maker *m, ProtobufCMessage *message);

/* An owner is valid only with exactly one field. */
static void owner_fill(struct maker *m, Merlion__AttributeOwner *owner)
{
    uint32_t kind = choose(m, 4);
    owner->cluster = kind == 0;
    if (kind == 1)
        owner->account = number_make(m, "account");
    else if (kind == 2)
        owner->domain = name_make(m, "destination");
    else if (kind == 3)
        owner->alias = name_make(m, "alias");
}

static ProtobufCMessage *message_make(struct maker *m, const ProtobufCMessageDescriptor *d)
{
    ProtobufCMessage *message = arena_alloc(&m->arena, d->sizeof_message);
    protobuf_c_message_init(d, message);
    m->depth++;
    m->sieve_depth += d == &merlion__sieve_effects__descriptor;
    if (d == &merlion__attribute_owner__descriptor && choose(m, 8))
        owner_fill(m, (Merlion__AttributeOwner *)message);
    else
        message_fill(m, message);
    m->depth--;
    m->sieve_depth -= d == &merlion__sieve_effects__descriptor;
    return message;
}

static ProtobufCBinaryData bytes_make(struct maker *m, const ProtobufCFieldDescriptor *f)
{
    size_t n = large_size(m, 1);
    if (n)
        return (ProtobufCBinaryData){n, (uint8_t *)long_name_make(m, n)};
    n = strstr("hash blob", f->name) && choose(m, 16) ? BODY_HASH_SIZE : choose(m, 9);
    if (strcmp(f->name, "key") == 0 && choose(m, 16))
        n = SIEVE_KEY_SIZE;
    uint8_t *p = arena_alloc(&m->arena, n + 1);
    memset(p, (int)choose(m, 4), n);
    return (ProtobufCBinaryData){n, p};
}

/* Times about those of the commands: what is due, and leases that have not run out. */
static bool is_time(const ProtobufCFieldDescriptor *f)
{
    size_t n = strlen(f->name);
    return n > 3 && strcmp(f->name + n - 3, "_ms") == 0;
}

static void value_make(struct maker *m, const ProtobufCFieldDescriptor *f, void *at)
{
    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        *(ProtobufCMessage **)at = message_make(m, f->descriptor);
        break;
    case PROTOBUF_C_TYPE_STRING:
        *(char **)at = name_make(m, f->name);
        break;
    case PROTOBUF_C_TYPE_BYTES:
        *(ProtobufCBinaryData *)at = bytes_make(m, f);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        *(protobuf_c_boolean *)at = (protobuf_c_boolean)choose(m, 2);
        break;
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_FIXED64:
        *(uint64_t *)at = is_time(f) && choose(m, 4) ? (uint64_t)start_ms + choose(m, 40) : number_make(m, f->name);
        break;
    default:
        *(uint32_t *)at = (uint32_t)(f->type == PROTOBUF_C_TYPE_ENUM ? choose(m, 4) : number_make(m, f->name));
    }
}

static size_t size_of(const ProtobufCFieldDescriptor *f)
{
    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
    case PROTOBUF_C_TYPE_STRING:
        return sizeof(void *);
    case PROTOBUF_C_TYPE_BYTES:
        return sizeof(ProtobufCBinaryData);
    case PROTOBUF_C_TYPE_BOOL:
        return sizeof(protobuf_c_boolean);
    case PROTOBUF_C_TYPE_UINT64:
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_FIXED64:
        return 8;
    default:
        return 4;
    }
}

/* Sieve effects contain deliveries, so they must be rare and shallow. These mostly lack what would refuse the command. */
static bool is_left_out(struct maker *m, const char *name)
{
    if (m->depth == 0 && strstr("actor guard object term schedule", name))
        return choose(m, 8) != 0;
    if (m->is_in_list && strstr("journal notices sieve", name))
        return true;
    if (strstr("journal submitted warns", name) && choose(m, 4) != 0)
        return true;
    if (strcmp(name, "attributes") == 0) /* a bad one would refuse the domain, user or alias */
        return choose(m, 4) != 0;
    if (strcmp(name, "sieve") == 0 || strcmp(name, "sieve_bodies") == 0)
        return m->sieve_depth > 1 || choose(m, 4) != 0;
    return m->sieve_depth > 0 && strstr("journal fingerprint submitter warns body", name) && choose(m, 16) != 0;
}

/* A long list repeats its first values, because one bad value among many would refuse the command. */
static void values_make(struct maker *m, const ProtobufCFieldDescriptor *f, uint8_t *values, size_t n)
{
    const bool was_in_list = m->is_in_list;
    const size_t different = n > REPEATED_MAX ? 1 + choose(m, 2) : n;
    m->is_in_list |= n > REPEATED_MAX;
    for (size_t i = 0; i < n; i++)
        if (i < different)
            value_make(m, f, values + i * size_of(f));
        else
            memcpy(values + i * size_of(f), values + (i - different) * size_of(f), size_of(f));
    m->is_in_list = was_in_list;
}

static void message_fill(struct maker *m, ProtobufCMessage *message)
{
    const ProtobufCMessageDescriptor *d = message->descriptor;
    for (unsigned i = 0; i < d->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &d->fields[i];
        uint8_t *at = (uint8_t *)message + f->offset;
        if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) || is_left_out(m, f->name)) {
            continue;
        } else if (f->label == PROTOBUF_C_LABEL_REPEATED) {
            size_t large = large_size(m, f->type == PROTOBUF_C_TYPE_MESSAGE ? 200 : 10);
            size_t n = large ? large : choose(m, REPEATED_MAX + 1);
            uint8_t *values = arena_alloc(&m->arena, n * size_of(f) + 1);
            values_make(m, f, values, n);
            *(size_t *)(void *)((uint8_t *)message + f->quantifier_offset) = n;
            *(void **)(void *)at = values;
        } else if (f->type != PROTOBUF_C_TYPE_MESSAGE || choose(m, 16) != 0) {
            value_make(m, f, at);
        }
    }
}

/* A node proposes no larger one. */
static void command_add(struct buf *entry, const Merlion__Command *c)
{
    size_t n = merlion__command__get_packed_size(c);
    if (n > COMMAND_MAX)
        return;
    uint8_t *packed = mem_alloc(n);
    entry_add(entry, slice_make(packed, merlion__command__pack(c, packed)));
    mem_free(packed);
}

/* A command with one operation chosen; ids and times mostly rise. */
static void command_make(struct maker *m, uint32_t seq, struct buf *entry)
{
    Merlion__Command c = MERLION__COMMAND__INIT;
    message_fill(m, &c.base);
    unsigned first_op = 0; /* behind what every command has */
    while (!(c.base.descriptor->fields[first_op].flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
        first_op++;
    const ProtobufCFieldDescriptor *f =
        &c.base.descriptor->fields[first_op + choose(m, c.base.descriptor->n_fields - first_op)];
    *(uint32_t *)(void *)((uint8_t *)&c + f->quantifier_offset) = f->id;
    *(ProtobufCMessage **)(void *)((uint8_t *)&c + f->offset) = message_make(m, f->descriptor);
    /* A format that this build lacks ends the process, rightly. */
    if (c.op_case == MERLION__COMMAND__OP_FORMAT_RAISE)
        c.format_raise->format %= store_format_newest + 1;
    if (c.op_case == MERLION__COMMAND__OP_MEMBER_SET)
        c.member_set->format_max %= store_format_newest + 1;
    if (c.id && choose(m, 8)) {
        c.id->node = 1 + choose(m, 2);
        c.id->boot = 1;
        c.id->seq = seq;
    }
    /* The time is that of a node's clock, whatever the command's source. */
    c.time_ms = choose(m, 8) ? start_ms + seq : c.time_ms % (2 * start_ms);
    command_add(entry, &c);
}

/* Years later, Upkeep reads and removes what has expired. */
static void epilogue(struct buf *entry, uint64_t steps)
{
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    id.node = 8;
    c.id = &id;
    c.time_ms = 3 * start_ms;
    c.op_case = MERLION__COMMAND__OP_UPKEEP;
    c.upkeep = &upkeep;
    entry_begin(entry);
    for (id.seq = 1; id.seq <= steps; id.seq++)
        command_add(entry, &c);
    entry_end(entry);
}

/* What every log begins with, so that random commands find something to work on. */
static void prologue(struct buf *entry, uint32_t format)
{
    static const char *const users[] = {"u@x.test", "v@x.test"};
    Merlion__RequestId id = MERLION__REQUEST_ID__INIT;
    Merlion__DomainAdd domain = MERLION__DOMAIN_ADD__INIT;
    Merlion__Command c = MERLION__COMMAND__INIT;
    id.node = 9;
    id.boot = 1;
    c.id = &id;
    c.time_ms = start_ms;
    domain.name = (char *)(uintptr_t) "x.test";
    id.seq = 1;
    c.op_case = MERLION__COMMAND__OP_DOMAIN_ADD;
    c.domain_add = &domain;
    entry_begin(entry);
    command_add(entry, &c);
    for (size_t i = 0; i < 2; i++) {
        Merlion__UserAdd user = MERLION__USER_ADD__INIT;
        user.address = (char *)(uintptr_t)users[i];
        user.password = (char *)(uintptr_t) "x";
        c.op_case = MERLION__COMMAND__OP_USER_ADD;
        c.user_add = &user;
        id.seq++;
        command_add(entry, &c);
    }
    Merlion__MemberSet member = MERLION__MEMBER_SET__INIT;
    member.id = 9;
    member.format_max = format;
    c.op_case = MERLION__COMMAND__OP_MEMBER_SET;
    c.member_set = &member;
    id.seq++;
    command_add(entry, &c);
    Merlion__EmailIndex index = MERLION__EMAIL_INDEX__INIT;
    index.account = 1;
    c.op_case = MERLION__COMMAND__OP_EMAIL_INDEX;
    c.email_index = &index;
    id.seq++;
    command_add(entry, &c);
    entry_end(entry);
}

static void on_result(void *arg, struct request_id id, uint64_t modseq, struct slice result)
{
    struct buf *out = arg;
    buf_put_u64(out, id.seq);
    buf_put_u64(out, modseq);
    buf_put_bytes(out, result);
}

static void on_changed(void *arg, const struct store_change *c)
{
    (void)arg, (void)c;
}
static void on_referenced(void *arg, const struct body_hash *hash, int64_t time_ms, struct slice record)
{
    (void)arg, (void)hash, (void)time_ms, (void)record;
}
static void on_freed(void *arg, const struct body_hash *hash)
{
    (void)arg, (void)hash;
}
static void on_cluster(void *arg)
{
    (void)arg;
}

/* Applies the log in batches of `batch` entries. */
static struct sum128 replay(struct buf *log, size_t n, size_t batch, struct buf *results)
{
    struct fuzz_store f;
    struct store_position p;
    fuzz_store_open(&f);
    struct store_events events = {.arg = results,
                                  .result = on_result,
                                  .changed = on_changed,
                                  .body_referenced = on_referenced,
                                  .body_freed = on_freed,
                                  .cluster_changed = on_cluster};
    store_set_events(f.store, &events);
    for (size_t i = 0; i < n; i++) {
        if (i % batch == 0)
            ENSURE(store_batch_begin(f.store) == 0);
        ENSURE(store_apply(f.store, i + 1, 1, buf_slice(&log[i])) == 0);
        if ((i + 1) % batch == 0 || i + 1 == n)
            ENSURE(store_batch_commit(f.store) == 0);
    }
    struct sum128 scrubbed;
    ENSURE(store_scrub(f.store, &scrubbed) == 0);
    store_position(f.store, &p);
    ENSURE(p.index == n);
    fuzz_store_close(&f);
    return p.digest;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct maker m = {.in = slice_make(data, n), .large_left = LARGE_BYTES};
    struct buf log[ENTRIES_MAX + 2] = {0}, one = {0}, other = {0};
    log_set_level(getenv("FUZZ_VERBOSE") ? LOG_DEBUG : LOG_ERROR + 1);
    m.dice = fuzz_dice_take(&m.in);
    prologue(&log[0], store_format_newest - (choose(&m, 2) ? 0 : choose(&m, store_format_newest)));
    size_t entries = 1;
    for (uint32_t seq = 1; entries <= ENTRIES_MAX && (m.in.n > 0 || entries == 1); entries++) {
        entry_begin(&log[entries]);
        for (uint32_t commands = 1 + choose(&m, 3); commands > 0; commands--)
            command_make(&m, seq++, &log[entries]);
        entry_end(&log[entries]);
    }
    epilogue(&log[entries++], 8);
    struct sum128 a = replay(log, entries, 1, &one);
    struct sum128 b = replay(log, entries, 1 + fuzz_roll(&m.dice, ENTRIES_MAX), &other);
    ENSURE(a.lo == b.lo && a.hi == b.hi);
    ENSURE(slice_eq(buf_slice(&one), buf_slice(&other)));
    for (size_t i = 0; i < entries; i++)
        buf_close(&log[i]);
    buf_close(&one);
    buf_close(&other);
    arena_close(&m.arena);
    return 0;
}
