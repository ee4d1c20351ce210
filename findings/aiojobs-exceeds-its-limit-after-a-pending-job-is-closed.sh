#!/usr/bin/env bash
# One would expect: a `Scheduler(limit=1)` runs one job at a time, also if a pending job is closed.
# What happens: aiojobs 1.4.0 counts the active jobs as all jobs less those in its queue. A pending job
# that is closed leaves the first number but stays in the queue, so the next job starts beside the first.
set -uo pipefail
package=aiojobs version=1.4.0

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip install --quiet --no-compile --target lib "$package==$version" >pip.log 2>&1 ||
  cannot "pip cannot install $package $version"

cat >jobs.py <<'EOF'
import asyncio, sys
import aiojobs


async def most_at_once(close_the_second):
    running = most = 0
    started, finish = asyncio.Event(), asyncio.Event()

    async def job():
        nonlocal running, most
        running += 1
        most = max(most, running)
        started.set()
        await finish.wait()
        running -= 1

    async with aiojobs.Scheduler(limit=1) as scheduler:
        jobs = [await scheduler.spawn(job()) for _ in range(3)]
        await started.wait()
        if close_the_second:
            await jobs[1].close()
        for _ in range(100):  # There is no timer and no I/O, so all that can start does so in a few turns.
            await asyncio.sleep(0)
        finish.set()
    return most


control, closed = asyncio.run(most_at_once(False)), asyncio.run(most_at_once(True))
print(f"most jobs at once with limit=1: {control} if none is closed, {closed} if a pending one is closed")
sys.exit(0 if (control, closed) == (1, 2) else 1)
EOF
result=$(PYTHONPATH=lib timeout 60 python3 jobs.py)
status=$?
[ -n "$result" ] || cannot "the program ended with status $status and no result"
[ "$status" = 0 ] || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
