#include "node/directory/sync/snapshot.h"

#include <ctype.h>
#include <ldap.h>

/* Servers return member values as they were entered: "UID=Ann, DC=example" names the entry "uid=ann,dc=example". */
static struct slice dn_key(struct arena *a, struct slice dn)
{
    char *normal = NULL;
    char *key = arena_str(a, dn);
    if (strpbrk(key, " \\\";") &&
        ldap_dn_normalize(key, LDAP_DN_FORMAT_LDAP, &normal, LDAP_DN_FORMAT_LDAPV3 | LDAP_DN_PRETTY) == LDAP_SUCCESS) {
        struct slice text = slice_str(normal);
        if (normal && text.n <= dn.n)
            memcpy(key, normal, text.n + 1);
        else
            key = arena_str(a, text);
        ldap_memfree(normal);
    }
    for (char *c = key; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return slice_str(key);
}

static struct slice *values_copy(struct arena *a, const struct slice *values, size_t n,
                                 struct slice (*copy)(struct arena *a, struct slice value))
{
    struct slice *copies = n ? arena_alloc(a, n * sizeof *copies) : NULL;
    for (size_t i = 0; i < n; i++)
        copies[i] = copy(a, values[i]);
    return copies;
}

int sync_snapshot_add(struct sync_snapshot *s, const char *dn, bool group, const struct ldap_record *record)
{
    struct arena *a = &s->arena;
    struct sync_entry *e = arena_alloc(a, sizeof *e);
    *e = (struct sync_entry){
        .dn = arena_str(a, slice_str(dn)), .key = dn_key(a, slice_str(dn)), .group = group, .record = *record};
    e->record.id = arena_copy(a, record->id);
    e->record.address = arena_copy(a, record->address);
    e->record.name = arena_copy(a, record->name);
    e->record.password_stamp = arena_copy(a, record->password_stamp);
    e->record.aliases = values_copy(a, record->aliases, record->alias_n, arena_copy);
    e->record.members.values = values_copy(a, record->members.values, record->members.n, dn_key);
    *(s->last ? &s->last->next : &s->first) = e;
    s->last = e;
    s->n++;
    return a->total > SYNC_SNAPSHOT_BYTES_MAX ? ERR_TOOBIG : 0;
}

void sync_snapshot_close(struct sync_snapshot *s)
{
    arena_close(&s->arena);
    *s = (struct sync_snapshot){0};
}
