/* Lets two processes on one machine check that a path names the same place for both. It may not when they run in different mount
 * namespaces, as with systemd's PrivateTmp= or in containers. Any thread. */
#ifndef BASE_PATH_IDENTITY_H
#define BASE_PATH_IDENTITY_H

enum { PATH_IDENTITY_MAX = 64 };

/* Writes a string that identifies the longest prefix of the absolute path that this process can stat: its device, its inode and
 * its length. So it also works for a directory that is yet to be created. Empty if there is no such prefix. Blocks. */
void path_identity(const char *path, char out[PATH_IDENTITY_MAX]);

#endif
