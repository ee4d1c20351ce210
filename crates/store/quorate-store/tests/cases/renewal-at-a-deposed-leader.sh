#!/bin/bash
here=$(cd "$(dirname "$0")" && pwd); . "$here/group.sh"
group g raft --port $port
python3 "$here/deposed.py" $port early &&
  python3 "$here/deposed.py" $port refused
