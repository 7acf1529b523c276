#include "node/identity/directory/sync/snapshot.h"

#include <ctype.h>
#include <ldap.h>
#include <stdlib.h>
#include <utf8proc.h>

/* caseIgnoreMatch (RFC 4518 2.2, 2.3, 2.6.1): case, Unicode normalization and repeated spaces do not count. */
static struct slice name_fold(struct arena *a, char *name)
{
    uint8_t *folded = NULL;
    bool ascii = true;
    size_t n = 0;
    for (const char *c = name; *c; c++) {
        ascii = ascii && (uint8_t)*c < 0x80;
        if (*c != ' ' || n == 0 || name[n - 1] != ' ')
            name[n++] = (char)tolower((unsigned char)*c);
    }
    name[n] = 0;
    const utf8proc_option_t options = UTF8PROC_STABLE | UTF8PROC_COMPOSE | UTF8PROC_COMPAT | UTF8PROC_CASEFOLD;
    if (!ascii && utf8proc_map((const uint8_t *)name, (utf8proc_ssize_t)n, &folded, options) >= 0)
        name = arena_str(a, slice_str((const char *)folded));
    free(folded);
    return slice_str(name);
}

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
    return name_fold(a, key);
}

/* A value of uniqueMember may end with a bit string (RFC 4517 3.3.21): "cn=Ann,dc=example#'01'B". */
static struct slice member_key(struct arena *a, struct slice value)
{
    const uint8_t *uid = value.n ? memmem(value.p, value.n, "#'", 2) : NULL;
    bool has_uid = uid && value.p[value.n - 2] == '\'' && value.p[value.n - 1] == 'B';
    return dn_key(a, has_uid ? slice_first(value, (size_t)(uid - value.p)) : value);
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
    e->record.name = arena_copy(a, record->name);
    e->record.password_stamp = arena_copy(a, record->password_stamp);
    e->record.addresses = values_copy(a, record->addresses, record->address_n, arena_copy);
    e->record.members.values = values_copy(a, record->members.values, record->members.n, member_key);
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
