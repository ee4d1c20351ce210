#!/bin/bash
# A start closes what belongs to the store, and nothing that is the user's.
. "$(dirname "$0")/group.sh"
set -e
umask 022
once() { quorate-store up raft --nodes 1 --port $port --keep "$1" --once; }
run() { : >serve.log; quorate-store serve "$@" 2>serve.log & up=$!; until_ok grep -q 'serving clients' serve.log; stop; }
mode() { [ "$(stat -c %a "$2")" = "$1" ] || { ls -ld "$2"; exit 1; }; }

once g; chmod -R a+rX g; once g; is_private g

# A process that was killed has left a file unfinished.
touch g/p0/.quorate-a1b2c3; chmod -R a+rX g
run --config g/p0.toml; is_private g/p0 g/p0.batches; mode 755 g; mode 644 g/p0.toml
[ ! -e g/p0/.quorate-a1b2c3 ]

# Now the folder is a working folder, and the log has a link to a file of the user.
touch g/notes.txt g/p7.log; ln -s ../../notes.txt g/p0/log/notes; chmod -R a+rX g
once g; is_private g/p0*; mode 755 g; mode 644 g/notes.txt; mode 644 g/p7.log

mkdir home; sed 's/^data = .*/data = "."/' g/p0.toml >home/p0.toml
run --config home/p0.toml --new; is_private home/log; mode 755 home; mode 644 home/p0.toml
