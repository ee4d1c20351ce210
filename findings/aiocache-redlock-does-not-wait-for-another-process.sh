#!/usr/bin/env bash
# One would expect: a `RedLock` on Redis makes a caller in another process wait for the release or the end
# of the lease. Its docstring warns that it is meant for performance, may fail "from time to time", and is
# not for "real resource exclusion". But it also says that "Redis implements correctly the redlock
# algorithm" and "Calls will wait here", and it names only the memory backend as limited to one process.
# What happens: aiocache 0.12.3 waits for an event that exists only in the holder's process. A caller there
# waits. A caller in another process finds the key taken, finds no event, and enters at once.
set -uo pipefail
package=aiocache version=0.12.3

cannot() { echo "not tried: $*" >&2; exit 2; }
dir=$(mktemp -d) && cd "$dir" || exit 2
server=
stop() { [ -z "$server" ] || { kill "$server"; wait "$server"; } 2>/dev/null; }
trap 'stop; rm -rf "$dir"' EXIT
python3 -m pip install --quiet --no-compile --target lib "$package==$version" redis==8.2.1 >pip.log 2>&1 ||
  cannot "pip cannot install $package $version"
micromamba create -qy -p "$dir/conda" -c conda-forge redis-server=8.8.0 >conda.log 2>&1 ||
  cannot "micromamba cannot install Redis 8.8.0"

python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])' >port
conda/bin/redis-server --bind 127.0.0.1 --port "$(<port)" --save '' >redis.log 2>&1 &
server=$!
until grep -qs 'Ready to accept connections' redis.log; do
  kill -0 "$server" 2>/dev/null || cannot "Redis does not start"
  sleep 0.1
done

cat >callers.py <<'EOF'
import asyncio, sys, time
from aiocache import RedisCache
from aiocache.lock import RedLock

LEASE = 40


async def enter(cache):
    """It returns the value of the lock's key in Redis, as seen from inside the lock."""
    async with RedLock(cache, "key", lease=LEASE):
        return await cache.client.get("key-lock")


async def other_process(cache):
    start = time.monotonic()
    value = await enter(cache)
    print(f"{time.monotonic() - start:.2f}", (value or b"nothing").decode())
    return True


async def holder(cache):
    async with RedLock(cache, "key", lease=LEASE):
        mine = await cache.client.get("key-lock")
        control = asyncio.create_task(enter(cache))
        other = await asyncio.create_subprocess_exec(sys.executable, __file__, "other", stdout=asyncio.subprocess.PIPE)
        seconds, seen = (await other.communicate())[0].split()
        is_held, control_waits = seen == mine, not control.done()
    await control
    print(f"with a lease of {LEASE} s, another process entered after {seconds.decode()} s;",
          f"the key was still the holder's: {is_held}; a caller in the holder's process waited: {control_waits}")
    return is_held and control_waits and float(seconds) < LEASE / 2


async def main():
    cache = RedisCache(port=int(open("port").read()))
    try:
        return await (other_process if sys.argv[1:] else holder)(cache)
    finally:
        await cache.client.aclose(close_connection_pool=True)


sys.exit(0 if asyncio.run(main()) else 1)
EOF
result=$(PYTHONPATH=lib timeout 60 python3 callers.py)
status=$?
[ -n "$result" ] || cannot "the program ended with status $status and no result"
[ "$status" = 0 ] || { echo "changed: $result" >&2; exit 1; }
echo "$package $version: $result"
