"""Which steps belong to which paths: what the default run of dev/test adds for the files that have changed."""
import glob
import os
import re
import subprocess

# The longest prefix of a changed file applies. A bare name is a scenario; "+" marks another step. Wildcards are allowed.
STEPS_OF = {
    ".clang-tidy": "+lint",
    "tests/c23.clang-tidy": "+lint",
    "CMake": "+package",
    "base/": "bad-input",
    "base/log": "bad-input logs stalls",
    "ctl/": "accounts api-tokens arguments destruction logs operator previews time-zones warnings",
    "ctl/backup": "backup-encryption restore",
    "ctl/export/": "limits-stored mail-tools",
    "protocol/unwrap/": "webmail-business",
    "protocol/zip/": "mail-download",
    "protocol/interchange/": "dav-import dav-migrate",
    "ctl/groupware": "dav-import dav-migrate",
    "ctl/follow": "failover-drill rolling-restart",
    "ctl/hand_in": "dav-import dav-migrate import-files migrate*",
    "ctl/import": "dav-import import-files migrate*",
    "ctl/left_behind": "migrate-oddities",
    "ctl/connection": "former-names",
    "ctl/source/": "import-files migrate*",
    "ctl/wait": "member-removal operator",
    "deploy/": "+package balancer confined probe",
    "deploy/attachment-text": "+attachment-text confined",
    "deploy/clamav-limits": "+package virus-scan",
    "deploy/clamav-milter.conf": "+package virus-scan",
    "deploy/haproxy.cfg": "balancer balancer-pair one-bad-node",
    "ctl/balancer": "+package balancer-setups",
    "deploy/balancer": "balancer-setups ways-in",
    "deploy/haproxy-reload.lua": "balancer-setups",
    "deploy/merlion-maintain": "+package +host-scripts maintenance",
    "deploy/setup-restore": "+host-scripts restore-service",
    "deploy/setup-balancer": "balancer-setups",
    "deploy/keepalived.conf": "balancer-pair",
    "deploy/haproxy-sites.cfg": "site-balancers balancer-pair",
    "dev/package": "+package",
    "docs/guide/installation.md": "+package",
    "docs/runbooks/": "+package",
    "io/": "bad-input mail-checks tls-handshakes",
    "io/dns_watch": "dependencies",
    "io/resolver": "directory-failover filters peer-names",
    "jepsen-like/": "+jepsen-like +jepsen-like-two-sites +jepsen-like-tiebreaker",
    "node/": "confined planned-move upgrade-stopped",
    "node/admin/": "api-roles http-api operator",
    "node/identity/access/": "access-* api-roles api-tokens personal-tokens",
    "node/admin/accounts/user_limit": "sending-limits",
    "node/admin/accounts/": "accounts dav-groups dav-sharing leavers rename sender-policy shared stolen-account user-settings",
    "node/admin/audit/": "trace access-record audit lifecycle",
    "node/admin/bulk/": "accounts api-bulk api-streams pruning restrictions",
    "node/admin/cluster/": "disruption-lock joining maintenance operator plain-answers rolling-restart runbook time-zones upgrade warnings",
    "node/admin/directory/": "directory-* oidc",
    "node/admin/domains/": "customers dmarc-reports hosted mail-auth rename",
    "node/admin/logins/": "app-passwords cut-off login-networks totp* web-logins",
    "node/admin/mail/": "expiry junk mail-download mail-tools search-equal undelete phishing",
    "node/admin/monitor/alerts": "alert*",
    "node/operations/monitor/alert": "alert* incidents",
    "node/transport/outbound/queue/deliver/direct": "alert*",
    "node/admin/preview/": "destruction previews",
    "node/admin/queue/": "customers queue-pools queue-rules",
    "node/admin/queue/sender_ranking": "complaints",
    "node/transport/delivery/complaints/": "complaints",
    "node/transport/outbound/feedback_id": "complaints",
    "protocol/report/arf": "complaints",
    "node/transport/domain/blocklist_watch": "own-blocklists",
    "node/admin/roles/": "access-matrix api-roles api-tokens personal-tokens",
    "node/admin/sieve/": "sieve-admin",
    "node/admin/storage/": "restore storage-claim storage-commands",
    "node/admin/storage/storage_usage": "disk-full",
    "node/identity/auth/": "access-matrix app-passwords attack login-networks totp* unusual-use web-logins* webmail-access",
    "node/transfer/stream/": "account-lifecycle backup backup-damage dav-lifecycle restore restrictions",
    "store/account": "account-lifecycle dav-lifecycle domain-move-clients restore",
    "node/transfer/backup/": "backup backup-damage backup-encryption bucket-backup dependencies domain-move-durability restore",
    "node/node_jobs": "jobs planned-move",
    "node/core/background/": "jobs stalls",
    "node/operations/monitor/job_report": "jobs",
    "node/core/cluster/": "cut-off dependencies operator reconnect",
    "base/crash": "crashes",
    "base/spin_guard": "crashes",
    "node/core/crash/": "crashes",
    "node/core/cluster/crash": "crashes",
    "tests/cluster/charset_crash.c": "crashes",
    "protocol/imap/parse_job": "crashes notify",
    "node/mailbox/mailstore/parse.c": "crashes notify",
    "node/core/cluster/problems": "cut-off dependencies node-states operator reconnect",
    "node/core/cluster/redundancy": "joining warnings",
    "node/core/cluster/rolling_restart": "+package rolling-restart runbook",
    "node/core/cluster/stop_risks": "maintenance previews rolling-restart",
    "node/transfer/backup/config_copy": "restore-service",
    "node/core/cluster/disruption": "disruption-lock failover-drill maintenance repack rolling-restart",
    "node/core/cluster/notices": "references warnings",
    "node/admin/lifecycle/": "dav-leavers lifecycle leavers references rename stolen-account",
    "node/admin/accounts/removed_users": "removed-users",
    "store/apply/removed_users": "+sim-mutants access-matrix account-lifecycle removed-users",
    "node/admin/accounts/references": "references",
    "node/identity/references/places": "leavers references rename warnings",
    "store/views/reference": "jmap-send next-owners pair-mail",
    "store/tables/script_dates": "next-owners",
    "store/tables/address_places": "+sim-mutants references rename upgrade",
    "node/admin/common/list_edit": "references",
    "node/admin/cluster/setting_entries": "references",
    "node/transport/delivery/": "discarded equal-mails lists sender-policy",
    "node/transport/delivery/sieve/": "discarded next-owners queue-tenants sieve-*",
    "node/identity/directory/": "directory-*",
    "node/identity/directory/oidc/": "oidc *-sso clock-access",
    "node/transport/domain/": "hosted rename",
    "node/frontend/http/": "api-streams page pair-proxy web-ports webmail-access",
    "node/admin/api/": "api-* http-api mail-download totp-required web-logins*",
    "web/": "console* page self-service webmail-settings",
    "node/frontend/http/assets.c": "+package web-ports webmail-access webmail-hostile webmail-webkit",
    "web/mail/": "webmail-*",
    "web/manual/": "page",
    "node/admin/migration/": "api-roles console-migration migrate-job migrate-oddities migrate-walkthroughs",
    "node/transfer/migration/": "dav-migrate migrate-job migrate-oddities",
    "node/transfer/import/": "dav-import dav-migrate import-files migrate*",
    "node/transport/inbound/": "dmarc-reports filters forged-mail junk mail-checks trusted-networks virus-scan",
    "node/groupware/calendar/": "dav-*",
    "node/transport/delivery/imip/": "+cost dav-scheduling dav-imip phishing",
    "node/frontend/dav/": "dav-*",
    "node/frontend/request/": "jmap-* dav-basics domain-move-clients limits-* webmail-access",
    "node/frontend/jmap/": "jmap-* domain-move-clients limits-* search-equal webmail-access",
    "node/core/config/": "one-bad-node still-healthy",
    "node/operations/balancers/": "+package ways-in no-route drill-address trusted-networks",
    "node/operations/drill/": "failover-drill drill-address",
    "node/operations/readiness/": "one-bad-node still-healthy",
    "node/operations/readiness/read_only": "quorum-loss*",
    "node/frontend/listener/": "balancer fair pair-proxy planned-move probe* reconnect",
    "node/frontend/listener/owner_search": "pair-webmail",
    "node/frontend/listener/capacity": "dependencies",
    "node/frontend/listener/liveness": "stalls",
    "node/mailbox/mailstore/": "attachments neighbours rights shared",
    "node/operations/maintenance/": "crash-check deferred-check expiry repack scrub",
    "node/operations/maintenance/janitor": "cold-mail compaction object-storage",
    "node/operations/maintenance/sweep": "compaction",
    "node/operations/maintenance/peer_names": "peer-names",
    "node/operations/maintenance/watchdog": "+package slow-nodes stalls",
    "node/mailbox/objectstore/": "cold-mail cold-prefetch object-storage storage-claim storage-commands",
    "node/mailbox/objectstore/probe": "s3-client storage-commands",
    "node/mailbox/objectstore/s3": "bucket-backup cold-mail object-storage s3-client storage-claim storage-commands",
    "node/transfer/offline/": "convert identifiers recover-guards restore-fence skip-entry",
    "node/transfer/offline/join": "+package joining",
    "node/transfer/offline/recover": "identifiers recover-guards site-runbooks",
    "node/transport/outbound/": "conversion dependencies domain-move-queue mail-auth mail-secure pair-equal pair-mail queue-* smarthosts "
                                "pools-upgrade "
                                "stolen-sender",
    "node/transport/relay/": "pair-mail pair-proxy relay",
    "node/core/runtime/": "fair unfinished",
    "node/core/runtime/address": "idn",
    "node/core/runtime/installed": "rolling-restart",
    "node/core/runtime/one_zone": "two-zones zone-outage",
    "node/core/cluster/zones": "two-zones two-zones-default",
    "node/admin/upgrade/zones": "two-zones-default",
    "node/admin/zone_rules": "two-zones zone-outage",
    "node/mailbox/mailstore/durable": "zone-outage",
    "protocol/imap/unchanged": "zone-outage",
    "protocol/imap/search": "search-equal",
    "protocol/imap/esearch": "search-equal",
    "node/operations/monitor/disk_usage": "disk-full heal-body",
    "node/operations/monitor/uptime": "console-uptime uptime uptime-requests",
    "node/admin/monitor/checklist": "checklist",
    "web/admin/checklist": "checklist",
    "ctl/setting_pairs": "checklist",
    "node/admin/monitor/uptime": "console-uptime uptime",
    "node/operations/monitor/probe": "probe probe-account probe-going-live still-healthy",
    "node/admin/domains/move": "api-roles domain-move-commands http-api",
    "node/pairing/bodies": "domain-move*",
    "node/pairing/move/": "domain-move*",
    "node/pairing/move/address_changes": "pair-equal pair-mail",
    "node/pairing/ownership/": "domain-move* pair-restore pair-three",
    "node/pairing/": "pair*",
    "node/admin/pairing/": "api-roles http-api pair",
    "node/core/sandbox/": "cold-mail confined crashes dmarc-reports migrate-job parser-process sieve-delivery",
    "node/core/runtime/proxy_trust": "balancer-setups relay trusted-networks",
    "node/core/runtime/systemd_notify": "+package stalls",
    "node/mailbox/search/": "search-index search-* cold-mail parser-process webmail",
    "node/transport/senders/": "forged-mail impostors pair-equal pair-mail sender-policy",
    "node/core/settings/": "accounts",
    "node/groupware/scheduling/": "dav-* meeting-model phishing thunderbird-calendar",
    "node/identity/sharing/": "dav-*",
    "node/frontend/tls/": "certificates pair-proxy pebble tls-handshakes",
    "node/core/trace/": "trace access-record audit lifecycle",
    "protocol/": "bad-input",
    "protocol/acme/": "certificates pebble",
    "protocol/admin/": "api-roles arguments http-api",
    "protocol/admin/readable": "idn",
    "protocol/autoconfig/": "page",
    "protocol/csv/": "accounts api-bulk provider-users",
    "protocol/dkim/": "mail-auth mail-checks",
    "protocol/dmarc/": "dmarc-reports mail-checks",
    "protocol/ical/": "dav-*",
    "protocol/itip/": "dav-scheduling dav-imip dav-meetings meeting-model",
    "protocol/dav/": "dav-*",
    "protocol/fts/": "cold-mail parser-process jmap-query",
    "protocol/http/": "api-streams pair-proxy web-ports",
    "protocol/imap/": "+cost +pipeline-mutants extensions imapflow imapsync many-keywords notify rights roundcube sogo sync "
                      "interimap thunderbird webmail",
    "protocol/jmap/": "jmap-* limits-requests",
    "protocol/jwt/": "oidc",
    "protocol/oauth/": "migrate*",
    "protocol/managesieve/": "roundcube-sieve",
    "protocol/mime/": "+cost binary-mime conversion differential sieve-errors jmap-get jmap-query",
    "protocol/mime/compose": "jmap-set sieve-*",
    "protocol/mime/idn": "+cost idn",
    "protocol/mime/verdict": "jmap-verdict jmap-unsubscribe dmarc-reports",
    "protocol/pop3/": "differential",
    "protocol/report/": "dmarc-reports",
    "protocol/sasl/": "app-passwords oidc",
    "protocol/sieve/": "+cost sieve-*",
    "protocol/sieve/helper": "+cost sieve-* parser-process",
    "protocol/smtp/": "bad-input binary-mime differential pair-mail pair-proxy queue-bounces queue-forwards",
    "protocol/spf/": "mail-checks",
    "replication/": "+sim-mutants +jepsen-like apart catch-up disk-full heal-body outage transfer",
    "replication/core/clock_": "+sim-mutants clock-* operator queue-clocks",
    "replication/core/lost": "+sim-mutants restore-fence site-runbooks",
    "replication/core/join": "attack joining upgrade",
    "replication/core/cluster_time": "+sim-mutants +jepsen-like clock-jump operator queue-clocks",
    "replication/core/": "+sim-mutants +jepsen-like apart catch-up disk-full heal-body outage transfer sole-voter "
                         "slow-nodes two-zones two-zones-default tiebreaker-* "
                         "zone-outage member-removal",
    "replication/serving": "+sim-mutants slow-nodes disk-full one-bad-node",
    "replication/health": "+sim-mutants slow-nodes two-zones tiebreaker-standby",
    "replication/identity/addresses": "peer-names",
    "store/": "+sim-mutants +fault flip-state full-store upgrade",
    "store/apply/email_": "+sim-mutants +fault flip-state full-store upgrade jmap-model jmap-snooze",
    "store/apply/op_email_set": "+email-mutants +sim-mutants +fault flip-state full-store upgrade",
    "store/apply/dav_": "+sim-mutants dav-* upgrade",
    "store/views/dav": "+sim-mutants dav-*",
    "store/backup/": "backup backup-damage backup-encryption backup-lock bucket-backup restore",
    "store/bodies/collect": "+sim-mutants +fault compaction",
    "store/cold/": "+sim-mutants cold-mail object-storage",
    "store/views/migration": "+migration-mutants migrate-job",
    "store/ownership": "+ownership-model domain-move*",
    "store/apply/op_queue_handover": "+handover-mutants domain-move-queue",
    "store/apply/queue_accept": "+handover-mutants domain-move-queue",
    "store/apply/arrival": "+mirror-mutants domain-move-history",
    "store/apply/modseq": "+mirror-mutants domain-move-history zone-outage",
    "store/mirror": "+mirror-mutants domain-move*",
    "store/account/mirror_": "+mirror-mutants domain-move*",
    "store/convert/": "convert",
    "tests/cluster/attacks/": "attack",
    "tests/cluster/dialogues/": "extensions notify",
    "tests/cluster/machine_faults.c": "peer-names stalls",
    "tests/cluster/releases/": "convert upgrade upgrade-stopped",
    "tests/cluster/check_faults.c": "crash-check",
    "tests/cluster/parser_faults.c": "parser-process",
    "tests/cluster/slow_disk.c": "slow-nodes",
    "tests/cost/": "+cost",
    "tests/fault/": "+fault",
    "tests/fuzz/": "+fuzz",
    "tests/package/": "+package",
    "tests/ownership/": "+ownership-model",
    "tests/sim/": "+sim-mutants",
}
SCENARIOS = "tests/cluster/scenarios/"
SUPPORT = "tests/cluster/support/"
CORE_SUPPORT = {SUPPORT + name for name in ("cluster.py", "mail.py")}  # most scenarios use them, those of the core too


