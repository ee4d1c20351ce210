#!/usr/bin/env bash
# One would expect: if two transactions insert the same primary key, one of them fails; and of two
# upserts that both commit, the second updates the row of the first.
# What happens: with stoolap-python 0.5.0b2 at SNAPSHOT, both inserts commit, and the second
# replaces the first. An upsert of a row that was inserted after its snapshot commits without any
# effect. One thread is enough.
set -uo pipefail
package=stoolap-python version=0.5.0b2

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip -qq --disable-pip-version-check install --target lib "$package==$version" ||
  cannot "pip cannot install $package $version"

cat >transactions.py <<'EOF'
import stoolap, sys

db = stoolap.Database.open(":memory:")
db.execute("SET isolation_level = 'SNAPSHOT'")
db.execute("CREATE TABLE t (k INTEGER PRIMARY KEY, v TEXT)")

a, b = db.begin(), db.begin()
a.execute("INSERT INTO t VALUES (1, 'a')")
b.execute("INSERT INTO t VALUES (1, 'b')")
a.commit()
b.commit()

a, b = db.begin(), db.begin()
b.query("SELECT * FROM t")
for txn, v in (a, "a"), (b, "b"):
    txn.execute(f"INSERT INTO t VALUES (2, '{v}') ON CONFLICT (k) DO UPDATE SET v = t.v || '{v}'")
    txn.commit()

rows = [row["v"] for row in db.query("SELECT v FROM t ORDER BY k")]
if rows != ["b", "a"]:
    sys.exit(f"changed: the rows are {rows}")
print("all commit; inserts of a and b under one key leave b, and appends of a and b leave a")
EOF
result=$(PYTHONPATH=lib python3 transactions.py) || exit 1
echo "$package $version: $result"
