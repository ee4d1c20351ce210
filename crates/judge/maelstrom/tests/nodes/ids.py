"""Makes ids from its name and a counter in a file. With --forgets, it writes no file."""
import os
import sys

import node

count = int(open("count").read()) if os.path.exists("count") else 0


def handle(message, body):
    global count
    count += 1
    if "--forgets" not in sys.argv:
        with open("count", "w") as file:
            file.write(str(count))
    node.reply(message, {"type": "generate_ok", "id": f"{node.name}-{count}"})


node.serve(handle)
