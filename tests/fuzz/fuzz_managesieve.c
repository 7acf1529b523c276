#include "tests/fuzz/fuzz_session.h"
#include "tests/unit/protocol/support_fake_scripts.h"

#define LOGIN "AUTHENTICATE \"PLAIN\" \"AHVAeC50ZXN0AHB3\"\r\n"

static struct fake_scripts scripts;

static struct session *session_new(struct session_host *h, struct backend *b, const struct session_peer *peer,
                                   const struct session_limits *limits)
{
    fake_scripts_attach(&scripts, b);
    return managesieve_session_new(h, b, peer, limits);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const char *const preludes[] = {"", LOGIN, LOGIN "PUTSCRIPT \"a\" \"keep;\"\r\nSETACTIVE \"a\"\r\n"};
    fuzz_session_run(slice_make(data, n), session_new, preludes, 3);
    fake_scripts_close(&scripts);
    return 0;
}
