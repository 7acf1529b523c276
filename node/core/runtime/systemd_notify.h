/* Notifications for the service manager. sd_notify(3) blocks while the manager does not read, so a thread sends them. Any thread. */
#ifndef NODE_RUNTIME_SYSTEMD_NOTIFY_H
#define NODE_RUNTIME_SYSTEMD_NOTIFY_H

enum systemd_state { SYSTEMD_READY, SYSTEMD_WATCHDOG, SYSTEMD_STOPPING, SYSTEMD_STATES };

/* Never blocks. Equal notifications that are waiting become one, and the process may exit before they are sent. */
void systemd_notify(enum systemd_state state);
/* Sets the text that `systemctl status` shows. Never blocks. */
void systemd_status(const char *text);

#endif
