import node

node.serve(lambda message, body: node.reply(message, {"type": "echo_ok", "echo": body["echo"]}))
