#!/usr/bin/env bash
# One would expect: a reader that has queued behind a waiting writer enters when that writer is cancelled,
# since only readers hold the lock then.
# What happens: aiorwlock 1.5.1 wakes waiters only when nobody holds the lock. The reader waits until all
# other readers have left, while a reader that comes later enters at once.
set -uo pipefail
package=aiorwlock version=1.5.1

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
trap 'rm -rf "$dir"' EXIT
python3 -m pip install --quiet --no-compile --target lib "$package==$version" >pip.log 2>&1 ||
  cannot "pip cannot install $package $version"

cat >readers.py <<'EOF'
import asyncio, sys
import aiorwlock


async def settle():
    """There is no timer and no I/O, so all that can go on does so in a few turns of the loop."""
    for _ in range(100):
        await asyncio.sleep(0)


async def main():
    lock, entered = aiorwlock.RWLock(), []

    async def use(side, name):
        async with side:
            entered.append(name)

    async def start(side, name):
        task = asyncio.create_task(use(side, name))
        await settle()
        return task

    async with lock.reader:
        writer = await start(lock.writer, "writer")
        early = await start(lock.reader, "early reader")
        writer.cancel()
        await asyncio.wait([writer])
        await settle()
        late = await start(lock.reader, "late reader")
        meanwhile = list(entered)
    await asyncio.gather(early, late)
    print(f"entered after the writer was cancelled: {meanwhile}; after the first reader left: {entered}")
    return meanwhile == ["late reader"] and entered == ["late reader", "early reader"]


sys.exit(0 if asyncio.run(main()) else 1)
EOF
result=$(PYTHONPATH=lib timeout 60 python3 readers.py)
status=$?
[ -n "$result" ] || cannot "the program ended with status $status and no result"
[ "$status" = 0 ] || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
