"""The commander p0 gives an order. One general, perhaps the commander, is a traitor.

All loyal lieutenants must decide the same order, and it must be the commander's if he is loyal. A
loyal commander decides his own. A traitor can send anything to anybody, or nothing. You may use two
rounds. They cannot suffice against two traitors, so check your solution with -f 1.
"""

import quorate as q


class Generals(q.Rounds):
    problem, faults, bound = "generals", "byzantine", "n > 3f"

    def rounds(self):
        return 2

    def start(self, value):
        """Sets the attributes. The value is None at a lieutenant."""

    def send(self, round) -> q.Value | None:
        """Returns the message for all generals, or None."""

    def receive(self, round, inbox):
        """Gets a dictionary from sender to message. Call self.decide(order) in some round."""
