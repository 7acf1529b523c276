/* The wire format of a tunnel (tunnel.h): frames of a type byte and a 32-bit little-endian value. Pure. */
#ifndef NODE_LISTENER_TUNNEL_FRAME_H
#define NODE_LISTENER_TUNNEL_FRAME_H

#include "protocol/handover.h"

enum { TUNNEL_HEADER_SIZE = 5, TUNNEL_OPEN_MAX = 24 * 1024 };

/* The numbers are sent. A frame of an unknown type is ignored. */
enum tunnel_type {
    TUNNEL_DATA = 1, /* `value` bytes of the client's connection follow */
    TUNNEL_PING,     /* the owner answers all input within a tick, with this if it has nothing else to send */
    /* To the owner: */
    TUNNEL_OPEN,  /* the first frame; `value` bytes follow */
    TUNNEL_EOF,   /* the client sends no more */
    TUNNEL_DRAIN, /* the proxy drains, and allows `value` milliseconds of silence */
    /* From the owner: */
    TUNNEL_LOGIN,   /* the client has logged in for the first time */
    TUNNEL_REFUSED, /* `value` is an enum tunnel_end */
    /* The last frame for this client, and the answer to it. TUNNEL_OPEN may follow. */
    TUNNEL_END,
};
/* A proxy takes a value that it does not know for TUNNEL_LOST. */
enum tunnel_end {
    TUNNEL_LOST,
    TUNNEL_DENIED,
    TUNNEL_PROTOCOL_OFF,
    TUNNEL_THROTTLED,
    TUNNEL_MOVED,
    TUNNEL_NEEDS_APP_PASSWORD, /* as TUNNEL_DENIED for the client, but not for fail2ban */
    TUNNEL_ENDS
};

struct tunnel_header {
    uint8_t bytes[TUNNEL_HEADER_SIZE];
};
struct tunnel_header tunnel_header_make(enum tunnel_type type, size_t value);

/* Appends a whole TUNNEL_OPEN frame. */
void tunnel_open_write(struct buf *out, const struct session_peer *client, const struct handover *login);
/* Sets the client's address, port and TLS status. The login points into the payload. False: it is malformed. */
bool tunnel_open_read(struct slice payload, struct session_peer *client_r, struct handover *login_r);

#endif
