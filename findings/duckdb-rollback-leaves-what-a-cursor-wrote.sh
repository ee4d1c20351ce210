#!/usr/bin/env bash
# One would expect: as in PEP 249, a cursor works in the transaction of its connection.
# What happens: with duckdb 2.0.1, cursor() opens another connection, which commits each statement
# at once. begin() and rollback() succeed, and the cursor's row stays.
set -uo pipefail
package=duckdb version=2.0.1

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip -qq --disable-pip-version-check install --target lib "$package==$version" ||
  cannot "pip cannot install $package $version"

cat >transactions.py <<'EOF'
import duckdb, sys

connection = duckdb.connect()
connection.execute("CREATE TABLE t (writer TEXT)")
connection.begin()
connection.execute("INSERT INTO t VALUES ('connection')")
connection.cursor().execute("INSERT INTO t VALUES ('cursor')")
connection.rollback()
rows = connection.execute("SELECT * FROM t").fetchall()
if rows != [("cursor",)]:
    sys.exit(f"changed: the rows are {rows}")
print(f"apilevel {duckdb.apilevel}; after rollback() the table has {rows}")
EOF
result=$(PYTHONPATH=lib python3 transactions.py) || exit 1
echo "$package $version: $result"
