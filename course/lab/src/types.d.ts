// Generated: UPDATE_GOLDEN=1 cargo test --workspace --lib the_lab
export as namespace Q;
export type Question = {
  method: "run" | "sweep" | "check",
  script?: Event[],
  "n"?: string | number,
  "f"?: string | number,
  "protocol"?: string | number,
  "values"?: string[] | number,
  "set"?: Record<string, string>,
  "mutant"?: string | number,
  "commander"?: string | number,
  "signed"?: boolean,
  "rounds"?: string | number,
  "inputs"?: string[],
  "require"?: string[],
  "seed"?: string | number,
  "faults"?: "none" | "crash" | "omission" | "general-omission" | "byzantine",
  "timing"?: "synchronous" | "partial" | "asynchronous",
  "clocks"?: string | number,
  "links"?: "strong" | "reliable" | "lossy" | "tcp",
  "fifo"?: boolean,
  "reorder"?: boolean,
  "no-duplicates"?: boolean,
  "requests-first"?: boolean,
  "optional-requests"?: boolean,
  "queue-self-messages"?: boolean,
  "crash-stop"?: boolean,
  "lossy-disks"?: boolean,
  "max-flips"?: string | number,
  "protect"?: string | number,
  "max-timeouts"?: string | number,
  "max-crashes"?: string | number,
  "max-restarts"?: string | number,
  "max-lies"?: string | number,
  "max-losses"?: string | number,
  "max-entries"?: string | number,
  "timer-ratio"?: string | number,
  "all-sizes"?: boolean,
  "weakest-bound"?: boolean,
  "guided"?: string | number,
  "wide-fingerprints"?: boolean,
  "no-reduction"?: boolean,
  "no-theorem"?: boolean,
  "adversarial-coins"?: boolean,
  "untimed"?: boolean,
  "no-symmetry"?: boolean,
  "undecided"?: string | number,
  "probabilities"?: string | number,
  "adversary"?: "messages" | "twins",
  "fairness"?: "weak" | "strong",
  "runs"?: string | number,
  "keep-going"?: boolean,
  "check-determinism"?: boolean,
  "shard"?: string | number,
  "no-minimise"?: boolean,
  "budget"?: string | number,
  "memory"?: string | number,
  "threads"?: string | number,
  "title"?: string | number,
  "names"?: string[],
  "expect"?: "holds" | "violated" | "impossible",
};
export type Replies = { ask: Answer, change: Run, offers: (Question | null)[], unscripted: Written, read: Written, lies: string[], pose: Posed, grade: Grade, solve: Solution };
export type Status = "violated" | "outside-assumption" | "open" | "not-exercised" | "tested" | "proved";
export type Event = { "traitor": { process: number, strategy: Strategy, } } | { "faulty": { process: number, } } | { "twin": { process: number, input: string | null, } } | { "crash": { process: number, at: Moment, within: Step | null, lost_records: number, } } | { "restart": { process: number, at: number, } } | { "partition": { sides: Array<Array<number>>, one_way: boolean, from: number | null, until: number | null, } } | { "pause": { process: number, from: number, until: number, } } | { "clock-step": { process: number, at: number, ticks: number, } } | { "clock-drift": { process: number, at: number, ppm: number, } } | { "flip": { process: number, at: Moment, target: Target, bit: number | null, } } | { "lie": { message: Message, content: Lie, } } | { "omit": { message: Message, } } | { "omit-receive": { message: Message, delay: number | null, } } | { "deliver": { message: Message, delays: Array<number>, } } | { "request": { process: number, at: number, value: string, } } | { "input": { process: number, at: number, number: number, } } | "no-input" | { "choices": { process: number, first: number, results: Array<number>, } } | { "first-choices": boolean } | { "coin": { toss: number, heads: boolean, } } | { "timeout": { process: number, number: number, ticks: number, } } | { "delay": { min: number, max: number, } } | { "delay-bound": number } | { "slow": { permille: number, factor: number, } } | { "loss": number } | { "duplicate": number } | { "crash-loss": number } | { "gst": number } | { "cycle": number } | { "until": number };
export type Moment = { "round": number } | { "time": number };
export type Step = { skip: number, stored: number | null, reached: Array<number>, };
export type Message = { from: number, to: number, which: Which, };
export type Which = { "round": number } | { "number": number } | { "added": number };
export type Target = "state" | { "message": { to: number, skip: number, } } | { "record": number };
export type Lie = "silence" | { "label": string } | { "index": Array<number> } | { "random": number } | { "flip": number } | "equivocate";
export type Strategy = "worst" | "silent" | "random" | "equivocate" | "flip";
export type Span = string | number;
export type Figure = { "kind": "none" } | { "kind": "field", label: Array<Span>, } | { "kind": "text", label: Array<Span>, } | { "kind": "role", role: string, leads: boolean, } | { "kind": "tally", caption: Array<Span>, votes: Array<Array<Span>>, needed: number, } | { "kind": "log", entries: Array<Array<Span>>, committed: number, } | { "kind": "tree", label: Array<Span>, children: Array<Figure>, } | { "kind": "timer", number: number, due: number, };
export type Timeline = { n: number, values: Array<string>, has_names: boolean, timed: boolean, truncated: boolean, traitors: Array<number>, faulty: Array<number>, protection: string, transfers: Array<Transfer>, changes: Array<Change>, chosen: Array<Chosen> | null, requirements: Array<Requirement>, };
export type Chosen = { at: number, label: Span[], voters: Array<number>, };
export type Transfer = { message: Message, label: Span[], sent: number, ended: number | null, fate: Fate, lie: boolean, flipped: boolean, };
export type Fate = "received" | "repeated" | "lost" | "unsent";
export type Change = { at: number, process: number, what: What, };
export type What = { "kind": "input", label: Span[], } | { "kind": "decide", label: Span[], } | { "kind": "output", label: Span[], } | { "kind": "crash", forgotten: number, } | { "kind": "restart" } | { "kind": "pause", until: number, } | { "kind": "clock-step", ticks: number, } | { "kind": "timeout", timer: string, } | { "kind": "flip", changed: boolean, } | { "kind": "expose", liar: number, } | { "kind": "choose", options: number, chosen: number, } | { "kind": "links", from: Array<number>, to: Array<number>, cut: boolean, } | { "kind": "draw", name: string, figure: Figure, } | { "kind": "rules", ids: Array<string>, };
export type Requirement = { asks_if_reachable: boolean, event: string | null, because: string, witnesses: Array<number>, name: string, status: Status, words: string, reason: string | null, };
export type Call = { "ask": Question } | { "change": Question } | { "offers": { questions: Array<Question>, widens: boolean, } } | { "unscripted": Question } | { "read": Array<object | string> } | { "lies": { question: Question, message: Message, } } | { "pose": Assignment } | { "grade": [Assignment, string] } | { "solve": Assignment };
export type Assignment = { name: string, text: string | null, student: string | null, };
export type Answer = { outcome: string, headline: string, lines: Array<string>, details: Array<string>, requirements: Array<Judged>, is_limited: boolean, run: Run | null, known_bug: Question | null, };
export type Solution = { text: string, runs: Array<Run>, };
export type Run = { asked: Written, check: Question, found_by: Written | null, timeline: Timeline, algorithm: Algorithm, };
export type Written = { question: Question, link: Array<string>, answer: string, options: string, events: Array<string>, };
export type Algorithm = { name: string, source: string, rules: Array<[string, string]>, mutants: Array<Mutant>, thresholds: Array<string>, fields: Array<string>, };
export type Mutant = { id: string, rules: Array<string>, text: string | null, is_offered: boolean, };
export type Start = { chapter: string | null, exercise: string | null, slides: boolean, opening: Timeline, cards: Array<Card>, };
export type Card = { name: string, title: string, question: string, names: Array<string>, cover: Timeline, };
export type Content = { audience: Audience, student: string | null, text: string | null, posed: Posed | null, chapters: Array<Chapter>, protocols: Array<[string, string]>, examples: Array<Example>, home: string, recorded: Array<[Question, Answer]> | null, };
export type Example = { title: string, story: Array<string>, links: Array<[string, Array<string>]>, };
export type Audience = "anybody" | "student" | "teacher";
export type Chapter = { name: string, number: number, title: string, question: string, about: Array<string>, also: Array<string>, names: Array<string>, run: Question, check: Question, prove: string | null, exercises: Array<string>, cover: number, homework: string | null, answer: string | null, scenes: Array<Scene>, proof: Proof, experiments: Array<Scene>, };
export type Proof = { steps: Array<Scene>, evidence: Array<Evidence>, };
export type Evidence = { question: Question | null, prove: string | null, verdict: string, scope: string | null, command: string, };
export type Scene = { text: string, run: Question | null, beside: Question | null, captions: Array<string>, "same-for": string | null, at: number | null, show: Array<string>, messages: Array<string> | null, rules: Array<string>, teaches: Array<string>, view: View, generic: boolean, graph: Graph | null, table: Array<Array<string>>, challenge: Challenge | null, facts: Array<string>, };
export type View = "processes" | "space-time" | { "tree": number };
export type Challenge = { verdict: string, reason: string, };
export type Judged = { name: string, status: Status, words: string, reason: string | null, };
export type Graph = { nodes: Array<Node>, edges: Array<Edge>, regions: Array<Region>, };
export type Node = [number, number, string, Tone];
export type Edge = [number, number, string];
export type Region = [Array<number>, string, Tone];
export type Tone = "plain" | "zero" | "one" | "both" | "traitor" | "wrong";
export type Posed = { name: string, title: string, story: Array<Scene>, task: PosedTask, };
export type PosedTask = { text: string, lesson: string, options: Array<string>, changes: number | null, has_variants: boolean, run: Question | null, seen: Timeline | null, suspects: Array<number>, };
export type Grade = { solved: boolean, text: string, };
