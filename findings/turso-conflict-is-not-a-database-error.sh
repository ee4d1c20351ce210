#!/usr/bin/env bash
# One would expect: as in PEP 249 and in sqlite3, `except turso.Error` catches every error of the
# database, above all the conflict after which a transaction is to be tried again.
# What happens: with pyturso 0.8.4, a write from a stale snapshot raises BusySnapshot, which is not
# a turso.Error. A loop that retries transactions misses it.
set -uo pipefail
package=pyturso version=0.8.4

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip -qq --disable-pip-version-check install --target lib "$package==$version" ||
  cannot "pip cannot install $package $version"

cat >transactions.py <<'EOF'
import sys, turso

a, b = turso.connect("test.db"), turso.connect("test.db")
a.execute("CREATE TABLE t (v INTEGER)")
a.execute("BEGIN")
a.execute("SELECT * FROM t").fetchall()
b.execute("INSERT INTO t VALUES (1)")
b.commit()
try:
    a.execute("INSERT INTO t VALUES (2)")
except turso.Error as error:
    sys.exit(f"changed: {error!r} is a turso.Error")
except Exception as error:
    print(f"{error!r} is not a turso.Error")
else:
    sys.exit("changed: there is no conflict")
EOF
result=$(PYTHONPATH=lib python3 transactions.py) || exit 1
echo "$package $version: $result"
