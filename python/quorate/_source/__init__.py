"""The only reader of source and of bytecode, which says where each piece of code is from."""
