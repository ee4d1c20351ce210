"""A plain enumeration of docs/reference/fault-model.md for table-driven protocols. It shares no code with Quorate."""
import itertools
from collections import deque

def lookup(T, me, ev, s, d):
    for i, (w, e, rs, rd, alts) in enumerate(T):
        if e == ev and w in (-1, me) and rs in (-1, s) and rd in (-1, d):
            return i, alts
    return None, ()

def targets(to, me, snd, n):
    if to == "sender": return [me if snd is None else snd]
    if to == "next": return [(me + 1) % n]
    if to == "self": return [me]
    if to == "others": return [p for p in range(n) if p != me]
    if to == "all": return list(range(n))
    return [to]

class Model:
    """o: n f links fifo dup timing T C R L byz inputs grid strict keep_msgs queue optional early least; None is 'any'."""
    def __init__(s, P, o, hist0=(), observe=None):
        s.P, s.o, s.n, s.hist0, s.observe, s.memo = P, o, o["n"], hist0, observe, {}
        s.lossy = o["links"] == "lossy"
        s.dup, s.fifo = s.lossy and o["dup"], o["fifo"]
        s.gaps = s.lossy or o["R"] != 0

    def handlers(s, me, loc, ev, snd):
        """All executions of a step: lists of (before, after, sends to others, timer ops, outputs)."""
        key = (me, loc, ev, snd)
        if key not in s.memo:
            out = []
            def go(loc, queue, done):
                if not queue: return out.append(done)
                if len(done) > 20: raise OverflowError
                (ev, snd), rest = queue[0], queue[1:]
                i, alts = lookup(s.P["T"], me, ev, loc[0], loc[1])
                if not alts or (alts[0][5] and loc[2] == 0):
                    return go(loc, rest, done + [(loc, loc, (), (), (), False)])
                for k, (ns, nd, sends, tops, outp, cost) in enumerate(alts):
                    new = (loc[0] if ns < 0 else ns, loc[1] if nd < 0 else nd, loc[2] - cost)
                    al = [(t, m) for to, m in sends for t in targets(to, me, snd, s.n)]
                    outs = ((me, i, k, outp),) if outp is not None else ()
                    own = -1 if s.o["queue"] else me
                    go(new, rest + [(("m", m), me) for t, m in al if t == own],
                       done + [(loc, new, tuple(x for x in al if x[0] != own), tops, outs, bool(al or tops or outs or new != loc))])
            go(loc, [(ev, snd)], [])
            s.memo[key] = out
        return s.memo[key]

    def norm(s, net):
        if s.fifo: return tuple(sorted(net, key=lambda m: m[:2]))
        return tuple(sorted(set(net) if s.dup else net))

    def apply(s, st, me, ev, snd, net, bud, pre=()):
        """Yields (state, timers set and messages sent) for the whole step, and for crashes inside it."""
        procs, _, _, hist, bad, gst, fl = st
        up, loc, timers, req = procs[me]
        if ev[0] == "t": timers = tuple(t for t in timers if t[0] != ev[1])
        if ev[0] == "m" and not s.dup and s.o.get("keep_msgs") and (snd, me, ev[1]) in fl:
            fl = list(fl); fl.remove((snd, me, ev[1])); fl = tuple(fl)
        lossy = s.lossy and not (gst and s.o["timing"] == "partial")
        def put(net, fl, sends, procs):
            net = list(net) + [(me, t, m, lossy or not procs[t][0], 0) for t, m in sends if t not in bad]
            if s.o.get("keep_msgs"):
                fl = list(fl) + [(me, t, m) for t, m in sends]
                fl = tuple(sorted(set(fl) if s.dup else fl))
            return net, fl
        for ex in s.handlers(me, loc, ev, snd):
            if ev[0] == "a" and not s.enabled(me, loc, ev): return
            tm, fresh, sent, outs = list(timers), {}, [], list(pre)
            for before, after, sends, tops, o, _ in ex:
                if s.can_crash(procs, bud, me, gst) and ((rc := sorted({t for t, _ in sends} - {me})) or before[1] != after[1]) and ev[0] != "first":
                    opts = [(before[1], ())] if before[1] != after[1] else []
                    opts += [(after[1], c) for k in range(len(rc) + 1) for c in itertools.combinations(rc, k)]
                    for d, c in opts:
                        n2, f2 = put(net, fl, sent + [x for x in sends if x[0] in c], procs)
                        yield s.crashed(procs, me, d, req, n2, bud, hist, outs + list(o if s.o["early"] and {*c} - {me} else ()), bad, gst, f2), ()
                sent += sends; outs += o
                for name, ms in tops:
                    tm = [t for t in tm if t[0] != name]; fresh.pop(name, None)
                    if ms: fresh[name] = ms
            tm += sorted(((k, v, 0) for k, v in fresh.items()), key=lambda t: t[1])
            if s.timely(gst) or len({t[1] for t in tm}) < 2: tm.sort()
            p2 = procs[:me] + ((True, ex[-1][1], tuple(tm), None if ev[0] == "i" else req),) + procs[me + 1:]
            n2, f2 = put(net, fl, sent, p2)
            yield (p2, s.norm(n2), bud, s.observe(hist, outs, p2), bad, gst, f2), (*(("t", me, t) for t in fresh), *(("s", me, t, m) for t, m in sent if lossy and p2[t][0]))

    def enabled(s, me, loc, ev): return any(ex[0][5] for ex in s.handlers(me, loc, ev, None))
    def is_idle(s, st):
        """Whether the running timers, and all that follows from them, change no state."""
        todo = [(me, ("t", t[0]), None) for me, p in enumerate(st[0]) for t in p[2]]
        for me, ev, snd in todo:
            for ex in s.handlers(me, st[0][me][1], ev, snd) if st[0][me][0] else ():
                for before, after, sends, tops, outs, _ in ex:
                    if before != after or outs: return False
                    more = [(t, ("m", m), me) for t, m in sends] + [(me, ("t", name), None) for name, ms in tops if ms]
                    todo += [x for x in more if x not in todo]
        return True

    def timely(s, gst): return s.o["timing"] == "synchronous" or gst

    def can_crash(s, procs, bud, me, gst):
        if bud[1] == 0 or gst: return False
        down = sum(not p[0] for i, p in enumerate(procs) if i != me)
        return bud[2] is None or down + 1 <= s.o["f"] + bud[2]

    def crashed(s, procs, me, d, req, net, bud, hist, outs, bad, gst, fl):
        p2 = procs[:me] + ((False, (0, d, 0), (), req),) + procs[me + 1:]
        strong = s.o["links"] == "strong"
        net = [(a, b, m, l or b == me or (a == me and not strong), g) for a, b, m, l, g in net if b != me or bud[2] != 0]
        return (p2, s.norm(net), pay(bud, 1), s.observe(hist, outs, p2), bad, gst, fl)

    def initial(s):
        o = s.o
        bads = [c for k in range(o["f"] + 1) for c in itertools.combinations(range(s.n), k)] if o["byz"] else [()]
        vectors = [v for v in itertools.product([0, 1, None], repeat=s.n) if set(v) != {None}] if o["optional"] else [o["inputs"]]
        for bad, inputs in itertools.product(bads, vectors):
            procs = tuple((i not in bad, (0, 0, s.P["fuel"]), (), inputs[i]) for i in range(s.n))
            keep, s.observe = s.observe, lambda h, outs, p: h + tuple(outs)
            sts = [(procs, (), (0, 0, 0, 0), (), bad, False, ())]
            for me in range(s.n):
                if me not in bad: sts = [x for st in sts for x, _ in s.apply(st, me, ("b",), None, st[1], st[2])]
            s.observe = keep
            for p, net, _, outs, bad, gst, fl in sts:
                yield (p, net, (o["T"], o["C"], o["R"], o["L"]), keep(s.hist0, outs, p), bad, gst, fl)

    def successors(s, st):
        """Returns [(token taken, tokens renewed, state)], the fair tokens, and whether any action is enabled."""
        procs, net, bud, hist, bad, gst, fl = st
        o, out, tokens, acts, timely = s.o, [], set(), False, s.timely(gst)
        def add(tok, me, gen): out.extend((tok, ren, x) for x, ren in gen)
        for i, (a, b, m, l, age) in enumerate(net):
            if timely and l:
                link = [j for j, x in enumerate(net) if x[:2] == (a, b)]
                if not s.fifo or link[0] == i:
                    gone = link if s.fifo and not s.gaps else [i]
                    out.append((None, (), (procs, tuple(x for j, x in enumerate(net) if j not in gone)) + st[2:]))
            if not procs[b][0]: continue
            if not l: tokens.add(("m", a, b, m))
            if timely and (o["strict"] and age == 0 or age * 10 < o["least"] * o["grid"]): continue
            skip = [j for j in range(i) if net[j][:2] == (a, b)] if s.fifo else []
            if skip and (timely or not s.gaps or not all(net[j][3] for j in skip)): continue
            keeps = s.dup and not (gst and o["timing"] == "partial")
            rest = [x for j, x in enumerate(net) if j not in skip and (j != i or keeps)]
            add(("m", a, b, m) + (("again",) if keeps else ()), b, s.apply(st, b, ("m", m), a, rest, bud))
        for me, (up, loc, timers, req) in enumerate(procs):
            if me in bad: continue
            if not up:
                if bud[2] != 0 and not gst:
                    p2 = procs[:me] + ((False, (0, loc[1], s.P["fuel"]), (), req),) + procs[me + 1:]
                    add(None, me, s.apply((p2,) + st[1:], me, ("b",), None, net, pay(bud, 2)))
                continue
            if req is not None:
                tokens.add(("i", me))
                add(("i", me), me, s.apply(st, me, ("i", req), None, net, bud, ((me, "input", req, None),)))
            for a, fair in enumerate(s.P["actions"]):
                if s.enabled(me, loc, ("a", a)):
                    acts = True
                    if fair: tokens.add(("a", me, a, fair))
                    add(("a", me, a, fair), me, s.apply(st, me, ("a", a), None, net, bud))
            for k, (name, ms, age) in enumerate(timers):
                tokens.add(("t", me, name))
                if bud[0] == 0 and not gst: continue
                if timely:
                    if age * 10 != ms * o["grid"]: continue
                elif any(t[1] < ms for t in timers[:k]): continue
                add(("t", me, name), me, s.apply(st, me, ("t", name), None, net, bud if gst else pay(bud, 0)))
            if bud[3] != 0:
                for t in bad:
                    for m in range(s.P["M"]): add(None, me, s.apply(st, me, ("m", m), t, net, pay(bud, 3)))
            if s.can_crash(procs, bud, me, gst):
                out.append((None, (), s.crashed(procs, me, loc[1], req, net, bud, hist, (), bad, gst, fl)))
        if timely and (net or any(p[2] for p in procs)):
            if all(x[4] < o["grid"] for x in net) and all(t[2] * 10 < t[1] * o["grid"] for p in procs for t in p[2]):
                p2 = tuple((u, l, tuple((a, b, c + 1) for a, b, c in t), r) for u, l, t, r in procs)
                out.append((None, (), (p2, s.norm([x[:4] + (x[4] + 1,) for x in net])) + st[2:]))
        if o["timing"] == "partial" and o.get("live") and not gst and s.down(st) <= o["f"]:
            for ages in itertools.product(*[[0, p[2][0][1] * o["grid"] // 20, p[2][0][1] * o["grid"] // 10] if len(p[2]) == 1 else [0] for p in procs]):
                p2 = tuple((u, l, tuple(sorted((a, b, g) for a, b, c in t)), r) for (u, l, t, r), g in zip(procs, ages))
                out.append((None, (), (p2, () if s.lossy else net, (0, 0, 0, bud[3]), hist, bad, True, fl)))
        return out, tokens, acts

    def down(s, st): return sum(not p[0] for i, p in enumerate(st[0]) if i not in st[4])

    def explore(s, cap, edges=False):
        ids, order, depth, E, info = {}, [], [], [], []
        def see(x, d):
            if x not in ids: ids[x] = len(order); order.append(x); depth.append(d)
            return ids[x]
        for x in s.initial(): see(x, 0)
        i, whole = 0, True
        while i < len(order):
            if len(order) > cap: whole = False; break
            if len(order[i][1]) > (30 if s.dup and not s.fifo else 7): whole = False; i += 1; E.append([]); info.append(({"cut"}, True)); continue
            out, tokens, acts = s.successors(order[i])
            e = [(t, r, see(x, depth[i] + 1)) for t, r, x in out]
            E.append(e if edges else None); info.append((tokens, acts)); i += 1
        return order, depth, E, info, whole

def pay(bud, k): return bud if bud[k] is None else bud[:k] + (bud[k] - 1,) + bud[k + 1:]

def sccs(nodes, E):
    index, low, on, stack, out, c = {}, {}, set(), [], [], 0
    for r in nodes:
        if r in index: continue
        work = [(r, iter(E[r]))]; index[r] = low[r] = c; c += 1; stack.append(r); on.add(r)
        while work:
            v, it = work[-1]
            for _, _, w in it:
                if w not in nodes: continue
                if w not in index:
                    index[w] = low[w] = c; c += 1; stack.append(w); on.add(w); work.append((w, iter(E[w]))); break
                if w in on: low[v] = min(low[v], index[w])
            else:
                work.pop()
                if work: low[work[-1][0]] = min(low[work[-1][0]], low[v])
                if low[v] == index[v]:
                    comp = set()
                    while True:
                        w = stack.pop(); on.discard(w); comp.add(w)
                        if w == v: break
                    out.append(comp)
    return out

def fair_sets(nodes, E, info):
    """The components within `nodes` in which a fair run can stay. A complete state is one."""
    for comp in sccs(nodes, E):
        inner = {v: [e for e in E[v] if e[2] in comp] for v in comp}
        done = {x for es in inner.values() for t, ren, _ in es for x in (t, *ren)} - {None}
        if set.intersection(*(set(info[v][0]) for v in comp)) - done: continue
        # Fair loss: what is sent for ever arrives, and what arrives for ever is sent for ever.
        sent, arrived = ({x[1:4] for x in done if x[0] == kind} for kind in "sm")
        def is_fair(t, ren, _): return not (t and t[-1] == "again" and t[1:4] not in sent) and all(x[1:] in arrived for x in ren if x[0] == "s")
        kept = {v: [e for e in es if is_fair(*e)] for v, es in inner.items() if all(x in done for x in info[v][0] if x[-1] == "strong")}
        if kept == inner: yield comp
        else: yield from fair_sets(set(kept), kept, info)
