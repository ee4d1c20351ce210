"""Draws protocols, and aims requirements at what the enumeration reaches. test_enumeration.py compares."""
import random, itertools
from enumeration import Model, fair_sets

def draw(r, n, mode):
    S, M = r.choice([3, 4, 4]), r.choice([2, 3])
    sym = r.random() < 0.45
    timed = mode in ("time", "timelive", "gst")
    timers = r.choice([1, 2, 2]) if timed else r.choice([0, 1, 2])
    durable = mode in ("sat", "inv", "live", "time") and r.random() < (0.75 if mode == "sat" else 0.4)
    actions = [r.choice([False, False, True, True, "strong"]) for _ in range(r.choice([0, 1, 2]))]
    has_choice = r.random() < 0.3
    tos = ["sender", "sender", "others", "all", "self"] + ([] if sym and r.random() < .7 else ["next", "next"]) + ([] if sym else list(range(n)))
    evs = [("m", m) for m in range(M)] * 3 + [("t", t) for t in range(timers)] * 2 + [("a", a) for a in range(len(actions))] + [("i", 0), ("i", 1)]
    def alt(ev):
        sends = tuple((r.choice(tos), r.randrange(M)) for _ in range(r.choice([0, 1, 1, 1, 2] if ev[0] != "m" else [0, 1, 1])))
        tops = tuple((r.randrange(timers), r.choice([0, 5, 10, 10, 15, 20])) for _ in range(r.choice([0, 1, 1, 2] if timed else [0, 0, 1]) if timers else 0))
        return [r.choice([-1] + list(range(S)) * 2), r.choice([-1, -1, 0, 1, 2]) if durable else -1, sends, tops, None, 0]
    T = []
    for k in range(r.randint(8, 14) * (1 if sym else 2) // (1 if sym or n > 2 else 1)):
        ev = ("b",) if k == 0 and r.random() < .7 else ("i", k - 1) if k in (1, 2) else r.choice(evs)
        alts = [alt(ev) for _ in range(2 if has_choice and r.random() < .25 else 1)]
        many = any(len(a[2]) > 1 or any(t in ("others", "all", "self") for t, _ in a[2]) for a in alts)
        cost = int(ev[0] != "b" and any(a[2] for a in alts) and (ev[0] in "ta" and r.random() < .9 or many and ev[0] == "m"))
        for a in alts: a[5] = cost
        T.append([-1 if sym or r.random() < .3 else r.randrange(n), ev, -1 if ev[0] in "bi" and r.random() < .8 or r.random() < .15 else r.randrange(S),
                  r.choice([-1, -1, 0, 1, 2]) if durable else -1, alts])
    T.sort(key=lambda x: (x[2] < 0) + (x[3] < 0))
    return dict(T=T, S=S, M=M, fuel=r.choice([1, 1, 2]), actions=actions, durable=durable, choice=has_choice, timers=timers)

def frozen(x): return tuple(map(frozen, x)) if isinstance(x, (list, tuple)) else x

def source(P, o, head, emit, extra, junk=0):
    acts = "".join(f"    @q.action(fair={f!r})\n    def act{a}(self): self.go(('a', {a}), None)\n" for a, f in enumerate(P["actions"]))
    if junk: acts += f"    @q.action\n    def spin(self): self.junk = (self.junk + 1) % {junk}\n"
    rules = "".join(f"    {frozen(x)!r},\n" for x in P["T"])
    output = f"        if out is not None:\n            {emit}\n"
    return f'''import quorate as q
from typing import Literal
T = (
{rules})
class G(q.Protocol):
    {head}
    faults, timing, links, fifo = {"byzantine" if o["byz"] else "crash" if o["f"] or o["R"] != 0 else "none"!r}, {o["timing"]!r}, {o["links"]!r}, {o["fifo"]}
    queue_self_messages, optional_requests = {o["queue"]}, {o["optional"]}
    assumes = "immediate-self-messages all-requests random-choices no-duplicates fifo no-restarts"
    d = {"q.durable(0)" if P["durable"] else 0}
    def start(self):
        self.s, self.fuel, self.junk = 0, {P["fuel"]}, 0
        self.go(("b",), None)
    def on_input(self, value): self.go(("i", int(value)), None)
    def on_message(self, sender, message: Literal{list(range(P["M"]))}): self.go(("m", message), sender)
    def on_timer(self, name): self.go(("t", name), None)
{acts}    def go(self, ev, snd):
        for i, (w, e, s, d, alts) in enumerate(T):
            if e == ev and (w < 0 or w == self.me) and s in (-1, self.s) and d in (-1, self.d): break
        else: return
        if alts[0][5] and not self.fuel: return
        k = self.{"any_of" if o["any_of"] else "choose"}(range(len(alts))) if len(alts) > 1 else 0
        s, d, sends, tops, out, cost = alts[k]
        self.fuel -= cost
        if s >= 0: self.s = s
        if d >= 0: self.d = d
{output if o["early"] else ""}        for to, m in sends:
            if to == "all": self.broadcast(m)
            elif to == "others":
                for p in self.others: self.send(p, m)
            else: self.send((self.me + 1) % self.n if to == "next" else self.me if to == "self" or to == "sender" and snd is None else snd if to == "sender" else to, m)
        for name, ms in tops:
            self.set_timer(name, ms=ms) if ms else self.cancel_timer(name)
{"" if o["early"] else output}{extra}'''

def options(r, P, n, mode):
    o = dict(n=n, f=0, byz=False, timing="asynchronous", links=r.choice(["reliable", "reliable", "lossy", "strong"]), fifo=r.random() < .3,
             dup=r.random() < .6, T=r.choice([1, 2, 3, None]), C=0, R=0, L=None, grid=4, strict=True)
    o["inputs"] = [r.choice([0, 1, None]) for _ in range(n)]
    if all(x is None for x in o["inputs"]): o["inputs"][0] = 0
    if mode in ("sat", "cast") and r.random() < .65: o.update(links="lossy", fifo=False, dup=True)
    k = r.random()
    if mode in ("sat", "cast", "inv") and k < .15 and not P["durable"] or mode == "sat" and k < .1: o.update(byz=True, f=1, L=r.choice([None, 1, 2]))
    elif P["durable"] or mode == "cast" and k < .5:
        o["f"] = 1; o["R"] = r.choice([1, 1, 2, None, None] if mode in ("sat", "inv", "cast") else [1]); o["C"] = None if o["R"] is None else r.choice([o["R"], o["R"] + 1])
    elif k < .5: o.update(f=1, C=1)
    if mode in ("time", "timelive"): o.update(timing="synchronous", T=r.choice([None, None, 3]))
    if mode == "gst": o.update(timing="partial", T=r.choice([0, 1]), live=True)
    if mode in ("live", "timelive"): o["T"] = None
    if o["links"] == "lossy" and (o["fifo"] and r.random() < .7): o["dup"] = False
    is_own = mode not in ("sat", "cast")
    o.update(queue=r.random() < .3, any_of=r.random() < .6, early=is_own and r.random() < .5,
             optional=is_own and n == 2 and r.random() < .3, least=5 if mode in ("time", "timelive") and r.random() < .4 else 0)
    return o

def qopts(o):
    a = lambda x: "any" if x is None else x
    k = dict(n=o["n"], f=o["f"], inputs=",".join("-" if x is None else str(x) for x in o["inputs"]), max_timeouts=a(o["T"]), budget="20s", threads=1)
    if o["optional"]: del k["inputs"]
    if o["least"]: k["delay"] = "5ms..10ms"
    if o["byz"]: k.update(max_lies=a(o["L"]))
    elif o["f"]: k.update(max_crashes=a(o["C"]), max_restarts=a(o["R"]))
    if o["links"] == "lossy" and not o["dup"]: k["no_duplicates"] = True
    return k

def mark(r, P, count, values=None):
    alts = [a for x in P["T"] for a in x[4]]
    for i, a in enumerate(r.sample(alts, min(count, len(alts)))): a[4] = i if values is None else r.choice(values)

def case(mode, seed):
    """Returns the source, the options, and the right verdict of each requirement: True is violated, None unknown."""
    r = random.Random(f"{mode}{seed}")
    n = r.choice([2, 2, 3]); P = draw(r, n, mode); o = options(r, P, n, mode); k = qopts(o)
    CAP = 4000
    if mode == "sat":
        mark(r, P, 99); P["T"] = frozen(P["T"]); fired = {}
        Model(P, o, (), lambda h, outs, p: fired.update({(x[0], x[3]): 1 for x in outs if x[1] != "input"}) or h).explore(500)
        if len(fired) < 6: return
        late = list(fired)[-6:]; late = set(r.sample(late, 4))
        ob = lambda h, outs, p: h | {(x[0], x[3]) if x[1] != "input" else ("in", x[2]) for x in outs if x[1] == "input" or (x[0], x[3]) in late} if outs else h
        st, depth, _, _, whole = Model(P, o, frozenset(), ob).explore(CAP)
        first = {}
        for x, d in zip(st, depth):
            ms = sorted(m for m in x[3] if m[0] != "in")
            for c in itertools.combinations(ms, 2): first.setdefault(c, d)
            for m in ms:
                first.setdefault((m,), d)
                for v in (0, 1):
                    if ("in", v) not in x[3]: first.setdefault((m, v, "v"), d)
        ms = [c[0] for c in first if len(c) == 1]
        pairs = list(itertools.combinations(sorted(ms), 2)); vals = [(m, v, "v") for m in ms for v in (0, 1) if v in o["inputs"]]
        pool = vals if r.random() < .25 and not o["byz"] else pairs
        never = [c for c in pool if c not in first] if whole else []
        ever = sorted((c for c in pool if c in first), key=first.get)
        if never and (r.random() < .5 or not ever): c = r.choice(never)
        elif ever and first[ever[-1]] >= 4: c = ever[-1]
        else: return
        dec = {c[0]: c[1]} if len(c) == 3 else {c[0]: 0, c[1]: 1}
        k["require"] = "validity-proposed" if len(c) == 3 else "uniform-agreement,irrevocability"
        exact = o["links"] == "lossy" and o["dup"] and not o["fifo"] and o["R"] is not None
        src = source(P, o, "problem = 'consensus'", f"for key, v in {tuple(dec.items())!r}:\n                if key == (self.me, out): self.decide(v)", "", 0 if exact else 7 if n == 3 else 16)
        return src, k, {"*": c in first}, len(st)
    if mode == "cast":
        mark(r, P, 4, [0, 1, 2]); P["T"] = frozen(P["T"])
        # Each process delivers the messages p0#1, p0#2, p1#1 at its marks. Only their order is judged.
        def ob(h, outs, p):
            for x in outs:
                if x[1] != "input" and len(h[x[0]]) < 3: h = h[:x[0]] + (h[x[0]] + (x[3],),) + h[x[0] + 1:]
            return h
        st, depth, _, _, whole = Model(P, o, ((),) * n, ob).explore(CAP)
        if not any(any(x[3]) for x in st): return
        req = r.choice(["no-duplication", "fifo"]) if not o["byz"] else "no-duplication"
        bad = (lambda l: len(set(l)) < len(l)) if req == "no-duplication" else (lambda l: 1 in l and 0 not in l[:l.index(1)])
        hit = any(bad(l) for x in st for l in x[3])
        if not hit and (not whole or any(len(l) == 3 for x in st for l in x[3])): return
        k["require"] = req
        return source(P, o, "problem = 'multicast'", "self.deliver(out // 2, 0, out % 2 + 1)", "", 7 if n == 3 else 16), k, {"*": hit}, len(st)
    VIEW = "tuple((int(p.me), p.s) for p in processes)"
    view = lambda x: tuple((i, p[1][0]) for i, p in enumerate(x[0]) if p[0])
    if mode in ("inv", "time"):
        kind = r.choice(["s", "s", "one", "msgs", "outs", "final", "never"])
        if kind == "final" and (o["R"] is None or mode == "time" and o["T"]): kind = "s"
        if kind == "outs": mark(r, P, 3, [0, 1])
        if kind == "msgs": o["keep_msgs"] = True
        P["T"] = frozen(P["T"])
        def ob(h, outs, p):
            h += tuple((x[0], x[3]) for x in outs if x[1] != "input")
            if len(h) > 5: raise OverflowError
            return h
        def reach(o):
            m = Model(P, o, (), ob); st, depth, _, info, whole = m.explore(CAP); first = {}
            for i, (x, d) in enumerate(zip(st, depth)):
                if kind == "final" and not (i < len(info) and all(t[0] == "t" for t in info[i][0]) and not info[i][1] and m.down(x) <= o["f"] and m.is_idle(x)): continue
                first.setdefault({"one": lambda: tuple(v for v in view(x) if v[0] != 0), "msgs": lambda: x[6], "outs": lambda: x[3]}.get(kind, lambda: view(x))(), d)
            return first, whole, len(st)
        upper, whole, size = reach({**o, "grid": 2, "strict": False}); first = upper
        if mode == "time" and whole and len(upper) >= 4: first, _, size = reach(o)
        if len(first) < (2 if kind == "final" else 4) or not whole: return
        deep = sorted(first, key=first.get)[::-1]
        args, expr = {"one": ("processes", "tuple((int(p.me), p.s) for p in processes if p.me != 0)"), "outs": ("outputs", "tuple((int(p), v) for p, v in outputs)"),
                      "msgs": ("messages", "tuple(sorted((int(a), int(b), m) for a, b, m in messages))")}.get(kind, ("processes", VIEW))
        pred = lambda name, test: f"    @staticmethod\n    def {name}({args}): return {expr} {test}\n"
        if kind == "final":
            hit = r.random() < .5
            extra, want = pred("is_final", f"!= {deep[0]!r}" if hit else f"in {tuple(upper)!r}"), {"no-deadlock": hit}
        elif kind == "never":
            extra, want = pred("invariant_all", f"in {tuple(upper)!r}"), {}
            for _ in range(3):
                a, b = r.sample(range(n), 2); u, v = r.randrange(P["S"]), r.randrange(1, P["S"])
                text, test = r.choice([(f"never p{a}: s = {u} and p{b}: s >= {v}", lambda w: (a, u) in w and any(i == b and s >= v for i, s in w)), (f"never 2: s = {v}", lambda w: sum(s == v for _, s in w) >= 2)])
                want[text] = True if any(map(test, first)) else None if any(map(test, upper)) else False
            k["require"] = list(want)
        else:
            aims = deep[:2] + [r.choice(deep[:max(3, len(deep) // 2)])]
            extra = "".join(pred(f"invariant_x{i}", f"!= {t!r}") for i, t in enumerate(aims)) + pred("invariant_all", f"in {tuple(upper)!r}")
            want = {"x0": True, "x1": True, "x2": True, "all": False}
        if kind != "never": k["require"] = ",".join(want)
        return source(P, o, "problem = None", "self.output(out)", extra), k, want, size
    P["T"] = frozen(P["T"]); S = P["S"]
    props = [(r.choice(["each", "all", "ea", "eaall"]), r.randrange(S), frozenset(r.sample(range(S), r.randint(1, S - 1))), r.randrange(n), r.randrange(n)) for _ in range(4)]
    def judge(o):
        m = Model(P, o, (), lambda h, outs, p: h); st, depth, E, info, whole = m.explore(CAP // 2, True)
        if not whole or len(st) < 20: return None, 0
        ok = {i for i, x in enumerate(st) if m.down(x) <= o["f"] and (x[5] or o["timing"] != "partial")}
        at = lambda i, p: st[i][0][p][1][0] if st[i][0][p][0] else None
        fair, res = list(fair_sets(ok, E, info)), []
        def leads(p, who, B):
            """A process that is down owes nothing, until it restarts."""
            qq = lambda i: at(i, who) in B
            stack = [i for i in range(len(st)) if p(i) and at(i, who) is not None and not qq(i)]; pend = set(stack)
            while stack:
                for _, _, w in E[stack.pop()]:
                    if w not in pend and not qq(w): pend.add(w); stack.append(w)
            return any(True for _ in fair_sets({i for i in pend & ok if at(i, who) is not None}, E, info))
        for kind, a, B, u, v in props:
            if kind == "each": res.append(any(leads(lambda i: at(i, p) == a, p, B) for p in range(n)))
            elif kind == "all": res.append(leads(lambda i: at(i, u) == a, v, B))
            elif kind == "ea": res.append(any(at(i, p) == a for c in fair for i in c for p in range(n)))
            else: res.append(any(at(i, u) == a and at(i, v) in B for c in fair for i in c))
        return res, len(st)
    low, size = judge({**o, "grid": 4 if mode == "timelive" else 2}); up = low
    if low is None: return
    if mode != "live": up, _ = judge({**o, "grid": 2, "strict": False})
    extra, want = "", {}
    for j, (kind, a, B, u, v) in enumerate(props):
        B = tuple(sorted(B)); want[f"y{j}"] = True if low[j] else False if up and not up[j] and mode != "gst" else None
        extra += {"each": f"    def leads_to_y{j}(self): return self.s == {a}, self.s in {B}\n",
            "all": f"    @staticmethod\n    def leads_to_y{j}(processes): return any(p.me == {u} and p.s == {a} for p in processes), all(p.s in {B} for p in processes if p.me == {v})\n",
            "ea": f"    def eventually_always_y{j}(self): return self.s != {a}\n",
            "eaall": f"    @staticmethod\n    def eventually_always_y{j}(processes): return not (any(p.me == {u} and p.s == {a} for p in processes) and any(p.me == {v} and p.s in {B} for p in processes))\n"}[kind]
    k["require"] = ",".join(want)
    if P["choice"] and not o["any_of"]: k["adversarial_coins"] = True
    return source(P, o, "problem = None", "pass", extra), k, want, size
