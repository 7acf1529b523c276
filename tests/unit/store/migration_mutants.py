#!/usr/bin/env python3
"""Plants one fault after the other in the store's part of a migration: test_store_migration must fail for each.
migration_mutants.py BUILD_DIRECTORY"""
import importlib
import os
import sys

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "sim"))
mutation = importlib.import_module("mutation")

# The file in store, its exact text, and the new text.
MUTANTS = {
    "no-fence": ("apply/apply.c", "c->term != s->term", "false"),
    "fence-before-finalize": ("apply/apply.c", " && s->st.format >= STORE_FORMAT_MIGRATION", ""),
    "enrolled-before-finalize": ("apply/op_account.c", "s->st.format >= STORE_FORMAT_MIGRATION && ", ""),
    "vacated-before-finalize": ("apply/op_account.c", "s->st.format < STORE_FORMAT_MIGRATION || ", ""),
    "removed-address-rejoins": ("apply/op_account.c", "migration_address_vacate(s, address);", ""),
    "renamed-address-rejoins": ("apply/op_user_rename.c", "migration_address_vacate(s, t.from);", ""),
    "staged-without-old-server": ("views/migration.c", "store_old_server_takes(v, entry.source)", "true"),
}

if __name__ == "__main__":
    sys.exit(mutation.unit_main("test_store_migration", "store", MUTANTS, __doc__))
