#!/usr/bin/env python3
"""Plants one fault after the other in the mirror of a domain and in the history of its addresses: a unit test must fail for each.
mirror_mutants.py BUILD_DIRECTORY"""
import importlib
import os
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "sim"))
mutation = importlib.import_module("mutation")

# The file in store, its exact text, and the new text.
MUTANTS = {
    "late-page-applied": ("mirror/op_page.c", "get_be64(last.p + 8) > modseq", "false"),
    "body-by-hash": ("mirror/op_page.c", "mirror_same_body(old, i) ? batch", "old != i ? batch"),
    "any-domain": ("mirror/place.c", "slice_eq(address_domain(a_r->address), p->domain)", "true"),
    "unsettled-forgotten": ("mirror/source.c", "if (!w->is_unsettled)", ""),
    "new-copy-trusted": ("mirror/source.c", "w->since = w->visited = 0;", "is_same = true;"),
    "mailbox-not-dirty": ("mirror/dirty.c", "return mailbox_account(p, get_be64(key.p));", "return NO_ACCOUNT;"),
    "unknown-changes-ignored": ("mirror/dirty.c", "|| !changes_add(d, p, &now))", "|| (!changes_add(d, p, &now) && d->round == 1))"),
    "undone-changes-ignored": ("mirror/dirty.c", ".keeps_undone = true", ".keeps_undone = false"),
    "discarded-account-ignored": ("mirror/source.c", "mirror_dirty_add_all(&m->dirty); /*", "/*"),
    "any-owner-returns": ("apply/arrival.c", " && get_be64(value.p) == domain_tenure_id(t, name)", ""),
    "restore-drops-offset": ("apply/renew.c", "(s->index + s->modseq_offset)", "s->index"),
    "retained-edits-missed": ("account/mirror_retained.c", "get_be64(value.p) > since", "false"),
}
MODEL_MUTANTS = {
    "modseq-offset-lost": ("apply/batch.c", "modseq_offset_load(s);", ""),
    "changes-missed": ("account/mirror_messages.c", "p->mailbox, since,", "p->mailbox, since + 99999,"),
    "uidls-lost": ("account/mirror_messages.c", "if (w->origin.uidls)", "if (false)"),
}
HISTORY_MUTANTS = {
    "history-stays": ("account/mirror_domain.c", "p->domain), history_convert);", "SLICE_LITERAL(\"-\")), history_convert);"),
    "earlier-holder-forgotten": ("apply/address_history.c", "h.last = mark_advance(s, address);",
                                 "h.other = 0, h.last = mark_advance(s, address);"),
    "mark-follows-clock": ("apply/address_history.c", "if (mark < (uint64_t)s->st.time_ms)", ""),
}

if __name__ == "__main__":
    sys.exit(mutation.unit_main("test_store_mirror", "store", MUTANTS, __doc__)
             or mutation.unit_main("test_store_mirror_model", "store", MODEL_MUTANTS, __doc__)
             or mutation.unit_main("test_mirror_parts", "store", HISTORY_MUTANTS, __doc__))
