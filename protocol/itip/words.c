#include "protocol/itip/words.h"

#include "base/civil.h"
#include "protocol/ical/rule.h"
#include "protocol/mime/compose.h"

enum { TITLE_MAX = 300, DETAIL_MAX = 300 };

struct text {
    enum itip_language language;
    struct buf *out;
};

static void say(const struct text *x, const char *english, const char *chinese)
{
    buf_append_str(x->out, x->language == ITIP_CHINESE ? chinese : english);
}

static void line_write(const struct text *x, const char *english, const char *chinese, struct slice value)
{
    if (value.n == 0)
        return;
    say(x, english, chinese);
    buf_append_slice(x->out, value);
    buf_append_byte(x->out, '\n');
}

static void title_write(const struct text *x, const struct ical_node *entry)
{
    struct slice summary = ical_text(ical_property(entry, "SUMMARY"));
    if (summary.n == 0)
        say(x, "(no title)", "（无标题）");
    mime_line_write(summary, TITLE_MAX, x->out);
}

/* ---- the warning of an impostor ---- */

static const char *const warnings[] = {[ITIP_ENGLISH] = "[Possible impostor] ", [ITIP_CHINESE] = "[疑似冒充] "};

static size_t warning_length(const struct ical_node *title)
{
    for (size_t i = 0; title && i < sizeof warnings / sizeof *warnings; i++)
        if (slice_istarts(title->value, slice_str(warnings[i])))
            return strlen(warnings[i]);
    return 0;
}

struct itip_meeting *itip_warning_add(struct itip *t, const struct itip_meeting *m, enum itip_language language)
{
    struct ical_node *top = ical_clone(t->arena, m->top);
    AUTO_BUF value = {};
    ICAL_EACH_ENTRY(entry, top) {
        const struct ical_node *title = ical_property(entry, "SUMMARY");
        buf_set(&value, slice_str(warnings[language]));
        if (title)
            buf_append_slice(&value, slice_from(title->value, warning_length(title)));
        ical_remove_all(entry, "SUMMARY"); /* with any second title, or parameter, that a client might prefer */
        ical_add(entry, "SUMMARY", buf_slice(&value));
    }
    return itip_open(t, top);
}

bool itip_has_warning(const struct ical_node *entry)
{
    return warning_length(ical_property(entry, "SUMMARY")) > 0;
}

void itip_warning_remove(const struct itip_meeting *m)
{
    ICAL_EACH_ENTRY(entry, m->top) {
        struct ical_node *title = ical_property(entry, "SUMMARY");
        if (warning_length(title) > 0)
            ical_value_set(title, slice_from(title->value, warning_length(title)));
    }
}

/* ---- times and rules ---- */

void itip_time_write(const struct ical_node *property, int64_t local_s, struct buf *out)
{
    struct ical_time time = {0};
    int64_t day = ical_floor_div(local_s, ICAL_DAY_S);
    int minute = (int)((local_s - day * ICAL_DAY_S) / 60);
    if (property)
        (void)ical_time_read(slice_trim(property->value), &time);
    struct civil_date date = civil_date_of_day(day - (time.form == ICAL_FORM_DATE && ical_is(property, "DTEND")));
    buf_printf(out, "%04d-%02d-%02d", date.year, date.month, date.day);
    if (time.form == ICAL_FORM_DATE)
        return;
    buf_printf(out, " %02d:%02d ", minute / 60, minute % 60);
    mime_line_write(time.form == ICAL_FORM_UTC ? SLICE_LITERAL("UTC") : ical_param(property, "TZID"), TITLE_MAX, out);
}

/* instance: NULL for the property's own time. */
static void time_write(const struct text *x, const char *english, const char *chinese, const struct ical_node *property,
                       const struct ical_instance *instance)
{
    struct ical_time time;
    if (!property || !ical_time_read(slice_trim(property->value), &time))
        return;
    say(x, english, chinese);
    itip_time_write(property, instance ? instance->local_start : time.s, x->out);
    buf_append_byte(x->out, '\n');
}

