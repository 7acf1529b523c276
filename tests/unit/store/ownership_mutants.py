#!/usr/bin/env python3
"""Plants one fault after the other in the fence around a domain that moves: test_store_ownership must fail for each.
ownership_mutants.py BUILD_DIRECTORY"""
import importlib
import os
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "sim"))
mutation = importlib.import_module("mutation")

# The file in store, its exact text, and the new text.
MUTANTS = {
    "delivery-passes": ("apply/fence.c", "by_account(f, d->accounts[i])", "by_account(f, d->accounts[0])"),
    "snooze-returns": ("tables/due_scan.c", "is_snooze ? ownership_is_writable(&o)", "is_snooze ? true"),
    "sweep-skips-frozen": ("apply/ownership_lookup.c", "? TURN_WAIT", "? TURN_SKIP"),
    "restore-unnoticed": ("apply/renew.c", "ownership_renew(s);", ""),
    "diverged-copy-expires": ("ownership/review.c", "if (ownership_may_have_diverged(&r->local))", "if (false)"),
    "older-owner-unnoticed": ("ownership/review.c", "owner->epoch < r->local.epoch || ", ""),
    "adoption-unnoticed": ("ownership/transition.c", "c->action == OWNERSHIP_ADOPT || ", ""),
    "purged-domain-bounces": ("views/pair_route.c", "return ownership_is_elsewhere(o)", "return o->state == OWNERSHIP_RETAINED"),
    "purged-alias-bounces": ("apply/ownership_upkeep.c", "OWNERSHIP_ALIAS, alias), domain", "OWNERSHIP_ALIAS, alias), alias"),
    "claim-unnoticed": ("ownership/transition.c", "OWNERSHIP_ADOPT || c->action == OWNERSHIP_CLAIM", "OWNERSHIP_ADOPT"),
    "next-move-hides-rollback": ("ownership/review.c", "owner->lineage != r->local.lineage", "!owner->lineage"),
    "offer-hides-older-epoch": ("ownership/transition.c", " || c->epoch > o->epoch", ""),
    "override-keeps-lineage": ("ownership/review.c", "r->is_partial && ", "false && "),
    "removed-domain-keeps-lineage": ("apply/op_ownership.c", "if (!domain_known(s, domain))", "if (false)"),
}

if __name__ == "__main__":
    sys.exit(mutation.unit_main("test_store_ownership", "store", MUTANTS, __doc__))
