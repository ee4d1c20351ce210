#!/usr/bin/env bash
# One would expect: a term has at most one leader, so that the term can serve as a fencing token.
# What happens: a follower of cowsql's raft 0.22.1 that has become the only voter takes over at its
# next timeout, without a new term. The leader that has removed itself still leads in that term.
set -uo pipefail
package=libraft-dev version=0.22.1

cannot() { echo "not tried: $*" >&2; exit 2; }
changed() { echo "changed: $*" >&2; exit 1; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
# The package comes from Debian 13, through a list of sources of its own.
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' | sed -n '/security/!{p;q}')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >list
mkdir -p lists/partial
apt=(apt-get -qq -o "Dir::Etc::sourcelist=$dir/list" -o Dir::Etc::sourceparts=-
  -o "Dir::State::lists=$dir/lists" -o "Dir::Cache=$dir" -o Acquire::Languages=none)
{ "${apt[@]}" update && "${apt[@]}" download "$package"; } 2>apt.log
dpkg -x "${package}_$version"-*.deb root || cannot "apt-get has no $package $version"

cat >main.c <<'EOF'
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>

static struct raft nodes[3];
static raft_time now;

/* Returns an entry that makes the members from `first` to 2 the voters. */
static struct raft_entry *voters(raft_term term, raft_id first) {
    struct raft_entry *entry = calloc(1, sizeof *entry);
    struct raft_configuration all;
    raft_configuration_init(&all);
    for (raft_id id = first; id <= 2; id++) raft_configuration_add(&all, id, id == 1 ? "1" : "2", RAFT_VOTER);
    *entry = (struct raft_entry){.term = term, .type = RAFT_CHANGE};
    raft_configuration_encode(&all, &entry->buf);
    entry->batch = entry->buf.base;
    return entry;
}

/* Handles an event and all that follows from it. The answer to the second entry is still under way. */
static void step(raft_id me, struct raft_event event) {
    struct raft_update update;
    event.time = now;
    event.capacity = 1000;
    if (raft_step(&nodes[me], &event, &update)) exit(1);
    if (!(update.flags & RAFT_UPDATE_MESSAGES) || (me == 2 && raft_last_index(&nodes[2]) == 2)) return;
    struct raft_message message = update.messages.batch[0];
    if (message.type == RAFT_APPEND_ENTRIES)
        message.append_entries.entries = message.append_entries.n_entries ? voters(2, 2) : NULL;
    message.server_id = me;
    message.server_address = me == 1 ? "1" : "2";
    step(3 - me, (struct raft_event){.type = RAFT_RECEIVE, .receive = {&message}});
}

static void time_out(raft_id me) {
    now = raft_timeout(&nodes[me]);
    step(me, (struct raft_event){.type = RAFT_TIMEOUT});
}

int main(void) {
    for (raft_id id = 1; id <= 2; id++) {
        raft_init(&nodes[id], NULL, NULL, id, id == 1 ? "1" : "2");
        step(id, (struct raft_event){.type = RAFT_START, .start = {1, 0, NULL, 1, voters(1, 1), 1}});
    }
    time_out(1);
    step(1, (struct raft_event){.type = RAFT_SUBMIT, .submit = {voters(2, 2), 1}});
    step(2, (struct raft_event){.type = RAFT_PERSISTED_ENTRIES, .persisted_entries = {2}});
    time_out(2);
    for (raft_id id = 1; id <= 2; id++)
        printf("%llu is %s in term %llu%s", id, raft_state_name(raft_state(&nodes[id])),
               raft_current_term(&nodes[id]), id == 1 ? ", and " : "\n");
}
EOF
cc -Iroot/usr/include main.c root/usr/lib/*/libraft.a -o main 2>build.txt || cannot "it does not build: $(grep -m1 error build.txt)"
found=$(./main) || changed "the program fails"
told='1 is leader in term 2, and 2 is leader in term 2'
[ "$found" = "$told" ] || changed "$found"
echo "$package $version: $found"