static void weekday_write(const struct text *x, int value)
{
    static const char *const days[][2] = {{"Monday", "周一"},   {"Tuesday", "周二"}, {"Wednesday", "周三"},
                                          {"Thursday", "周四"}, {"Friday", "周五"},  {"Saturday", "周六"},
                                          {"Sunday", "周日"}};
    static const char *const places[][2] = {{"the last ", "最后一个"}, {"", ""},
                                            {"the first ", "第一个"},  {"the second ", "第二个"},
                                            {"the third ", "第三个"},  {"the fourth ", "第四个"}};
    int64_t place = ical_floor_div(value, 7);
    buf_append_str(x->out, places[place + 1][x->language]);
    buf_append_str(x->out, days[value - 7 * place][x->language]);
}

/* Whether days of the week or the month say all that there is to say. */
static bool is_plain(const struct ical_rule *r)
{
    const struct ical_values *days = &r->by[BYDAY], *dates = &r->by[BYMONTHDAY];
    for (unsigned part = 0; part < ICAL_PARTS; part++)
        if (r->by[part].n > 0 && part != BYDAY && part != BYMONTHDAY)
            return false;
    return r->frequency >= FREQ_DAILY && r->frequency < FREQ_NONE && !r->uses_rscale &&
           (days->n == 0 || (dates->n == 0 && days->v[0] >= -7 && days->v[days->n - 1] < 35)) &&
           (dates->n == 0 || dates->v[0] > 0);
}

static void pattern_write(const struct text *x, const struct ical_rule *r)
{
    static const char *const units[][2] = {{"day", "天"}, {"week", "周"}, {"month", "个月"}, {"year", "年"}};
    say(x, "every ", "每");
    if (r->interval > 1)
        buf_printf(x->out, "%lld ", (long long)r->interval);
    buf_append_str(x->out, units[r->frequency - FREQ_DAILY][x->language]);
    say(x, r->interval > 1 ? "s" : "", "");
    for (int i = 0; i < r->by[BYDAY].n; i++) {
        say(x, i ? ", " : " on ", i ? "、" : "的");
        weekday_write(x, r->by[BYDAY].v[i]);
    }
    for (int i = 0; i < r->by[BYMONTHDAY].n; i++) {
        say(x, i ? ", " : " on day ", i ? "、" : "的 ");
        buf_printf(x->out, "%d", r->by[BYMONTHDAY].v[i]);
        say(x, "", " 日");
    }
}

static void series_write(struct itip *t, const struct text *x, const struct itip_meeting *m)
{
    struct ical_instance *all = NULL;
    const struct ical_instance *next = NULL, *last = NULL;
    struct ical_rule rule = {.frequency = FREQ_NONE};
    bool has_rule = ical_rule_read(t->arena, ical_value(m->master, "RRULE"), &rule);
    say(x, "Repeats: ", "重复：");
    if (has_rule && is_plain(&rule))
        pattern_write(x, &rule);
    else
        say(x, "on the dates in the attached calendar", "日期见所附日历");
    buf_append_byte(x->out, '\n');
    struct ical_node **entries = arena_alloc(t->arena, m->entries.n * sizeof(void *));
    size_t n = 0;
    ICAL_EACH_ENTRY(entry, m->top)
        entries[n++] = entry;
    for (size_t i = 0, count = itip_instances(t, m->top, t->now_s, &all); i < count; i++) {
        if (all[i].entry >= n || itip_is_canceled(entries[all[i].entry]))
            continue;
        last = &all[i];
        next = next ? next : last;
    }
    if (!next)
        return;
    time_write(x, "Next meeting: ", "下次会议：", ical_property(entries[next->entry], "DTSTART"), next);
    bool ends = !has_rule || rule.count > 0 || rule.until.s != ICAL_TIME_MAX;
    if (ends && last->start < t->now_s + ICAL_DAY_S * 366 * 9) /* and so within what was expanded */
        time_write(x, "Last meeting: ", "最后一次会议：", ical_property(entries[last->entry], "DTSTART"), last);
}

/* ---- messages ---- */

