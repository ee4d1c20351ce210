#!/usr/bin/env bash
# Records histories of SQLite and of PostgreSQL, and expects the verdicts of docs/how-to/sql-databases.md.
#
#     examples/history/databases.sh PATH/TO/quorate-test
set -euo pipefail
program="${1:?give the path of quorate-test}"
recorder="$(dirname "${BASH_SOURCE[0]}")/recorder.py"
python=python3
# The path of a socket must be short, and another user must be able to reach it.
dir="$(mktemp -d /tmp/quorate-databases.XXXXXX)"
trap '[[ ! -e "$dir/data/postmaster.pid" ]] || server pg_ctl stop -m immediate; rm -rf "$dir"' EXIT

# Runs a program of PostgreSQL, which refuses to run as root.
server() (
    cd "$dir"
    command=("$tools/$1" -D data "${@:2}")
    [[ "$(id -u)" != 0 ]] || command=(runuser -u nobody -- "${command[@]}")
    "${command[@]}" >/dev/null
)

# Records a history with the other arguments, and fails unless the level $1 holds.
record() {
    "$python" "$recorder" --count 300 "${@:2}" >"$dir/history.jsonl"
    "$program" judge "$dir/history.jsonl" --consistency "$1"
}

# At PostgreSQL's level $1, the level $2 holds.
holds() {
    printf '\nPostgreSQL, %s\n' "$1"
    record "$2" psycopg2 "host=$dir port=5432 user=postgres dbname=postgres" \
        --begin "BEGIN ISOLATION LEVEL $1"
}

# Also, the anomaly $4 rules out the level $3. That takes a race, so there are several attempts.
holds_but_not() {
    for _ in {1..50}; do
        holds "$1" "$2"
        code=0
        "$program" judge "$dir/history.jsonl" --consistency "$3" --format json >"$dir/verdict" ||
            code=$?
        ((code != 0)) || continue
        ((code == 10)) || { cat "$dir/verdict" && return 1; }
        anomaly="$("$python" -c 'import json, sys
print(json.load(sys.stdin)["histories"][0]["witness"]["anomaly"])' <"$dir/verdict")"
        echo "not $3: $anomaly"
        [[ "$anomaly" != "$4" ]] || return 0
    done
    echo "error: no history at $1 had $4" >&2
    return 1
}

echo SQLite
record strict-serializable sqlite3 "$dir/sqlite.db"

# Debian's driver is for Debian's Python, and its server is not on the path.
"$python" -c 'import psycopg2' 2>/dev/null || python=/usr/bin/python3
initdb="$(command -v initdb || printf '%s\n' /usr/lib/postgresql/*/bin/initdb | tail -1)"
if [[ ! -x "$initdb" ]] || ! "$python" -c 'import psycopg2' 2>/dev/null; then
    echo 'error: install the packages postgresql and python3-psycopg2' >&2
    exit 1
fi
tools="$(dirname "$initdb")"
[[ "$(id -u)" != 0 ]] || chown nobody "$dir"
server initdb --no-sync --no-locale --auth trust --username postgres
server pg_ctl start --log log -o "-k $dir -h '' -p 5432 -c fsync=off -c deadlock_timeout=10ms" ||
    { cat "$dir/log" && exit 1; }

holds_but_not 'READ COMMITTED' read-committed read-atomic internal
holds_but_not 'REPEATABLE READ' snapshot-isolation serializable G2-item
holds SERIALIZABLE serializable
