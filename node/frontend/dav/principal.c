/* The properties of principals (RFC 3744 section 4, RFC 6638 2.4) and of their groups of delegates (CalendarServer's
 * calendar-proxy). On the request's coroutine. */
#include "node/frontend/dav/directory.h"
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/colleagues.h"
#include "node/identity/sharing/grants.h"
#include "node/identity/sharing/room.h"

const char *dav_proxy_name(enum dav_level level)
{
    return level == DAV_LEVEL_WRITE ? "calendar-proxy-write" : "calendar-proxy-read";
}

enum dav_level dav_proxy_level(const struct dav_resource *proxy)
{
    return slice_eq(proxy->name, slice_str(dav_proxy_name(DAV_LEVEL_WRITE))) ? DAV_LEVEL_WRITE : DAV_LEVEL_READ;
}

const char *dav_principal_href(struct dav_request *r, uint64_t account, enum dav_level level)
{
    const char *href = dav_account_href(r, "principals", account);
    return level == DAV_LEVEL_OWNER ? href : dav_printf(r, "%s%s/", href, dav_proxy_name(level));
}

void dav_principal_put(const struct dav_get *g, uint64_t account, enum dav_level level)
{
    xml_put_element(g->out, "D:href", slice_str(dav_principal_href(g->request, account, level)));
}

static struct store_account account_of(const struct dav_get *g)
{
    struct store_account a = {0};
    (void)store_account_get(dav_view(g->request), g->resource->home, &a);
    return a;
}

/* Apple's clients send invitations from the preferred address. */
static void address_put(void *arg, struct slice address)
{
    const struct dav_get *g = arg;
    buf_printf(g->out, "<D:href%s>mailto:", slice_eq(address, account_of(g).address) ? " preferred=\"1\"" : "");
    xml_put_text(g->out, address);
    buf_append_str(g->out, "</D:href>");
}

/* Aliases are costly to find. Only those who act for the user need them. */
static int address_set_get(const struct dav_get *g)
{
    struct store_view *v = dav_view(g->request);
    const struct store_account a = account_of(g);
    if (grant_level(v, &g->resource->collection, g->request->user) >= DAV_LEVEL_WRITE)
        calendar_address_each(v, &a, address_put, (void *)g);
    else
        address_put((void *)g, a.address);
    return 200;
}

static int email_get(const struct dav_get *g)
{
    xml_put_element(g->out, "CS:email-address", account_of(g).address);
    return 200;
}

static bool is_room(const struct dav_get *g)
{
    return room_get(dav_view(g->request), g->resource->home, NULL);
}

static int user_type_get(const struct dav_get *g)
{
    buf_append_str(g->out, is_room(g) ? "ROOM" : "INDIVIDUAL");
    return 200;
}

static int record_type_get(const struct dav_get *g)
{
    buf_append_str(g->out, is_room(g) ? "locations" : "users");
    return 200;
}

/* For webmail, which tells what a room will answer. */
static int room_policy_get(const struct dav_get *g)
{
    struct room room;
    if (!room_get(dav_view(g->request), g->resource->home, &room))
        return 404;
    buf_printf(g->out, "<booking>%s</booking><capacity>%u</capacity><max-minutes>%u</max-minutes>",
               room_booking_name(room.booking), room.capacity, room.max_minutes);
    return 200;
}

static int gateway_get(const struct dav_get *g)
{
    buf_printf(g->out, "<D:href>%s" DAV_DIRECTORY_NAME "/</D:href>",
               dav_account_href(g->request, "addressbooks", g->request->user));
    return 200;
}

/* Those for whom the user is a delegate with this level; DAV_LEVEL_NONE: the groups that make the user one. */
static int delegators_put(const struct dav_get *g, enum dav_level level)
{
    struct dav_request *r = g->request;
    if (g->resource->home != r->user)
        return 200;
    struct grant_list grants = grants_received(dav_view(r), r->arena, r->user);
    for (size_t i = 0; i < grants.n; i++) {
        const struct dav_grant *grant = &grants.all[i];
        if (grant->collection == DAV_ID_HOME && (!level || grant->level == level))
            dav_principal_put(g, grant->account, level ? DAV_LEVEL_OWNER : grant->level);
    }
    return 200;
}

static int membership_get(const struct dav_get *g)
{
    return delegators_put(g, DAV_LEVEL_NONE);
}

static int read_for_get(const struct dav_get *g)
{
    return delegators_put(g, DAV_LEVEL_READ);
}

static int write_for_get(const struct dav_get *g)
{
    return delegators_put(g, DAV_LEVEL_WRITE);
}

static int proxy_type_get(const struct dav_get *g)
{
    buf_printf(g->out, "<D:collection/><D:principal/><CS:%s/>", dav_proxy_name(dav_proxy_level(g->resource)));
    return 200;
}

static int proxy_url_get(const struct dav_get *g)
{
    dav_principal_put(g, g->resource->home, dav_proxy_level(g->resource));
    return 200;
}

const struct dav_property dav_principal_properties[] = {
    {"C:calendar-user-address-set", DAV_PRINCIPAL, .get = address_set_get},
    {"C:calendar-user-type", DAV_PRINCIPAL, .get = user_type_get},
    {"CS:email-address-set", DAV_PRINCIPAL, .get = email_get},
    {"CS:record-type", DAV_PRINCIPAL, .get = record_type_get},
    {"{https://merlion.invalid/dav}room", DAV_PRINCIPAL, .get = room_policy_get},
    {"CR:directory-gateway", DAV_PRINCIPAL, .get = gateway_get},
    {"CS:calendar-proxy-read-for", DAV_PRINCIPAL, .get = read_for_get},
    {"CS:calendar-proxy-write-for", DAV_PRINCIPAL, .get = write_for_get},
    {"D:group-membership", DAV_PRINCIPAL, .get = membership_get},
    {"D:group-membership", DAV_PROXY, .constant = ""},
    {"D:group-member-set", DAV_PRINCIPAL, .constant = ""},
    {"D:alternate-URI-set", DAV_PRINCIPAL | DAV_PROXY, .constant = ""},
    {"D:resourcetype", DAV_PROXY, DAV_ALLPROP, .get = proxy_type_get},
    {"D:principal-URL", DAV_PROXY, .get = proxy_url_get},
    {0},
};
