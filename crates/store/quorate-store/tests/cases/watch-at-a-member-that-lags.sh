#!/bin/bash
# A follower sleeps through writes and their compaction. Its watches go on, and miss nothing.
. "$(dirname "$0")/group.sh"
group g raft --port $port
follower=$(awk '/follower/ { print substr($1, 2); exit }' g.log) leader=$(awk '/ leader / { print substr($1, 2); exit }' g.log)
for name in idle busy; do
  timeout 20 etcdctl --endpoints 127.0.0.1:$((port + 10 * follower)) watch $name --prefix --rev 1 >$name 2>&1 & watchers+=($!)
  at $leader put $name first
  until grep -q first $name; do sleep 0.1; done
done
kill -STOP "$(cat g/p$follower/log/lock)"
for i in 4 5 6 7 8; do at $leader put busy $i; done
at $leader compaction 8
kill -CONT "$(cat g/p$follower/log/lock)"
at $leader put idle last; at $leader put busy last
until grep -q last idle && grep -q last busy; do kill -0 ${watchers[0]} && kill -0 ${watchers[1]} || exit; sleep 0.1; done
kill "${watchers[@]}"
[ "$(grep -c PUT busy)" = 7 ]
