/* Checks the links in the members' reports, and the condition link-broken, against the simulated network. Runs on the scripts' host. */
#ifndef SIM_SCRIPT_LINKS_H
#define SIM_SCRIPT_LINKS_H

/* For a cluster that is well. It is well again afterwards. */
void links_check(void);

#endif