void itip_subject_write(const struct itip_mail *mail, const struct ical_node *entry, struct buf *out)
{
    const struct text *x = &(struct text){mail->language, out};
    const struct ical_node *attendee = ical_property(entry, "ATTENDEE");
    enum itip_method method = itip_method_of(mail->message);
    if (method == ITIP_CANCEL || (method == ITIP_REQUEST && itip_is_canceled(entry)))
        say(x, "Canceled: ", "已取消：");
    else if (method == ITIP_REQUEST && mail->is_update)
        say(x, "Updated invitation: ", "邀请已更新：");
    else if (method == ITIP_REQUEST)
        say(x, "Invitation: ", "邀请：");
    else if (itip_answer_is(attendee, "ACCEPTED"))
        say(x, "Accepted: ", "已接受：");
    else if (itip_answer_is(attendee, "DECLINED"))
        say(x, "Declined: ", "已拒绝：");
    else if (itip_answer_is(attendee, "TENTATIVE"))
        say(x, "Tentative: ", "暂定：");
    else
        say(x, "Reply: ", "回复：");
    title_write(x, entry);
}

static bool differs(const struct ical_node *old, const struct ical_node *entry, const char *name)
{
    return !slice_eq(ical_text(ical_property(old, name)), ical_text(ical_property(entry, name)));
}

static void changes_write(struct itip *t, const struct text *x, const struct itip_meeting *before,
                          const struct itip_meeting *m, const struct ical_node *entry)
{
    const struct ical_node *old = itip_occurrence(t, before, itip_id(entry));
    if (!old || itip_is_canceled(old))
        return;
    struct ical_instance *left;
    bool is_shortened = entry == m->master && itip_is_shortened(t, before, m) && itip_adds(t, m, before, false);
    if (is_shortened && itip_instances(t, m->top, t->now_s, &left) == 0)
        say(x, "This series has ended. All its remaining meetings are canceled.\n",
            "此系列已结束，其余会议均已取消。\n");
    else if (is_shortened)
        say(x, "Some meetings of this series are canceled. Those below take place as planned.\n",
            "此系列的部分会议已取消。以下会议照常举行。\n");
    else if (!itip_same(t, old, entry, ITIP_TIMES) && !differs(old, entry, "DTSTART"))
        say(x, differs(old, entry, "RRULE") ? "The dates have changed.\n" : "The end has changed.\n",
            differs(old, entry, "RRULE") ? "日期已更改。\n" : "结束时间已更改。\n");
    else if (!itip_same(t, old, entry, ITIP_TIMES))
        time_write(x, "The time has changed. It was ", "时间已更改。原为 ", ical_property(old, "DTSTART"), NULL);
    if (differs(old, entry, "SUMMARY"))
        line_write(x, "The title has changed. It was: ", "标题已更改。原为：",
                   ical_text(ical_property(old, "SUMMARY")));
    if (differs(old, entry, "LOCATION"))
        say(x, "The location has changed.\n", "地点已更改。\n");
    if (differs(old, entry, "DESCRIPTION"))
        say(x, "The description has changed.\n", "说明已更改。\n");
}

void itip_text_write(struct itip *t, const struct itip_mail *mail, struct buf *out)
{
    const struct text *x = &(struct text){mail->language, out};
    const struct itip_meeting *m = itip_open(t, ical_clone(t->arena, mail->message));
    bool invites = itip_method_of(mail->message) == ITIP_REQUEST;
    for (size_t i = 0; m && i < m->entries.n; i++) {
        const struct ical_node *entry = m->entries.slots[i].node;
        bool returns = invites && mail->before && itip_find(&mail->before->excluded, m->entries.slots[i].key);
        if (invites && !returns && itip_id(entry) &&
            itip_same(t, entry, itip_derive(t, m, itip_id(entry)), ITIP_TIMES | ITIP_TEXTS))
            continue; /* it only holds answers */
        itip_subject_write(mail, entry, out);
        buf_append_str(out, "\n\n");
        line_write(x, "Note: ", "留言：", ical_text(ical_property(entry, "COMMENT")));
        if (returns)
            say(x, "This meeting was canceled, but takes place after all.\n", "此会议曾被取消，现恢复举行。\n");
        if (invites)
            changes_write(t, x, mail->before, m, entry);
        time_write(x, "Only the occurrence of: ", "仅此一次：", itip_id(entry), NULL);
        time_write(x, "Start: ", "开始：", ical_property(entry, "DTSTART"), NULL);
        time_write(x, "End: ", "结束：", ical_property(entry, "DTEND"), NULL);
        time_write(x, "Due: ", "截止：", ical_property(entry, "DUE"), NULL);
        if (entry == m->master && itip_recurs(entry))
            series_write(t, x, m);
        line_write(x, "Location: ", "地点：", ical_text(ical_property(entry, "LOCATION")));
        line_write(x, "Organizer: ", "组织者：", itip_address(ical_property(entry, "ORGANIZER")));
        line_write(x, "\n", "\n", ical_text(ical_property(entry, "DESCRIPTION")));
        buf_append_byte(out, '\n');
    }
}

