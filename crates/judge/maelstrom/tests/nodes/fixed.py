"""Gives the same answer to every request: the JSON of its argument."""
import json
import sys

import node

node.serve(lambda message, body: node.reply(message, json.loads(sys.argv[1])))
