/* Previews of the operations that make a user a leaver or a shared mailbox. Compute threads. */
#include "base/json.h"
#include "base/utc.h"
#include "node/admin/common/leaver_record.h"
#include "node/admin/preview/effects.h"
#include "node/identity/sharing/room.h"
#include "node/groupware/scheduling/leavers.h"

static const struct effect deleted = {"deletion-scheduled", "Mail is deleted at the chosen time", "user", "users"};

void preview_overdue_leaver(struct preview *p, const struct store_account *a, bool export_is_settled)
{
    static const struct effect e = {"leaver-deleted", "The leaver's deletion is due: account and mail are deleted now",
                                    "user", "users"};
    json_auto_t *record = leaver_record_get(p->view, a->id);
    int64_t delete_ms = json_get_int(record, "delete_ms");
    if (export_is_settled)
        json_object_del(record, "export");
    if (delete_ms && delete_ms <= p->now_ms && !leaver_deletion_obstacle(p->view, a, record))
        preview_add(p, &e, a->address, a->messages, a->used_bytes);
}

void preview_meetings(struct preview *p, const struct store_account *a, const struct effect *ordinary,
                      const struct effect *private)
{
    char when[UTC_TEXT_SIZE];
    json_auto_t *found = leaver_meetings_list(p->services, a->id, room_get(p->view, a->id, NULL));
    if (!found)
        p->rows = PREVIEW_ROWS_MAX + 1; /* the preview is incomplete */
    JSON_EACH(m, found)
        preview_add(p, json_get_bool(m, "private") ? private : ordinary,
                    slice_str(utc_text(json_get_int(m, "next_ms"), UTC_MINUTE, when)), 0, 0);
}

static void leave_count(struct preview *p)
{
    static const struct effect handed = {"meetings-handed-over", "Guests are invited anew by the colleague", "meeting",
                                         "meetings"};
    static const struct effect canceled = {"meetings-canceled", "Future meetings are canceled", "meeting", "meetings"};
    struct store_account a;
    struct slice when = preview_argument(p, "delete_after");
    if (!preview_account(p, "address", &a))
        return;
    preview_state(p, &a, ACCOUNT_NO_LOGIN);
    if (when.n && !slice_eq(when, SLICE_LITERAL("never")))
        preview_add(p, &deleted, a.address, a.messages, a.used_bytes);
    if (!when.n && (admin_arg_bool(p->request, "no_export") || admin_arg_bool(p->request, "export_saved")))
        preview_overdue_leaver(p, &a, true);
    bool hands = preview_argument(p, "hand_meetings_to").n > 0;
    if (hands || admin_arg_bool(p->request, "cancel_meetings"))
        preview_meetings(p, &a, hands ? &handed : &canceled, &canceled);
}
ADMIN_PREVIEW(leave, leave_count)

static void conversion_count(struct preview *p)
{
    struct store_account a;
    if (admin_arg_bool(p->request, "convert") && preview_account(p, "address", &a))
        preview_state(p, &a, ACCOUNT_NO_LOGIN);
}
ADMIN_PREVIEW(shared_conversion, conversion_count)
