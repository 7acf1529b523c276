"""The releases whose scenarios must keep passing, and those scenarios that drive administration, the API and setup."""
RELEASES = {"0.5.0": "97afa3ee", "0.6.0": "bf45da8c", "0.7.0": "a761bbe5"}  # oldest first
SETUP = "package"  # tests/package/run: the package and merlion-setup, in containers

# A release's scenarios are these, and those of the releases before it.
ADDED = {
    "0.5.0": f"""warnings references leavers customers rename hosted accounts user-settings plain-answers previews time-zones
        http-api api-roles api-tokens api-bulk api-streams web-logins app-passwords totp totp-required stolen-account
        audit trace logs page idn junk expiry undelete mail-tools sieve-admin sender-policy queue-rules unusual-use
        restore storage-commands import-files mail-download directory-sync directory-servers operator runbook {SETUP}""",
    # The `backup` of 0.5.0 damages a backup's files by their names, which are not an interface.
    "0.6.0": "backup alerts alert-channels probe probe-account uptime lifecycle provider-users member-removal pair domain-move-commands",
    "0.7.0": "arguments checklist jobs joining probe-going-live rolling-restart uptime-requests",
}
# What dev/test --all runs. The others are in --long.
SAMPLE = ["0.5.0 plain-answers", "0.6.0 references", "0.7.0 previews", "0.7.0 http-api", "0.6.0 hosted"]


def scenarios():
    """Each as "RELEASE SCENARIO"."""
    known = []
    for release in RELEASES:
        known += ADDED[release].split()
        yield from (f"{release} {name}" for name in known)
