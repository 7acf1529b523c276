#include "node/groupware/calendar/zone_names.h"

#include "base/mem.h"
#include "protocol/admin/date.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unicode/ucal.h>
#include <unicode/ustring.h>

#define ZONEINFO "/usr/share/zoneinfo/"
#define ZONE_FILES ZONEINFO "[A-Z]*{,/*,/*/*}"
enum { NAME_SIZE = 128 };

struct named_zone {
    char name[NAME_SIZE];
    struct tzif *zone;
};
static struct named_zone *zones;
static size_t zone_n;

static int name_compare(const void *a, const void *b)
{
    return strcasecmp(a, b);
}

/* Replaces an IANA or Windows name by ICU's canonical one. That may be an obsolete name, for which the system has no file. */
static bool canonicalize(char name[NAME_SIZE])
{
    UChar in[NAME_SIZE], out[NAME_SIZE];
    UErrorCode error = U_ZERO_ERROR;
    UBool is_known;
    u_strFromUTF8(in, NAME_SIZE, NULL, name, -1, &error);
    if (U_SUCCESS(error) && ucal_getTimeZoneIDForWindowsID(in, -1, NULL, out, NAME_SIZE, &error) == 0)
        ucal_getCanonicalTimeZoneID(in, -1, out, NAME_SIZE, &is_known, &error);
    u_strToUTF8(name, NAME_SIZE, NULL, out, -1, &error);
    return U_SUCCESS(error);
}

static void zone_load(struct slice name)
{
    struct tzif zone;
    if (name.n >= NAME_SIZE || !tzif_open(name, &zone))
        return;
    struct named_zone *z = &zones[zone_n++];
    *z = (struct named_zone){.zone = memcpy(mem_alloc(sizeof zone), &zone, sizeof zone)};
    memcpy(z->name, name.p, name.n);
    z[1] = *z;
    if (canonicalize(z[1].name) && !time_zone_find(slice_str(z[1].name), (char[TIME_ZONE_MAX]){0}))
        zone_n++;
}

void zone_names_load(void)
{
    glob_t files = {0};
    (void)glob(ZONE_FILES, GLOB_BRACE, NULL, &files);
    zones = mem_alloc((2 * files.gl_pathc + 1) * sizeof *zones);
    for (size_t i = 0; i < files.gl_pathc; i++)
        zone_load(slice_str(files.gl_pathv[i] + strlen(ZONEINFO)));
    globfree(&files);
    qsort(zones, zone_n, sizeof *zones, name_compare);
}

const struct tzif *zone_name_find(struct slice name)
{
    for (; name.n > 0 && name.n < NAME_SIZE; name = slice_from(name, slice_find(name, '/') + 1)) {
        char key[NAME_SIZE] = "";
        memcpy(key, name.p, name.n);
        const struct named_zone *z = bsearch(key, zones, zone_n, sizeof *zones, name_compare);
        if (!z && canonicalize(key))
            z = bsearch(key, zones, zone_n, sizeof *zones, name_compare);
        if (z)
            return z->zone;
    }
    return NULL;
}

void zone_name_iana(struct slice name, struct buf *out)
{
    char key[NAME_SIZE] = "", other[NAME_SIZE];
    glob_t files = {0};
    if (name.n == 0 || name.n >= NAME_SIZE || !canonicalize(memcpy(key, name.p, name.n)))
        return;
    const char *found = time_zone_find(slice_str(key), other) ? key : NULL;
    if (!found)
        (void)glob(ZONE_FILES, GLOB_BRACE, NULL, &files);
    for (size_t i = 0; i < files.gl_pathc && !found; i++) {
        snprintf(other, sizeof other, "%s", files.gl_pathv[i] + strlen(ZONEINFO));
        if (canonicalize(other) && strcmp(other, key) == 0)
            found = files.gl_pathv[i] + strlen(ZONEINFO);
    }
    buf_append_slice(out, slice_str(found));
    globfree(&files);
}
