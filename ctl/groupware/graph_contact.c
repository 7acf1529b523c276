/* Graph's contact resource as vCard 3. */
#include "base/civil.h"
#include "base/hash.h"
#include "base/json.h"
#include "ctl/groupware/graph_convert.h"
#include "protocol/interchange/card.h"

#include <inttypes.h>
#include <stdio.h>

enum { PARTS_MAX = 7 };

#define ADDRESS_PARTS                                                                                                  \
    {                                                                                                                  \
        "", "", "street", "city", "state", "postalCode", "countryOrRegion"                                             \
    }
static const struct field {
    const char *property, *types;
    const char *member; /* a value or a list of them; NULL: the contact */
    const char *parts[PARTS_MAX];
} fields[] = {
    {"FN", "", "displayName", {0}},
    {"N", "", NULL, {"surname", "givenName", "middleName", "title", "generation"}},
    {"NICKNAME", "", "nickName", {0}},
    {"X-PHONETIC-FIRST-NAME", "", "yomiGivenName", {0}},
    {"X-PHONETIC-LAST-NAME", "", "yomiSurname", {0}},
    {"ORG", "", NULL, {"companyName", "department"}},
    {"TITLE", "", "jobTitle", {0}},
    {"ROLE", "", "profession", {0}},
    {"EMAIL", "INTERNET", "emailAddresses", {"address"}},
    {"TEL", "CELL", "mobilePhone", {0}},
    {"TEL", "WORK", "businessPhones", {0}},
    {"TEL", "HOME", "homePhones", {0}},
    {"ADR", "WORK", "businessAddress", ADDRESS_PARTS},
    {"ADR", "HOME", "homeAddress", ADDRESS_PARTS},
    {"ADR", "", "otherAddress", ADDRESS_PARTS},
    {"URL", "WORK", "businessHomePage", {0}},
    {"IMPP", "", "imAddresses", {0}},
    {"NOTE", "", "personalNotes", {0}},
    {"X-MS-SPOUSE", "", "spouseName", {0}},
    {"X-MS-CHILD", "", "children", {0}},
    {"X-MS-MANAGER", "", "manager", {0}},
    {"X-MS-ASSISTANT", "", "assistantName", {0}},
    {"X-MS-OFFICE", "", "officeLocation", {0}},
};

void graph_categories_add(struct ical_node *component, const json_t *object)
{
    const json_t *names = json_object_get(object, "categories");
    AUTO_BUF list = {};
    for (size_t i = 0; i < json_array_size(names); i++) {
        buf_append_str(&list, i ? "," : "");
        ical_escape(json_slice_at(names, i), &list);
    }
    if (buf_len(&list))
        ical_add(component, "CATEGORIES", buf_slice(&list));
}

static void value_add(struct ical_node *card, const struct field *f, const json_t *value)
{
    struct slice parts[PARTS_MAX] = {slice_str(json_string_value(value))};
    size_t n = 0;
    for (; n < PARTS_MAX && f->parts[n]; n++)
        parts[n] = slice_str(json_get_text(value, f->parts[n]));
    card_add(card, f->property, f->types, parts, n ? n : 1);
}

struct ical_node *graph_contact_convert(struct arena *a, const json_t *contact)
{
    struct ical_node *card = card_new(a);
    char text[32];
    snprintf(text, sizeof text, "graph-%016" PRIx64, checksum64(slice_str(json_get_text(contact, "id"))));
    ical_add(card, "UID", slice_str(text));
    for (const struct field *f = fields; f < fields + sizeof fields / sizeof fields[0]; f++) {
        const json_t *value = f->member ? json_object_get(contact, f->member) : contact;
        value_add(card, f, value);
        for (size_t i = 0; i < json_array_size(value); i++)
            value_add(card, f, json_array_get(value, i));
    }
    int64_t birthday_s;
    if (graph_time_read(json_get_text(contact, "birthday"), &birthday_s)) {
        const struct civil_date d = civil_date_of_day(graph_nearest_day(birthday_s));
        snprintf(text, sizeof text, "%04d-%02d-%02d", d.year % 10000, d.month % 100, d.day % 100);
        ical_add(card, "BDAY", slice_str(text));
    }
    graph_categories_add(card, contact);
    card_names_complete(card);
    return card;
}