void itip_request_write(enum itip_language language, struct slice owner, const struct ical_node *entry, struct buf *out)
{
    const struct text *x = &(struct text){language, out};
    say(x, "Request for ", "待答复（");
    mime_line_write(owner, TITLE_MAX, out);
    say(x, ": ", "）：");
    title_write(x, entry);
    buf_append_str(out, "\n\n");
    time_write(x, "Start: ", "开始：", ical_property(entry, "DTSTART"), NULL);
    time_write(x, "End: ", "结束：", ical_property(entry, "DTEND"), NULL);
    line_write(x, "Organizer: ", "组织者：", itip_address(ical_property(entry, "ORGANIZER")));
    if (itip_has_warning(entry))
        say(x,
            "\nWarning: the organizer may be an impostor. The request comes from outside, but looks like a "
            "colleague's.\n",
            "\n警告：组织者疑似冒充。此请求来自外部，但看起来像是同事发出的。\n");
    say(x, "\nIt waits for an answer in a calendar that you manage. Open it there to accept or decline.\n",
        "\n此请求正在你管理的日历中等待答复。请在该日历中打开并接受或拒绝。\n");
}

/* ---- failures ---- */

void itip_heading_write(enum itip_language language, const struct itip_meeting *m, struct buf *out)
{
    const struct text *x = &(struct text){language, out};
    say(x, "Problem with your meeting: ", "会议出现问题：");
    title_write(x, m->entries.slots[0].node);
    time_write(x, "\nStart: ", "\n开始：", ical_property(m->entries.slots[0].node, "DTSTART"), NULL);
}

void itip_failure_write(enum itip_language language, enum itip_failure failure, struct slice detail, struct buf *out)
{
    static const char *const sentences[ITIP_FAILURES][2] = {
        [ITIP_ROOM_TAKEN] = {"The room has declined. It is already booked on ", "会议室已拒绝。以下时间已被预订："},
        [ITIP_ROOM_TOO_LONG] = {"The room has declined. The most minutes that it can be booked for: ",
                                "会议室已拒绝。最长预订时间（分钟）："},
        [ITIP_ROOM_CLOSED] = {"The room has declined. It takes no new bookings.", "会议室已拒绝。它不接受新的预订。"},
        [ITIP_ROOM_UNAVAILABLE] = {"The room has declined. Its calendar cannot take this booking.",
                                   "会议室已拒绝。它的日历无法接受此预订。"},
        [ITIP_NOT_STORED] = {"Their calendar was not updated, because the account is locked or full.",
                             "对方的日历未更新，因为其账户已锁定或已满。"},
        [ITIP_ADDRESS_LOST] = {"Not sent, because the address no longer belongs to the person who was invited.",
                               "未发送，因为此地址已不属于受邀者。"},
        [ITIP_MAY_NOT_SEND] = {"Not sent, because this login may not send mail.",
                               "未发送，因为此登录方式无权发送邮件。"},
        [ITIP_NOT_SENT] = {"Not sent: ", "未发送："},
        [ITIP_DELAYED] = {"Delayed, and tried again for two days: ", "已延迟，两天内会继续重试："},
        [ITIP_DROPPED] = {"Is still invited, although the restored or imported meeting does not name them. Its next "
                          "change cancels that.",
                          "对方仍在受邀之列，但恢复或导入的会议中没有此人。下次更改会议时将取消其邀请。"},
        [ITIP_RESTORED] = {"Does not have this meeting as it was restored or imported. Save the meeting to send it.",
                           "对方没有恢复或导入后的此会议。保存会议即可重新发送。"},
    };
    buf_append_str(out, sentences[failure][language]);
    mime_line_write(detail, DETAIL_MAX, out);
}
