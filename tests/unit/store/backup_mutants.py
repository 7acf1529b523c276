#!/usr/bin/env python3
"""Plants one fault after the other in incremental backups: test_backup_chain or test_backup_snapshot must fail for each.
backup_mutants.py BUILD_DIRECTORY"""
import importlib
import os
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "sim"))
mutation = importlib.import_module("mutation")

# The file in store, its exact text, and the new text.
MUTANTS = {
    "delta-not-proven": ("copy/delta.c", "!sum128_eq(digest, o->to.digest)", "false"),
    "move-to-bucket-ignored": ("copy/delta.c", " || r.table == TABLE_LOCATION", ""),
    "first-batch-not-tracked": ("apply/tracker.c", "b->index >= index", "b->index > index"),
    "oldest-row-wins": ("backup/chain.c", "a->end > b->end", "a->end < b->end"),
    "oldest-entry-wins": ("backup/chain.c", "(x->delta < y->delta) - (x->delta > y->delta)", "x->delta < y->delta ? -1 : 1"),
    "damaged-chain-extended": ("backup/extend.c", "inventory_affects(&r->inventory, r->newest, m)", "false"),
    "base-not-verified": ("backup/inspect.c", "chunks_verify(x, &b->chunks, shares)", "0"),
    "deltas-not-verified": ("backup/inspect.c", "chunks_verify(x, &b->chain.stream, shares)", "0"),
    "one-base-for-all-points": ("backup/extend.c", "m->delta_n + 2 >= keep", "m->delta_n + 2 > keep"),
    "cold-mode-change-ignored": ("backup/extend.c", "m->refers != r->s->refer_to_cold", "false"),
    "packs-of-base-pruned": ("backup/extend.c", "i < last->pack_n", "false"),
}
SNAPSHOT_MUTANTS = {
    "view-open-during-upload": ("backup/snapshot.c", "!spool_is_full(s->spool)", "false"),
}

if __name__ == "__main__":
    sys.exit(mutation.unit_main("test_backup_chain", "store", MUTANTS, __doc__) or
             mutation.unit_main("test_backup_snapshot", "store", SNAPSHOT_MUTANTS, __doc__))
