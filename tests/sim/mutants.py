#!/usr/bin/env python3
"""Plants one fault after the other into a copy of the production code and runs the simulation on it: each must turn it
red. mutants.py BUILD_FOLDER [--seeds N] [--jobs J] [--note] [NAME...]

A fault is a list of (file, exact text, new text); a text that is not there is a failure, as the mutant is stale then.
The seed that found it last (tests/sim/witnesses) is tried first: a search for the rarest takes minutes. --note writes those down anew, which is
worth it when histories have changed.
Last line: MUTANTS killed=N of=M."""
import os
import re
import subprocess
import sys
import tempfile

sys.dont_write_bytecode = True
import mutation  # noqa: E402

WITNESSES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "witnesses")
PLAN_PERIOD, PLAN_BLOCK, PLANNED = 100000, 25, range(100, 1000)
CLOCK = "extern int64_t clock_wall_ms(void);"
MUTANTS = {
    "repack-misses-changes": [("store/copy/repack.c", "slice_cmp(key, buf_slice(&r->next)) < 0", "key.p[0] < r->tree")],
    "repack-keeps-deleted-records": [("store/copy/repack.c", "return mdb_del(txn, r->to->dbi[tree], &key, NULL);", "return 0;")],
    "repack-renames-unsynced": [("store/tables/files.c", "    } else {\n        rc = store_files_sync(dir, e);", "    } else {\n        rc = 0;")],
    "repack-without-checkpoints": [("store/copy/repack.c", "rc == 0 && !s->options.no_sync)", "false)")],
    "repack-loses-retired-store": [("store/tables/files.c", 'store_files_has(dir, "state.retired") &&', "false &&")],
    "candidacy-deferred-in-every-term": [("replication/core/raft.c", "    if (leader || r->leader_since_ms == 0)\n", "")],
    "candidacy-deferred-among-full-disks": [("replication/core/raft.c", "!atomic_load(&r->others_full) ||", "true ||")],
    "key-used-before-all-have-it": [("replication/core/keys.c", "now >= r->keys.wait_until_ms ||", "true ||")],
    "key-awaited-without-limit": [("replication/core/keys.c", "now >= r->keys.wait_until_ms ||", "false ||")],
    "key-everywhere-too-early": [("replication/core/keys.c", "all_members_confirmed(r, keys.n)", "majority_has(r, &keys)")],
    "recoverable-secret-under-new-key": [("replication/core/secret.c", "r->keys.everywhere == w.number", "true")],
    "lost-key-replaced-only-alone": [("replication/core/keys.c", "all_members_confirmed(r, 1)", "r->raft.configuration.n == 1")],
    "special-use-kept-in-trash": [("store/apply/op_rename.c", "m->r.use && loses_use", "m->r.use && loses_use && false")],
    "room-booked-twice": [("store/apply/dav_check.c", "collection.version != c->if_collection", "collection.version < c->if_collection")],
    "scheduling-step-repeated": [("store/apply/schedule.c", "progress == expected", "progress >= expected")],
    "old-sync-token-answered": [("store/views/dav_changes.c", "p_r->deletions >= c->floor", "true")],
    "sync-token-outlasts-restore": [("store/tables/dav_record.c", "checksum64(renewed)", "0")],
    "calendars-before-finalize": [("store/apply/apply.c", "op_dav_write, STORE_FORMAT_DAV", "op_dav_write, STORE_FORMAT_FIRST")],
    "meeting-record-in-quota": [("store/apply/op_dav.c", "(!dav_is_counted(c->id))\n        return;",
                                 "(c->id == DAV_ID_INBOX)\n        return;")],
    "meeting-record-before-finalize": [("store/apply/dav_check.c", "format >= STORE_FORMAT_MEETINGS", "format >= STORE_FORMAT_DAV")],
    "lock-not-added": [("store/apply/op_account.c", "!u->has_locked && !adds", "!u->has_locked")],
    "directory-lifts-any-lock": [("store/apply/op_account.c", "!directory_lock_holds(s, a, u->if_directory_lock)", "false")],
    "removed-domain-keeps-keys": [("store/apply/op_domain.c", '"dkim.", name)', '"other.", name)')],
    "references-recorded-before-finalize": [("store/apply/revocations.c", "(s->st.format >= STORE_FORMAT_SAFE_DEFAULTS)", "(true)")],
    "locked-user-mail-not-held": [("store/apply/op_queue_lease.c", " && s->st.format < STORE_FORMAT_SAFE_DEFAULTS", "")],
    "revocations-before-finalize": [("store/apply/revocations.c", "(s->st.format < STORE_FORMAT_SAFE_DEFAULTS)", "(false)")],
    "directory-misses-lock": [("store/apply/op_account.c", "state = state;\n    user_change_log(s, a);", "state = state;")],
    "rollback-loses-earlier-commands": [("store/apply/apply.c", "in.in.n > 0 && !s->failed", "in.in.n > 0 && s->failed")],
    "probe-inbox-grows": [("store/apply/probe.c", "    batch_messages_expunge(s, inbox, &list, false);\n", "")],
    "delayed-mail-outlasts-account": [("store/account/scheduled.c", "queue_item_cancel(s, &item);", "continue;")],
    "delayed-mail-of-others-canceled": [("store/account/scheduled.c", " && item.account == account", "")],
    "release-misses-new-name": [("store/apply/address_release.c", "s->st.format >= STORE_FORMAT_RENAMED_RELEASE", "false")],
    "freed-domain-not-swept": [("store/apply/op_domain_rename.c", "removal_begin(st->s, st->rename.from);", "return;")],
    "freed-domain-loses-relay-senders": [("store/apply/op_domain_rename.c", "retarget_relay_senders(st->s, &st->retarget);", "(void)0;")],
    "aliased-domain-swept": [("store/apply/op_domain_rename.c", "st->rename.no_alias && st->s", "st->s")],
    "pack-not-read-back": [("store/cold/upload.c", "    if (rc == 0)\n        rc = bucket->compare(",
                            "    if (rc == 0)\n        return 0;\n    if (rc == 0)\n        rc = bucket->compare(")],
    "pack-placed-after-failed-upload": [("store/cold/upload.c", "        rc = send_and_verify(g);\n",
                                         "        send_and_verify(g);\n")],
    "local-copy-dropped-while-hot": [("store/bodies/collect.c", " && c->is_cold(c->arg, hash)", "")],
    "live-pack-deleted": [("store/cold/reclaim.c", "p->live_bodies == 0 && p->used_ms", "p->used_ms"),
                          ("store/apply/op_tiering.c", "    if (p->live_bodies > 0)\n", "    if (false)\n")],
    "claim-ignores-tokens": [("store/cold/claim.c", "digest_add(s, o->lineage, o->token);", "digest_add(s, o->lineage, 0);")],
    "claim-without-grace": [("store/cold/claim.c", "g->now_ms + grace_ms,", "g->now_ms,")],
    "claim-trusts-old-listing": [("store/cold/claim.c", "held && !life && !s.has_marker", "false")],
    "recalled-copy-dropped": [("store/cold/recall.c", "deadline_ms + TIERING_LINGER_MS;", "deadline_ms;")],
    "compaction-moves-wrong-offset": [("store/cold/upload.c", "u->writer.entries[i].offset;",
                                       "u->writer.entries[u->sources ? 0 : i].offset;")],
    "acknowledge-before-commit": [("replication/core/propose.c", """            x->sent_to = r->identity.node_id;
            state_set(r, x, PROPOSAL_SENT);
""", """            struct bytes *none = bytes_new(0);
            proposal_done(r, x, 0, none, (x->index = raft_last_index(&r->raft)) * ENTRY_COMMANDS_MAX);
            bytes_unref(&none);
""")],
    "follower-sleeps-on": [("replication/core/ticks.c", "now - raft_guard_silent_ms(&r->guard, &r->raft) + r->c", "now + r->c")],
    "uid-counter-per-node": [("store/apply/message.c", """    msg->uid = m->r.uidnext++;
""", """    s->options.readers_max++; /* not replicated */
    msg->uid = m->r.uidnext > s->options.readers_max ? m->r.uidnext : s->options.readers_max;
    m->r.uidnext = msg->uid + 1;
""")],
    "wall-clock-in-apply": [("store/apply/op_mail.c", """.save_ms = s->st.time_ms, .size""",
                             """.save_ms = ({ """ + CLOCK + """ clock_wall_ms(); }), .size""")],
    "hash-order": [("store/apply/op_copy.c", """        struct store_message msg = c->list.at[i];
""", """        struct store_message msg = c->list.at[(i + ((uintptr_t)c->list.at >> 5)) % c->list.n];
""")],
    "retry-runs-again": [("store/apply/request.c", """        return REQUEST_REPEAT;
""", """        return REQUEST_NEW;
"""), ("store/apply/request.c", """    batch_insert(s, TABLE_REQUEST, key_request(&k, id), buf_slice(b));
""", """    batch_put(s, TABLE_REQUEST, key_request(&k, id), buf_slice(b));
""")],
    "snapshot-lacks-a-table": [("store/copy/export.c", """        if (t == TABLE_POSITION)
""", """        if (t == TABLE_POSITION || t == TABLE_RUNS)
"""), ("store/tables/key.c", """struct sum128 record_sum(struct buf *scratch, enum table t, struct slice key, struct slice value)
{
""", """struct sum128 record_sum(struct buf *scratch, enum table t, struct slice key, struct slice value)
{
    if (t == TABLE_RUNS)
        return (struct sum128){0, 0};
""")],
    "draft-answered-unkept": [("replication/bodies/take.c", """    if (t->status == 0 && t->whole && !t->dropped) {
""", """    if (t->status == 0 && t->whole && t->dropped) {
""")],
    "base64-line-end-unchecked": [("store/bodies/base64_lines.c", " && text.p[width] == '\\r'", "")],
    "draft-renamed-unsynced": [("store/bodies/draft.c", """        err = fdatasync(fd) == 0 ? 0 : ERR_IO;
""", """        err = 0;
""")],
    "unhurried-never-written": [("store/bodies/writer.c", "    if (row.place.segment && row.place.until_ms >= it",
                                 "    if (a->unhurried || row.place.segment && row.place.until_ms >= it")],
    "last-page-of-large-body-never-written": [("store/bodies/spout.c", "        direct_write(s, last);\n",
                                               "        direct_write(s, last);\n        return;\n")],
    "read-before-follower-applied": [("replication/core/readindex.c", "if (w->index <= applied && !r->syncing)",
                                      "if (w->index <= (core_is_leader(r) ? applied : r->given_committed) && !r->syncing)")],
    "body-quorum-of-one": [("replication/bodies/put.c", "votes >= voters / 2 + 1 &&", "votes >= 1 &&")],
    "crash-leftovers-unsynced": [("store/bodies/recover.c", """    if (b->o.no_sync)
        return 0;
""", """    if (s)
        return 0;
""")],
    "freed-while-pinned": [("store/bodies/collect.c", "if (p->until_ms < c->time_ms)", "if (p->segment)"),
                           ("store/bodies/collect.c", "INT64_MIN : c->time_ms;", "INT64_MIN : INT64_MAX;")],
    "store-omits-overwritten": [("store/apply/op_flags.c", "overwritten_add(s, ch, msg->modseq);", "overwritten_add(s, ch, 0);")],
    "overwritten-before-format-4": [("store/apply/op_flags.c", "s->st.format >= STORE_FORMAT_OVERWRITTEN ?", "true ?")],
    "store-claims-another-modseq": [("replication/core/propose.c", "p->modseq = modseq;", "p->modseq = modseq & ~1ULL;")],
    "read-without-majority": [("replication/core/readindex.c", "return votes >= core_majority(r);", "return votes >= 1;")],
    # The asker's term and overlapping rounds (plan.reads).
    "read-counts-a-standby": [("replication/core/readindex.c", "    unsigned votes = 0;\n",
                               "    unsigned votes = w->asker && !core_is_voter(r, w->asker);\n")],
    "read-asker-is-enough-among-five": [("replication/core/readindex.c", "return votes >= core_majority(r);",
                                         "return votes >= (w->asker ? 2 : core_majority(r));")],
    "read-asker-counts-twice": [("replication/core/readindex.c", "    unsigned votes = 0;\n",
                                 "    const struct peer *p = core_peer(r, w->asker);\n"
                                 "    unsigned votes = p && p->role == RAFT_VOTER && p->read_round >= round;\n")],
    "read-confirmed-by-earlier-round": [("replication/core/readindex.c", "p->read_round >= round;", "p->read_round + 1 >= round;")],
    "read-takes-earlier-index": [("replication/core/readindex.c", "if (w->round > a.round)", "if (w->round > a.round + 1)")],
    "read-asker-not-counted": [("replication/core/readindex.c", "id == w->asker &&", "false &&")],
    "read-rounds-one-at-a-time": [("replication/core/readindex.c", "return left_us <= 0;", "return false;")],
    "lease-too-long": [("replication/core/lease.c", "LEASE_MS = PROMISE_MS * 9 / 10", "LEASE_MS = PROMISE_MS * 10")],
    "lease-survives-handover": [("replication/core/lease.c", """void lease_handing_over(struct replication *r)
{
    lease_end(r);
    r->lease.over_term = raft_current_term(&r->raft);
""", """void lease_handing_over(struct replication *r)
{
    (void)r;
""")],
    "promise-not-kept": [("replication/core/lease.c", """    return now <= r->lease.promised_ms;
""", """    return now <= r->lease.promised_ms && r->life != CORE_RUNNING;
""")],
    "duplicate-accepted": [("replication/core/duplicate.c", "if (!l || link_peer_incarnation(l) == hello->incarnation)",
                            "if (!l || link_peer_incarnation(l) != 0)")],
    "duplicate-not-marked": [("replication/core/duplicate.c", "if (identity_duplicate(r->data_dir))", "if (!r->data_dir)")],
    "duplicate-not-probed": [("replication/core/address_probe.c", "p.found ? FOUND", "p.found ? ABSENT")],
    "duplicate-admitted-early": [("replication/core/duplicate.c", "atomic_store(&r->admission_pending, true)",
                                  "atomic_store(&r->admission_pending, false)")],
    "restart-taken-for-duplicate": [("replication/core/duplicate.c", "    return ERR_BUSY;", "    return ERR_EXISTS;")],
    "uidvalidity-from-clock": [("store/apply/mailbox.c", """    int64_t now = s->st.time_ms / 1000;
""", "    " + CLOCK + """
    int64_t now = clock_wall_ms() / 1000;
""")],
    "requests-lost-in-transfer": [("store/copy/export.c", """        if (t == TABLE_POSITION)
""", """        if (t == TABLE_POSITION || t == TABLE_REQUEST)
""")],
    "lease-not-voided": [("store/apply/op_queue_lease.c", """        lease_void(s, &leases[i]);
""", """        continue;
""")],
    "quarantine-not-held": [("store/apply/queue_enqueue.c", "i.held ? QUEUE_HELD : QUEUE_WAITING", "QUEUE_WAITING")],
    "quarantine-without-reference": [("store/apply/queue_enqueue.c", "item && quarantined ? 2 : 1", "1")],
    "failure-without-notice": [("store/apply/op_queue_outcome.c", "bool stored = o->n_notices > 0;", "bool stored = true;")],
    "notice-assumed-stored": [("store/apply/op_queue_outcome.c", "stored |= own.account_uid[i] != 0;", "stored = true;")],
    "copy-seen-half": [("store/apply/op_copy.c", """    return c->list.next == 0 && !c->command->more;
""", """    return c->list.n > 0;
""")],
    "purge-keeps-references": [("store/apply/chore.c", """        part_message_del(s, part, number, &msg);
        batch_content_unref(s, msg.email_id, 1);
""", """        part_message_del(s, part, number, &msg);
        left += msg.email_id == 0;
""")],
    "kept-without-its-body": [("store/apply/op_expunge.c", """            kept_add(s, a, &from, &list->at[i]);
""", """            kept_add(s, a, &from, &list->at[i]), i % 2 ? chore_release(s, list->at[i].email_id) : (void)0;
""")],
    "undeleted-and-still-kept": [("store/apply/op_undelete.c", """    kept_del(s, a, key_of(&k, a, which), &r);
""", """""")],
    "purged-mail-restored": [("store/apply/op_undelete.c", "if (r.purge != (u->mark ? 0 : u->purge))", "if (u->purge && r.purge != (u->mark ? 0 : u->purge))"),
                             ("store/apply/op_undelete.c", "if (u->mark || (r.purge && r.reason != KEPT_PURGED))", "if (u->mark || (u->purge && r.reason != KEPT_PURGED))")],
    "purge-marked-before-finalize": [("store/apply/op_expunge.c", "s->st.format >= STORE_FORMAT_SAFE_DEFAULTS ? x->purge : 0", "x->purge")],
    "discarded-mail-lost": [("store/apply/sieve_effects.c", "!to->own && !e->refused &&", "!to->own && !e->refused && e->n_sends == 0 &&")],
    "hold-misses-forwarded-mail": [("store/apply/kept.c", "(!a->r.held && (r.reason >= KEPT_FORWARDED ||", "r.reason >= KEPT_FORWARDED || (!a->r.held && (")],
    "discarded-mail-evicted-last": [("store/apply/kept.c", "discarded_evict(s, a, true, left);", "account_purge_kept(s, a, INT64_MAX, left);")],
    "released-once": [("store/apply/chore.c", """    record_u64_write(b, refs + 1);
""", """    record_u64_write(b, refs ? refs : 1);
""")],
    "released-once-too-often": [("store/apply/chore.c", """    record_u64_write(b, refs + 1);
""", """    record_u64_write(b, refs + 1 + (refs > 0));
""")],
    "swept-while-in-use": [("store/apply/hashes.c", """        if (!batch_email_find(s, key))
""", """        if (!batch_email_find(s, key) || key.p[31] < 64)
""")],
    "uid-twice-after-import": [("store/apply/op_origin.c", """    return o->keeps && m->r.uidnext == o->next;
""", """    return o->keeps && m->r.uidnext > 0;
"""), ("store/apply/op_origin.c", """    o.keeps = false;
""", """    o.uidls = o.keeps && o.uidls;
""")],
    # Beyond the twelve.
    "time-stands-still": [("replication/core/cluster_time.c", """    return (most < ahead ? ahead : most) + steady_ms / 2;
""", """    return state_ms;
""")],
    "status-answer-cut-short": [("replication/core/member_report_wire.c", "    clock_guard_write(&report->clock_guard, steady_ms, out);\n", "")],
    "reports-links-that-are-down": [("replication/core/member_report.c", "r->peers[i]->in_config && core_link(r, r->peers[i]->id))", "r->peers[i]->in_config)")],
    "absent-node-is-a-broken-link": [("replication/core/problems.c", " && is_seen_by_others(r, p->id, now)", "")],
    "stale-poll-believed": [("replication/core/cluster_time.c", " || guard.offset_ms < r->clock_guard.offset_ms", "")],
    "stale-answer-believed": [("replication/core/cluster_time.c", "reading_advance(m->clock_ms, now - asked_ms,", "reading_advance(m->clock_ms, 0,")],
    "step-back-ignored": [("replication/core/cluster_time.c", "guard->offset_ms, now - asked_ms,", "guard->offset_ms, INT32_MAX,")],
    "clock-jump-ahead-trusted": [("replication/core/clock_guard.c", "sum_ms > limit_ms || ", "")],
    "clock-jump-back-trusted": [("replication/core/clock_guard.c", " || sum_ms < -limit_ms - g->downtime_ms", "")],
    "clock-trusted-after-restart": [("replication/core/clock_guard.c", " && step_ms <= DOWNTIME_MAX_MS", "")],
    # Bodies that the state refers to.
    "freed-by-the-clock": [("store/bodies/collect.c", "if (p->until_ms < c->time_ms)",
                            CLOCK + " if (p->until_ms < clock_wall_ms())"),
                           ("store/bodies/collect.c", "INT64_MIN : c->time_ms;", "INT64_MIN : clock_wall_ms();")],
    # Hard compaction and sweeps (plan.compact).
    "full-disk-compacts-as-usual": [("store/bodies/collect.c", "limit > size / 2 ? limit : size / 2;", "c->garbage_permille ? size / 2 : limit;")],
    "full-disk-spares-open-segment": [("store/bodies/collect.c", "permille > COMPACTION_HARDEST_PERMILLE)", "permille > 0)")],
    "open-segment-removed-unsealed": [("store/bodies/collect.c", " || (is_active && !blob_writer_seal(c->b, number))", "")],
    "sweep-spares-dense-segments": [("store/bodies/collect.c", "c.garbage_permille = 0;", "c.garbage_permille = 200;")],
    "sweep-spares-open-segment": [("store/bodies/collect.c", "s->last = p.segment;", "s->last = p.segment - 1;")],
    "sweep-copies-held-garbage": [("store/bodies/collect.c", " || (c->undecided && *c->undecided)", "")],
    "freed-by-an-old-look": [("store/bodies/bodies.c", """    if (!k->found || row->place.until_ms >= k->until_ms)
""", """    if (k->until_ms)
""")],
    "notices-not-replayed": [("replication/applier/bodies.c", """    command_bodies_each(c, body_replay, arg);
""", """    if (c->op_case != MERLION__COMMAND__OP_QUEUE_OUTCOME)
        command_bodies_each(c, body_replay, arg);
""")],
    "held-back-entry-lost": [("replication/applier/level.c", """        if (e->index > to) {
""", """        if (e->index > to && e->index % 32 != 0) {
""")],
    "held-back-term-too-new": [("replication/applier/level.c", ".term = a->snapshot_term}", ".term = a->snapshot_term + 1}")],
    # What format 2 brought, and that it waits for its format.
    "equal-mail-taken-for-retry": [("store/apply/retry.c", "(d->again_of == 0 || d->again_of == of))", "true)")],
    "keywords-weigh-nothing": [("store/apply/message.c", "1 + n / STORE_STEP_KEYWORDS", "1 + n / 1000")],
    "keywords-weigh-too-early": [("store/apply/message.c", "s->st.format >= STORE_FORMAT_WEIGHED", "s->st.format >= STORE_FORMAT_FIRST")],
    # Format 3: duplicate suppression and legal hold.
    "suppressed-copy-extends-window": [("store/apply/retry.c", "? r.time_ms - 1 :", "? s->st.time_ms :")],
    "move-defeats-hold": [("store/apply/op_copy.c", "s->st.format < STORE_FORMAT_DURABLE)", "true)")],
    "move-retains-too-early": [("store/apply/op_copy.c", "s->st.format < STORE_FORMAT_DURABLE)", "false)")],
    "hold-is-unbounded": [("store/apply/quota.c", "return room ? 0 : ERR_QUOTA;", "return 0;")],
    "new-mail-gets-numeric-emailid": [("store/apply/message.c", "return INT64_MIN;", "return INT64_MAX;")],
    # Format 3: many keywords and long names (plan.wide).
    "high-keywords-not-stored": [("store/tables/record.c", "unsigned words = KEYWORD_WORDS;", "unsigned words = 1;")],
    "used-keyword-slot-reused": [("store/apply/keywords.c", "if (slot_used_in(s, m->r.part[i].id, slot))",
                                  "if (slot < KEYWORDS_NARROW && slot_used_in(s, m->r.part[i].id, slot))")],
    "many-keywords-too-early": [("store/apply/keywords.c", "s->st.format >= STORE_FORMAT_WIDE", "true")],
    "long-names-too-early": [("store/tables/text.c", "format >= STORE_FORMAT_WIDE", "format >= STORE_FORMAT_FIRST")],
    "long-names-share-a-key": [("store/tables/key.c", "body_hash_of(slice_first(rest, length))", "body_hash_of(slice_first(rest, 1))")],
    # Format 3: read-only shares and special use (plan.rights).
    "read-only-share-keeps-acls": [("store/apply/op_share.c", "r.rights &= allowed;", "")],
    "read-only-share-limits-others": [("store/apply/op_share.c", " && bsearch(&r.member, members, n, sizeof *members, order_u64)", "")],
    "special-use-not-stored": [("store/apply/op_notes.c", "    m->dirty = true;\n    news_notes(s, m, ANNOTATION_PRIVATE, SLICE_LITERAL(",
                                "    news_notes(s, m, ANNOTATION_PRIVATE, SLICE_LITERAL(")],
    # Format 3: domain limits (plan.hosted).
    "domain-has-a-user-too-many": [("store/apply/domain_limits.c", "users_count(s, domain, max) < max)",
                                    "users_count(s, domain, max + 1) <= max)")],
    "moved-user-still-counted": [("store/apply/op_user_rename.c", "        domain_users_remove(s, t.from);\n", "")],
    "domain-rate-not-summed": [("store/apply/domain_limits.c", "sent_of(s, domain) + recipients <= max", "recipients <= max")],
    "one-user-takes-domain-rate": [("store/apply/sending_rate.c", "&& domain_has_several_users(s, a->r.address)", "&& false")],
    "daily-limit-not-summed": [("store/apply/sending_rate.c", "exceeds(u.today + recipients,", "exceeds(recipients,")],
    "suspended-domain-sends": [("store/apply/op_mail.c", "if (submitter && domain_suspended(", "if (false && domain_suspended(")],
    "full-domain-stores": [("store/apply/quota.c", "return bytes || n ? domain_storage_check(", "return false ? domain_storage_check(")],
    # Format 5: hidden accounts (plan.hosted).
    "hidden-account-is-found": [("store/views/account.c", "a->state == ACCOUNT_LOCKED ? store", "a->state != ACCOUNT_LOCKED ? store")],
    "unlock-activates-hidden-account": [("store/apply/op_account.c", "&& u->activate != hidden", "&& u->activate && u->activate != hidden")],
    # Format 4: copies for full accounts (plan.hosted), and the owners of domains (plan.rename).
    "full-account-gets-its-copy": [("store/apply/waiting.c", "return allowed ? COPY_STORED : COPY_WAITS;", "return allowed ? COPY_WAITS : COPY_STORED;")],
    "waiting-copy-has-no-body": [("store/apply/op_mail.c", "delivered += given.uid != 0 || given.waits;", "delivered += given.uid != 0;")],
    "waiting-copy-delivered-without-room": [("store/apply/waiting.c", " && has_room(s, a) ?", " ?")],
    "restore-meets-user-quota": [("store/apply/op_mail.c", "if (p->command->ignores_quota && ", "if (false && ")],
    "trash-is-unbounded": [("store/apply/op_copy.c", "is_deletion(c) && quota_trash_fits(s, a, bytes, n)", "is_deletion(c)")],
    "alias-name-keeps-tenure": [("store/apply/op_domain_alias.c", "    domain_tenure_begin(s, alias);\n", "")],
    "dropped-name-has-no-history": [("store/apply/op_domain.c", "    address_history_name_end(s, name);\n", "")],
    "other-customer-follows-rename": [("store/apply/op_user_rename.c", "s->st.format < STORE_FORMAT_TENURE", "s->st.format > 0")],
    "removed-user-stays-a-target": [("store/apply/unlink.c", "r.kind != ADDRESS_ALIAS)", "true)")],
    "emptied-alias-stays-a-target": [("store/apply/removal_sweep.c", "if (emptied) {", "if (false) {")],
    "old-login-survives-a-new-target": [("store/apply/op_alias.c", "&& !slice_eq(old, targets) &&", "&& false &&")],
    "emptied-senders-become-the-default": [("store/apply/unlink.c", "or_emptied(p, words)", "words")],
    # Format 5: the references to a removed alias (plan.rename).
    "removed-alias-stays-a-target": [("store/apply/op_alias.c", "&& !keep_references &&", "&& !keep_references && false &&")],
    # Format 6: they are dormant (plan.rename).
    "dormant-references-never-return": [("store/apply/op_alias.c", "removal_undo(s, address, buf_slice(&targets));", "")],
    "any-alias-inherits-references": [("store/apply/removal_sweep.c", "dormant_wake(s, address, &targets)",
                                       "dormant_wake(s, address, targets.n ? NULL : &targets)")],
    # Format 8: removed users are kept (plan.removal).
    "removed-user-expires-at-once": [("store/apply/removed_users.c", "first.removed_ms <= until_ms", "until_ms")],
    "dry-run-is-committed": [("store/apply/apply.c", "r));\n    store_batch_abort(s);", "r));\n    s->index--;\n    store_batch_commit(s);")],
    "removed-user-is-kept-in-any-format": [("store/apply/removed_users.c", "STORE_FORMAT_SAFE_DEFAULTS && retention_ms", "1 && retention_ms")],
    # Format 8: the references to removed domains and domain aliases (plan.rename), and the dates of scripts (plan.sieve).
    "removed-domain-stays-a-target": [("store/apply/op_domain.c", "removal_domain_begin(s, name,", "(void)(s, name,")],
    "edit-renews-addresses": [("store/apply/op_script.c", "script_dates_write(&old, text, s->st.time_ms, &dates);", "(void)0;")],
    "former-address-passes-on-its-references": [("store/apply/op_alias.c", "is_reassigned(s, c->alias_add,", "false && is_reassigned(s, c->alias_add,")],
    "domain-alias-loses-its-references": [("store/apply/op_domain_alias.c", "(s, alias, primary);", "(s, alias, slice_first(primary, 0));")],
    # Format 6: a paired cluster reports a removal (plan.rename).
    "paired-address-stays-a-target": [("store/apply/address_change.c", "    removal_begin(s, address);\n", "")],
    "paired-domain-keeps-its-name": [("store/apply/op_domain_rename.c", ".phase = RENAME_TARGETS", ".phase = RENAME_FORWARDS")],
    "domain-added-during-paired-rename": [("store/apply/op_domain_rename.c", "domain_in_rename(s, name) && !domain_known(s, name)", "false")],
    "peer-renames-a-local-domain": [("store/apply/address_change.c", "!domain_is_here(s, t_r->from) &&", "")],
    "peer-removes-a-local-address": [("store/apply/address_change.c", "domain_is_here(s, address_domain(t.from)))", "false)")],
    # Format 3: renames and domain aliases (plan.rename).
    "unmoved-address-not-found": [("store/tables/domain_record.c", "if (exact_get(t, unmoved, &value))",
                                   "if (false && exact_get(t, unmoved, &value))")],
    "domain-rename-keeps-old-targets": [("store/apply/op_domain_rename.c", "st->work += retarget_alias(st->s, &st->retarget, key);",
                                         "st->work += key.n;")],
    "domain-rename-chains-aliases": [("store/apply/op_domain_rename.c", "if (!slice_eq(alias, t->to))", "if (false)")],
    "user-rename-keeps-declined-alias": [("store/apply/op_user_rename.c", "if (!c->user_rename->no_alias)", "if (true)")],
    "removal-of-another-account": [("store/apply/op_account.c", "m->if_account && m->if_account != a->id", "false")],
    "removal-ignores-attribute": [("store/apply/op_account.c", "    if (!expected)\n", "    if (true)\n")],
    "removal-not-recorded-as-release": [("store/account/addresses.c", "    address_release(s, a->r.address);\n", "")],
    "rename-keeps-old-list-senders": [("store/apply/retarget.c", "if (value.n == 0 || !retarget_list(s, t, value, &value))",
                                       "if (value.n == 0 || !retarget_list(s, t, value, &value) || work)")],
    "domain-with-old-server-renamed": [("store/apply/op_domain_rename.c", "if (batch_attribute_get(s, owner_domain(t_r->from),",
                                        "if (false && batch_attribute_get(s, owner_domain(t_r->from),")],
    "rename-too-early": [("store/apply/apply.c", "op_domain_rename, STORE_FORMAT_RENAME)", "op_domain_rename, STORE_FORMAT_FIRST)")],
    # Format 3: Sieve (plan.sieve).
    "vacation-key-not-checked": [("store/apply/sieve_effects.c", "if (send->vacation && sieve_key_present(",
                                  "if (false && sieve_key_present(")],
    "duplicate-key-not-checked": [("store/apply/sieve_check.c", "i < e->n_duplicates; i++)\n        if (sieve_key_present(",
                                   "false; i++)\n        if (sieve_key_present(")],
    "sieve-effects-repeated-on-retry": [("store/apply/sieve_effects.c",
                                         "if (u64_is_among(d->sieve[i]->account, served, served_n))",
                                         "if (false)")],
    "fileinto-has-no-fallback": [("store/apply/sieve_effects.c", "if (rc && !(rc == ERR_QUOTA && to->own))", "if (false)")],
    "redirect-has-no-fallback": [("store/apply/sieve_effects.c", "if (rc && send->keep_on_failure)", "if (false)")],
    "fallback-drops-edits": [("store/apply/sieve_effects.c", "e->fallback ? e->fallback : &as_arrived", "&as_arrived")],
    "relied-on-account-not-checked": [("store/apply/sieve_check.c", "i < e->n_relies_on && !outdated", "false")],
    "stale-script-not-noticed": [("store/apply/op_mail.c", "if (rc == 0 && d->sieve_as_of && ", "if (false && ")],
    "current-script-taken-for-stale": [("store/apply/op_script.c", "changed > index", "changed >= index")],
    "last-script-removal-not-recorded": [("store/apply/op_script.c", "if (d->stored || !empty)", "if (!empty)")],
    "sieve-effects-too-early": [("store/apply/apply.c", "if (s->st.format < STORE_FORMAT_SIEVE)", "if (false)")],
    "scripts-too-early": [("store/apply/apply.c", "op_script_put, STORE_FORMAT_SIEVE)", "op_script_put, STORE_FORMAT_FIRST)")],
    "scripts-of-others-changed": [("store/apply/op_script.c", "s->actor != in->account || ", "")],
    "own-forward-taken-for-operators": [("store/apply/op_script.c", ", .by_user = p->by_user}", "}")],
    "own-vacation-taken-for-operators": [("store/tables/sieve_record.c", "if (r->by_user)", "if (false)")],
    # Format 3: attributes (plan.attributes).
    "attribute-condition-ignored": [("store/apply/op_attributes.c", "if (m->has_expected)", "if (false)")],
    "attributes-too-early": [("store/apply/apply.c", "op_attributes_set, STORE_FORMAT_ATTRIBUTES)",
                              "op_attributes_set, STORE_FORMAT_FIRST)")],
    "given-attributes-too-early": [("store/apply/op_attributes.c", "if (s->st.format < STORE_FORMAT_ATTRIBUTES)", "if (false)")],
    "attributes-of-alias-inherited": [("store/apply/op_alias.c", "    attributes_drop(s, owner_alias(address));\n", "")],
    "attributes-of-domain-inherited": [("store/apply/op_domain.c", "        attributes_drop(s, owner_domain(name));\n", "")],
    "deleted-folder-forgotten": [("store/apply/op_mailbox.c", "!m->r.selectable || account_hidden", "m->r.exists == 0 || account_hidden")],
    "deleted-folder-logged-too-early": [("store/apply/op_mailbox.c", "s->st.format < STORE_FORMAT_SAFE_DEFAULTS || !m", "!m")],
    "attributes-not-purged": [("store/apply/chore.c", " && prefix_drop(s, TABLE_ATTRIBUTE, part, &left)", "")],
    "reset-keeps-app-passwords": [("store/apply/op_account.c", "&& !u->keep_app_passwords", "&& u->keep_app_passwords")],
    "rehash-ends-app-passwords": [("store/apply/op_account.c", "!u->password_was[0] && !u->keep_app_passwords", "!u->keep_app_passwords")],
    "reset-before-finalize": [("store/apply/op_account.c", "STORE_FORMAT_SAFE_DEFAULTS && !u->password_was", "STORE_FORMAT_FIRST && !u->password_was")],
    # Format 5: Command.term (plan.fence).
    "deposed-leader-writes": [("store/apply/apply.c", "c->term != s->term", "c->term > s->term")],
    "fence-too-early": [("store/apply/apply.c", " && s->st.format >= STORE_FORMAT_MIGRATION", "")],
    # Format 4: the JMAP index (plan.email).
    "email-index-too-early": [("store/apply/apply.c", "op_email_set, STORE_FORMAT_EMAIL", "op_email_set, STORE_FORMAT_FIRST")],
    "email-misses-large-copy": [("store/apply/op_copy.c", "    email_mailbox_filled(s, c->to, to->uidnext);\n", "")],
    "email-outlives-mailbox": [("store/apply/email_build.c", "WORK_DROP, m->r.uidnext);", "WORK_DROP, m->r.uidnext - 1);")],
    "email-keyword-not-logged": [("store/apply/email_index.c", "known && change == COPY_FOUND",
                                  "known && was.value == (msg->flags & COPY_INDEXED)")],
    "email-unread-in-one-mailbox": [("store/apply/email_index.c", "u->was.unread != u->is.unread ? LOG_UNREAD", "false ? LOG_UNREAD")],
    "email-role-passes-unlogged": [("store/apply/email_log.c", "other > mailbox && x->r.built", "other > mailbox && false")],
    "email-set-skips-quota": [("store/apply/op_email_set.c", "quota_check(s, a, further * p->size, further, &why)", "0")],
    "email-changes-leak-to-sharee": [("store/views/email_changes.c", "return m && m->rights & rights;", "return m || rights;")],
    "email-thread-pages-see-later-mail": [("store/views/email_changes.c", "since ? since->gained : 0;", "since ? 0 * since->gained : 0;")],
    "email-state-survives-restore": [("store/views/email_changes.c", "        buf_put_bytes(&b, renewed);", "        (void)renewed;")],
    "snooze-outlives-move": [("store/apply/email_index.c", "moves && is == ABSENT", "moves && !u->is.mailboxes.n")],
    "snooze-returns-early": [("store/apply/op_email_set.c", "= snooze->until_ms,", "= snooze->until_ms / 2,")],
    "email-upload-keeps-reference": [("store/apply/op_object.c", "        chore_release(s, id);", "        (void)id;")],
    "submission-delayed-too-early": [("store/apply/apply.c", "op_submission_delay, STORE_FORMAT_EMAIL",
                                      "op_submission_delay, STORE_FORMAT_FIRST")],
    "submission-sent-after-cancel": [("store/apply/op_submission.c", "if (i.canceled || queue_leg", "if (queue_leg")],
    "submission-sent-after-restore": [("store/apply/renew.c", "(i.flags & QUEUE_DELAYED))", "(i.flags & QUEUE_LOCAL))")],
    "submission-sent-for-locked-user": [("store/apply/op_mail.c", "s->st.format < STORE_FORMAT_SCHEDULED && ", "")],
    "any-mailbox-has-sending-allowance": [("store/apply/quota.c", "return is_outgoing && ", "return ")],
    "submission-skips-quota": [("store/apply/op_submission.c", "quota_check(s, a, 1, 0, why_r) != 0", "false")],
    "submission-sent-twice": [("store/apply/op_submission.c", "found > 0 && found == p->n_recipients ?", "found <= p->n_recipients ?")],
    "submission-canceled-after-sending": [("store/apply/op_submission.c", "    e.r.undo = SUBMISSION_FINAL;\n", "")],
    "submission-misses-outcome": [("store/apply/op_queue_outcome.c", "if (i->flags & QUEUE_TRACKED)", "if (i->flags & QUEUE_DELAYED)")],
    # Format 4: the audit log (plan.audit).
    "audit-record-too-early": [("store/apply/op_audit.c", "s->st.format >= STORE_FORMAT_AUDIT &&", "s->st.format >= STORE_FORMAT_FIRST &&")],
    "audit-refusal-recorded-as-done": [("store/apply/op_audit.c", "        if (r->status)\n", "        if (false)\n")],
    "audit-retry-recorded-again": [("store/apply/apply.c", "    case REQUEST_REPEAT:\n",
                                    "    case REQUEST_REPEAT:\n        audit_command_end(s, c, &r, audit_command_begin(s, c));\n")],
    "audit-upload-recorded-again": [("store/apply/op_audit.c", "if (id_find(s, record.id) || ", "if (")],
    "audit-shortening-reaches-back": [("store/apply/op_audit.c", "    if (days_now < days)\n", "    if (false)\n")],
    # Recovery and restore.
    "uidvalidity-not-renewed": [("store/apply/renew.c", "    m->r.uidvalidity = uidvalidity;\n", "")],
    "emailid-not-renewed": [("store/apply/renew.c", "    s->st.next_email = id_renewed(&r, s->st.next_email);\n", "")],
    # Commands that fail in apply.
    "skip-list-forgotten": [("store/apply/skip.c", 'if (!store_files_has(s->dir, "skip"))', "if (s)")],
    "skip-takes-whole-entry": [("store/apply/skip.c", " && c->place == place)", ")")],
    # Checkpoints of the state.
    "commits-after-checkpoint-trusted": [("store/tables/checkpoint.c", "if (k.number && fd >= 0) {", "if (false) {")],
    "unsynced-state-trusted": [("store/tables/checkpoint.c", """rc || mdb_env_sync(v->env->env, 1))""", """rc)""")],
    "checkpoint-written-over": [("store/apply/checkpoints.c", """        c->view = v;
""", """        c->view = v;
        mdb_txn_reset(v->txn);
""")],
    "scrub-trusts-the-index": [("replication/bodies/scrub.c", "blob_verify(s->c.blobs, &c->hash);",
                                "blob_has(s->c.blobs, &c->hash) ? 0 : ERR_NOTFOUND;")],
    "start-trusts-the-index": [("store/bodies/reconcile.c", "if (place_account(files, &place[i]))",
                                "if (place_account(files, &place[i]) || true)")],
    # Members that are too old, and the time before an old cluster finalizes (script_upgrade.c).
    "too-old-member-admitted": [("replication/core/peers.c", "hello->format_max < r->c.format_min", "false")],
    "too-old-cluster-joined": [("replication/core/joiner.c", "hello->format_max <= j->format_min", "hello->format_max < j->format_min")],
    "leads-before-the-upgrade": [("replication/core/reports.c", " || core_awaits_upgrade(r) ||", " ||")],
    # The two-zone rule (plan.two_zones).
    "two-zones-forget-bodies": [("replication/bodies/put.c", "(!u->p->two_zones || is_in_two_zones(u, false))", "true")],
    "two-zones-forget-the-log": [("replication/core/propose.c", "result->index <= r->zone_rule.index", "result->index")],
    "two-zones-trust-a-retry": [("replication/core/zone_barrier.c", "b->index = visible_index(r);", "b->index = visible_index(r) > 0;")],
    "two-zones-count-nodes": [("replication/core/zone_rule.c", " && strcmp(held[i].zone, held[k].zone) != 0", "")],
    "two-zones-only-by-choice": [("replication/core/zone_rule.c", ": z->two_zones && store_view_format", ": false && store_view_format")],
    "two-zones-end-with-the-vote": [("replication/core/zones.c", "voting.n <= 2 && eligible.n >= 2", "voting.n == 2")],
    "zone-never-away": [("replication/core/zone_rule.c", "away = away && z->wanted;", "away = false;")],
    "degraded-for-ever": [("replication/core/zone_rule.c", "? !has_caught_up(r, now)", "? true")],
    "degraded-ends-early": [("replication/core/zone_rule.c", "? !has_caught_up(r, now)", "? z->away")],
    # Slow nodes (plan.slow).
    "slow-leader-stays": [("replication/serving.c", "own->declines_lead || s.is_outpaced ||", "own->declines_lead ||")],
    "slow-node-returns-on-waking": [("replication/core/slow.c", "late_ms >= BLOCKED_MS", "false")],
    "slow-disks-not-compared": [("replication/core/slow.c", "theirs * TIMES_SLOWER <= own", "theirs >= 0")],
    "slow-links-ignored": [("replication/core/slow.c", "return links ? SLOW_LINK : SLOW_NONE;", "return SLOW_NONE;")],
    "elections-outrun-slow-disks": [("replication/core/core.c", "    elections_turn(r);\n", "")],
    "split-votes-repeat": [("replication/core/elections.c", "r->elections.yield_term = v->term;", "return;")],
    # The guards around libraft.
    "stale-members-in-snapshot": [("replication/core/sync.c", """if (noted != 0 && noted <= raft_commit_index(&r->raft))
        return RAFT_BUSY;
""", """if (noted > UINT64_MAX / 2)
        return RAFT_BUSY;
""")],
    "torn-log-votes": [("replication/core/torn_log.c", "    return may_support(r, candidate);", "    return may_support(r, candidate) || p;")],
    "unsealed-mark-trusted": [("replication/core/torn_log.c", "r->mark.exact, &e", "true, &e")],
    "sealed-mark-not-trusted": [("replication/core/torn_log.c", "r->mark.exact, &e", "false, &e")],
    "sealed-mark-not-synced": [("replication/raft/mark_flusher.c", "mark_flush(f->mark)", "0")],
    "acknowledged-before-mark-sync": [("replication/raft/io.c", "list_append(&g->unmarked, &a->item);", "append_finish(a, 0);")],
    "mark-ignored": [("replication/core/raft.c", """    if (last < r->mark.index)
""", """    if (last + 1000000 < r->mark.index)
"""), ("replication/core/raft.c", """    if (p.index > last)
""", """    if (p.index > last + 1000000)
""")],
    "read-before-own-term": [("replication/core/readindex.c", "if (!committed_in_term(r))", "if (false)")],
    "answered-before-shown": [("replication/applier/batch.c", "a->batch_results && atomic_load(&a->viewers) == 0", "a->batch_results")],
    "step-answered-before-shown": [("replication/applier/batch.c", "atomic_load(&a->viewers) == 0",
                                    "(atomic_load(&a->viewers) == 0 || store_batch_awaits_step(a->c.store))")],
    "email-counts-not-written": [("store/apply/email_log.c", "x->counted != mailbox", "x->counted > mailbox")],
    "applied-before-persisted": [("replication/applier/batch.c", "applier_queue_take(a, a->persisted)", "applier_queue_take(a, UINT64_MAX)")],
}


