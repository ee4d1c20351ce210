#!/bin/bash
# Writes what `tests/suite/stored_data.rs` opens: the folders of two clusters after `kill -9`, and a backup.
#
#     write.sh PROGRAM FOLDER
#
# Run it once with the program of each release, and name the folder after its commit. Never replace
# the files of an earlier release, because users have such files. It needs etcdctl, curl and GNU tar.
set -euo pipefail
program=$(realpath "$1") out=$(realpath -m "$2") work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -r "$work"' EXIT
mkdir "$out"
cd "$work"
umask 022
export ETCDCTL_API=3 ETCDCTL_COMMAND_TIMEOUT=60s

has_snapshots() { ! ls "$1"/p?/log/0000000000000000.log 2>/dev/null | grep -q .; }
refused_put() { ! head -c "$1" /dev/zero | etcdctl put filler --lease 404 2>/dev/null; }
grant() { curl -sf --noproxy '*' "$ETCDCTL_ENDPOINTS/v3/lease/grant" -d "{\"ID\":$1,\"TTL\":$2}"; }

write() {    # PROTOCOL PORT
    "$program" up "$1" --port "$2" --keep "$1" --set snapshot=20 >"$1.out" &
    until grep -q Ctrl-C "$1.out"; do sleep 0.2; done
    export ETCDCTL_ENDPOINTS=127.0.0.1:$2

    # All this ends up in the snapshot. The filler pushes the older values into the file of values.
    grant 7 1000000
    etcdctl put early gold
    etcdctl put early-leased silver --lease 7
    head -c 100000 /dev/zero | etcdctl put large
    etcdctl user add ann:hers
    etcdctl role add orders
    etcdctl role grant-permission orders readwrite orders/ --prefix=true
    etcdctl user grant-role ann orders
    for _ in {1..9}; do head -c 1000000 /dev/zero | etcdctl put filler; done
    etcdctl del filler
    etcdctl put history first
    etcdctl compaction 15

    # A snapshot replaces the log once that is long. These requests fill it, and change nothing.
    # The small ones lead to further snapshots on Simplex, which keeps the blocks between the last two.
    for _ in {1..10}; do refused_put 1000000; done
    until has_snapshots "$1"; do refused_put 200000; done
    for _ in {1..80}; do refused_put 1; done

    # The end of this is only in the log, after the last snapshot.
    etcdctl put history second
    etcdctl put deleted soon
    etcdctl del deleted
    etcdctl compaction 16
    etcdctl put history third
    grant 8 2000000
    etcdctl put late-leased copper --lease 8
    grant 9 3000000
    etcdctl put revoked tin --lease 9
    etcdctl lease revoke 9
    printf 'value("early") = "gold"\n\nput orders/1 new\nput orders/2 paid\n\n\n' | etcdctl txn
    etcdctl user add root:secret
    etcdctl auth enable
    etcdctl --user ann:hers put orders/1 sent
    [[ $1 != raft ]] || "$program" backup --from "$ETCDCTL_ENDPOINTS" --user root:secret backup.db

    kill -9 $(cat "$1"/p?/log/lock)
    kill $!
    wait
    rm "$1"/*.log
}

write raft 23900
write simplex 23930

# Most of these files is zeros. As holes, they take no time to unpack, and the content is the same.
find raft simplex -type f -exec fallocate --dig-holes {} \;
for name in raft simplex backup.db; do
    tar --sparse --owner 0 --group 0 --numeric-owner -c "$name" | gzip -9n >"$out/${name%.db}.tar.gz"
done