def changed(base: str) -> list[str]:
    """Files that differ from the commit `base` in the working tree, new and deleted ones included."""
    commands = ["git", "diff", "--name-only", "--no-renames", "-z", base], ["git", "ls-files", "-z", "--others", "--exclude-standard"]
    return sorted({path for command in commands for path in subprocess.check_output(command, text=True).split("\0") if path})


def patterns_of(row: str) -> list[str]:
    return [word[1:] if word.startswith("+") else "cluster-" + word for word in row.split()]


def source_of(path: str) -> str:
    with open(path) as f:
        return f.read()


def imported(path: str) -> set[str]:
    """The support modules that a file imports, as paths."""
    names = set()
    for package, listed in re.findall(r"(?m)^ *from (\S+) import (\([^)]*|.*)", source_of(path)):
        names |= {package} if "." in package else {f"{package}.{name}" for name in re.findall(r"\w+", listed)}
    return {f"tests/cluster/{name.replace('.', '/')}.py" for name in names if name.startswith("support.")}


def dependents(files: list[str]) -> set[str]:
    """The support modules among the files, and those that import one of them, directly or not."""
    found = {path for path in files if path.startswith(SUPPORT)} - CORE_SUPPORT
    imports = {module: imported(module) for module in glob.glob(SUPPORT + "*.py")}
    while more := {module for module, used in imports.items() if used & found} - found:
        found |= more
    return found


def steps_for(files: list[str]) -> list[str]:
    """Patterns of step names."""
    patterns = set()
    for path in files:
        prefix = max((prefix for prefix in STEPS_OF if path.startswith(prefix)), key=len, default="")
        patterns.update(patterns_of(STEPS_OF.get(prefix, "")))
    modules, pages = dependents(files), [path for path in files if path.startswith("docs/")]
    for scenario in glob.glob(SCENARIOS + "*.py"):
        if scenario in files or imported(scenario) & modules or any(page in source_of(scenario) for page in pages):
            patterns.add("cluster-" + os.path.basename(scenario)[:-3].replace("_", "-"))
    return sorted(patterns)