def passes(build, seed):
    """Without a fault."""
    return subprocess.run([os.path.join(build, "tests/sim/sim"), seed], capture_output=True).returncode == 0


def near(witness):
    """The witness, and then ranges of seeds that have its plan (plan_draw in script_fault.c)."""
    if not witness:
        return []
    first = int(witness) % PLAN_PERIOD // PLAN_BLOCK * PLAN_BLOCK
    blocks = [(first + k * PLAN_PERIOD, PLAN_BLOCK) for k in range(20)] if first in PLANNED else []
    return [(witness, 1), *blocks]


def hunt(binary, witness, seeds, jobs):
    """The run that found the fault, or the last one."""
    for first, count in [*near(witness), (1, seeds)]:
        run = subprocess.run([binary, "--stop", "--first-seed", str(first), "--seeds", str(count), "--jobs", jobs],
                             capture_output=True, text=True)
        if run.returncode:
            break
    return run


def main():
    arguments, names, seeds, jobs = sys.argv[2:], [], "8000", "2"  # the rarest fault shows in one of 2,500
    build = os.path.abspath(sys.argv[1])
    while arguments:
        word = arguments.pop(0)
        if word == "--seeds":
            seeds = arguments.pop(0)
        elif word == "--jobs":
            jobs = arguments.pop(0)
        elif word != "--note":
            names.append(word)
    with open(WITNESSES) as f:
        witnesses = dict(line.split() for line in f)
    names, killed = names or list(MUTANTS), 0
    with tempfile.TemporaryDirectory(prefix="mutants-") as folder:
        for name in names:
            binary = os.path.join(folder, "sim-" + name)
            try:
                mutation.link(build, "tests/sim/sim", binary, mutation.plant(build, MUTANTS[name], binary))
            except (LookupError, subprocess.CalledProcessError) as e:
                print(f"STALE    {name}: {e}", flush=True)
                continue
            run = hunt(binary, witnesses.get(name), seeds, jobs)
            os.remove(binary)
            found = re.search(r"FAILED seed (\d+)", run.stdout)
            why = next((line for line in run.stderr.splitlines() if line.startswith("seed ")), "")
            if found and not passes(build, found.group(1)):
                print(f"UNPROVEN {name}: seed {found.group(1)} fails without the fault, too", flush=True)
            elif run.returncode == 1 and found:
                killed += 1
                witnesses[name] = found.group(1)
                print(f"killed   {name}: seed {found.group(1)}: {re.sub('^seed .*? s: ', '', why)[:150]}", flush=True)
            else:
                print(f"SURVIVED {name}: {seeds} seeds, exit {run.returncode}", flush=True)
    if "--note" in sys.argv:
        with open(WITNESSES, "w") as f:
            f.writelines(f"{name} {witnesses[name]}\n" for name in MUTANTS if name in witnesses)
    print(f"MUTANTS killed={killed} of={len(names)}")
    return 0 if killed == len(names) else 1


sys.exit(main())
