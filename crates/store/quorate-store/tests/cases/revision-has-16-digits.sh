#!/bin/bash
# Lua and its cjson print 14 digits. A restored revision must survive that, unless it was longer before.
. "$(dirname "$0")/group.sh"
set -e
restored() { quorate-store restore "$@" --nodes 1 --port $port | sed -n 's/.*goes on from revision \(.*\)\./\1/p'; }
group g raft --nodes 1 --port $port; at 0 put a b; stop
first=$(restored g/p0 --data first) second=$(restored g/p0 --data second)
((first < second && second < 10 ** 14))
group second raft; (($(revision) == second)); stop
quorate-store restore g/p0 --data long --raise $((10 ** 14 - 10)) 2>&1 | grep '14 digits'
restored g/p0 --data high --raise $((8 * 10 ** 13))
quorate-store restore high/p0 --data higher 2>&1 | grep 'ahead of this machine'

# An earlier version has restored this group, to the microseconds since 1970.
mkdir old; sed "1i age = $(date +%s%6N)" g/p0.toml >old/p0.toml
quorate-store serve --config old/p0.toml --new & up=$!
until_ok at 0 put a b; seen=$(revision); stop
quorate-store restore old/p0 --data warned | grep 'too long already'
(($(restored old/p0 --data again) > seen + 1000))
