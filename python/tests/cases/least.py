import quorate as q


class Least(q.Rounds):
    def rounds(self):
        return 1

    def start(self, value):
        self.value = value

    def send(self, round):
        return self.value

    def receive(self, round, inbox):
        self.decide(min([self.value, *inbox.values()]))
