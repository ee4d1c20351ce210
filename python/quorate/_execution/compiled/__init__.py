"""The executor of a role whose state is plain data, also while its handlers wait."""
