/* Vacation replies in an accounts file: {"vacation": ADDRESS, "text": TEXT, ...}. A line is the whole reply, and an empty
 * text removes it. Replies are temporary and usually set by command, so --prune leaves them alone. */
#include "node/admin/bulk/apply_type.h"
#include "node/admin/dates.h"
#include "node/admin/sieve/script_owner.h"
#include "node/admin/sieve/set_by.h"
#include "node/admin/sieve/vacation.h"
#include "node/core/settings/settings.h"

static Merlion__Command *set_command(const struct apply_change *change, struct store_view *v, struct arena *arena)
{
    struct named_owner user;
    return script_owner_find(v, change->subject, &user) == 0 ? vacation_command(arena, user.id.account, change->data)
                                                             : NULL;
}

static bool is_same(const struct store_vacation *a, const struct store_vacation *b)
{
    return slice_eq(a->text, b->text) && slice_eq(a->subject, b->subject) && a->from_ms == b->from_ms &&
           a->until_ms == b->until_ms && a->interval_s == b->interval_s && a->by_user == b->by_user;
}

/* If the file sets the zone, its dates are in that one, so that applying it twice changes nothing. */
static struct slice zone_of(const struct apply *a, struct store_view *v)
{
    const struct apply_item *i = apply_find(a, APPLY_SETTING, slice_str(setting_name(SETTING_TIME_ZONE)));
    return i ? slice_str(i->value[0] ? i->value : "UTC") : setting_value(v, SETTING_TIME_ZONE);
}

static void vacation_plan(struct apply *a, struct store_view *v, const struct apply_line *line)
{
    struct store_vacation *wanted = arena_alloc(&a->arena, sizeof *wanted), is;
    const char *address = apply_line_user(a, v, line, line->name);
    struct named_owner user;
    struct store_sieve s;
    struct err_detail e;
    AUTO_BUF period = {};

    if (!address || !apply_line_declare(a, line, "the vacation reply", address))
        return;
    const struct slice zone = zone_of(a, v);
    if (!admin_date_localize(line->object, "from", false, zone) ||
        !admin_date_localize(line->object, "until", true, zone)) {
        apply_wrong(a, line->number, "%s: " ADMIN_ZONE_UNKNOWN, address);
        return;
    }
    if (vacation_parse(line->object, wanted, &e) != 0 || set_by_parse(line->object, &wanted->by_user, &e) != 0) {
        apply_wrong(a, line->number, "%s: %s", address, e.text);
        return;
    }
    bool exists = script_owner_find(v, address, &user) == 0 && store_sieve_get(v, &user.id, &s) == 0 && s.vacation &&
                  store_vacation_get(v, s.vacation, &is) == 0;
    if (exists ? is_same(wanted, &is) : wanted->text.n == 0)
        return;
    const struct apply_change change = {.verb = "user vacation",
                                        .subject = address,
                                        .detail = wanted->text.n ? NULL : "off",
                                        .line = line->number,
                                        .command = set_command,
                                        .data = wanted};
    vacation_period_describe(wanted, &period);
    if (wanted->by_user && wanted->text.n)
        buf_append_str(&period, ", set by the user");
    apply_change_add(a, &change, "%c vacation %s%s",
                     wanted->text.n == 0 ? '-'
                     : exists            ? '~'
                                         : '+',
                     address, buf_terminate(&period));
}

static bool owner_write(void *arg, const struct store_sieve *s)
{
    const struct apply_walk *w = arg;
    struct store_vacation vacation;

    if (s->vacation && store_vacation_get(w->v, s->vacation, &vacation) == 0) {
        json_t *object = json_pack("{s:o}", "vacation", admin_text(script_owner_name(w->v, &s->owner)));
        vacation_fields_add(&vacation, setting_value(w->v, SETTING_TIME_ZONE), object);
        if (vacation.by_user)
            json_object_set_new(object, "set_by", json_string(set_by_name(true)));
        apply_line_write(w->a, object);
    }
    return true;
}

static void vacations_write(struct apply *a, struct store_view *v)
{
    store_sieve_each(v, NULL, owner_write, &(struct apply_walk){a, v});
}

static const struct apply_field fields[] = {{"text", JSON_STRING, true},
                                            {"subject", JSON_STRING, false},
                                            {"from", JSON_STRING, false},
                                            {"until", JSON_STRING, false},
                                            {"interval", JSON_STRING, false},
                                            {"set_by", JSON_STRING, false},
                                            {0}};

const struct apply_type apply_vacation_type = {"vacation", fields, vacation_plan, NULL, vacations_write};
