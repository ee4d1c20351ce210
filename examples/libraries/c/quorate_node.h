/* The loop of an adapter for `quorate check --node`. Copy this file beside yours, and include it
 * once, before any other header. The lines are described in docs/reference/line-protocol.md.
 *
 * The adapter keeps one node for each member, of which there are at most QUORATE_NODES_MAX. Each
 * must be deterministic, and share nothing with the others. Messages and disks are blocks of bytes
 * without pointers. The kit keeps copies of them under their texts, so they are never parsed.
 *
 * In a test, quorate_play.h repeats a saved counterexample without Quorate. */
#ifndef QUORATE_NODE_H
#define QUORATE_NODE_H

#define _GNU_SOURCE
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { QUORATE_NODES_MAX = 16, QUORATE_NOBODY = -1 };

/* What an adapter says about its library. A function that no event needs may be NULL. */
struct quorate_library {
    /* The library with its version, and the links that it assumes, such as "tcp" or "lossy". */
    const char *name, *links;
    /* The calls, such as "put read remove:member". The first is a command. */
    const char *calls;
    /* Whether a member may restart from its disk, whether a node can boot outside the first group,
     * and whether each timer runs for just its duration. */
    bool restarts, joins, exact_durations;
    /* Replaces the node `me`. The first `n` nodes are the members at first. The disk is NULL at its
     * first start. */
    void (*boot)(int me, int n, const void *disk);
    void (*receive)(int me, int from, const void *message);
    void (*timer)(int me, const char *name);
    void (*task)(int me, const char *name);
    /* No other call of a run has this id. The member is QUORATE_NOBODY if the call is about none. */
    void (*call)(int me, const char *name, int member, int id);
    /* Follows each event, except in a replay. It says the timers, the round, facts and the disk. */
    void (*describe)(int me);
    /* Whether the library reads a clock. It must then get its time from quorate_clock(). */
    bool clock;
};

struct quorate_kept {
    /* The sender and the receiver of a message, or the owner of a disk twice. */
    int from, to;
    char *text;
    void *bytes;
    struct quorate_kept *next[2];
};

static struct {
    FILE *out;
    int me;
    bool is_replay;
    long long microseconds;
    jmp_buf after_panic;
    struct quorate_kept *messages, *disks;
} quorate;

/* Adds a line to the answer, as in quorate_say("agree log/%d %s", index, command). */
__attribute__((format(printf, 1, 2))) static inline void quorate_say(const char *format, ...) {
    if (quorate.is_replay) return;
    va_list parts;
    va_start(parts, format);
    vfprintf(quorate.out, format, parts);
    va_end(parts);
    fputc('\n', quorate.out);
}

/* Returns what the clock of the node shows during the present event, in microseconds. */
static inline long long quorate_clock(void) { return quorate.microseconds; }

/* Says that the node holds a key, for as long as `describe` says so. */
static inline void quorate_holds(const char *key) { quorate_say("holds %s", key); }

/* Says the same, but the hold also ends when quorate_clock() reaches a time. */
static inline void quorate_holds_until(const char *key, long long until) {
    quorate_say("holds %s %lld.%03lld", key, until / 1000, until % 1000);
}

/* Names a timer that fires when quorate_clock() reaches a time. Call it in `describe`. */
static inline void quorate_timer_at(const char *name, long long due) {
    quorate_say("timer %s at %lld.%03lld", name, due / 1000, due % 1000);
}

/* Stops the node on purpose when the present event ends, as an exit of its process would. What it has
 * sent and stored counts, and it gets no event before its next boot. */
static inline void quorate_stop(void) { quorate_say("stop"); }

/* Ends the event at once. The node gets no other before its next boot. */
_Noreturn static inline void quorate_panic(const char *why) {
    fputs(quorate.is_replay ? "error only in a replay, it panics: " : "panic ", quorate.out);
    fprintf(quorate.out, "%.*s\n", (int)strcspn(why, "\n"), why);
    longjmp(quorate.after_panic, 1);
}

#ifdef __GLIBC__
/* A failed assertion of the library would end the adapter. This makes it a panic. */
_Noreturn void __assert_fail(const char *text, const char *file, unsigned line, const char *function) {
    char why[400];
    snprintf(why, sizeof why, "at %s:%u in %s: %s", file, line, function, text);
    quorate_panic(why);
}
#endif

/* Returns the place of a text in a tree. The bits of the text's hash (FNV-1a) are the path to it. */
static inline struct quorate_kept **quorate_place(struct quorate_kept **place, int from, int to, const char *text) {
    unsigned long long hash = 0xcbf29ce484222325 + from * QUORATE_NODES_MAX + to;
    for (const char *at = text; *at; at++) hash = (hash ^ (unsigned char)*at) * 0x100000001b3;
    for (; *place && ((*place)->from != from || (*place)->to != to || strcmp((*place)->text, text)); hash >>= 1)
        place = &(*place)->next[hash & 1];
    return place;
}

static inline const void *quorate_find(struct quorate_kept **tree, int from, const char *text) {
    const struct quorate_kept *found = *quorate_place(tree, from, quorate.me, text);
    return found ? found->bytes : NULL;
}

static inline void quorate_keep(struct quorate_kept **tree, int to, const char *text, const void *bytes, size_t size) {
    struct quorate_kept **place = quorate.is_replay ? NULL : quorate_place(tree, quorate.me, to, text), *new;
    if (!place || *place) return;
    if (!(new = calloc(1, sizeof *new)) || !(new->text = strdup(text)) || !(new->bytes = malloc(size + 1))) abort();
    memcpy(new->bytes, bytes, size);
    new->from = quorate.me;
    new->to = to;
    *place = new;
}

/* Sends a message. The first word of its label is its kind, and no other message has that label. */
static inline void quorate_send(int to, const char *label, const void *message, size_t size) {
    quorate_keep(&quorate.messages, to, label, message, size);
    quorate_say("send %d %s", to, label);
}

/* Says all that survives a crash. No other disk of this node has this text. */
static inline void quorate_disk(const char *text, const void *disk, size_t size) {
    quorate_keep(&quorate.disks, quorate.me, text, disk, size);
    quorate_say("disk %s", text);
}

/* Says what else the disk may hold after a crash, since it was written and not yet synced. */
static inline void quorate_unsynced(const char *text, const void *disk, size_t size) {
    quorate_keep(&quorate.disks, quorate.me, text, disk, size);
    quorate_say("unsynced %s", text);
}

static inline void quorate_handle(const struct quorate_library *library, char *rest) {
    int me = quorate.me;
    char *verb = strsep(&rest, " "), *first = strsep(&rest, " ");
    if (!strcmp(verb, "hello")) {
        quorate_say("name %s\nlinks %s", library->name, library->links);
        quorate_say("calls %s", library->calls ? library->calls : "");
        quorate_say("restarts %s", library->restarts ? "yes" : "no");
        if (library->joins) quorate_say("joins yes");
        if (library->exact_durations) quorate_say("durations exact");
        if (library->clock) quorate_say("clock yes");
        return;
    } else if (!strcmp(verb, "clock")) {
        quorate.microseconds = (long long)(atof(first) * 1000 + 0.5);
        return;
    } else if (!strcmp(verb, "use")) {
        quorate.me = atoi(first);
        return;
    } else if (!strcmp(verb, "boot")) {
        library->boot(me, atoi(rest), quorate_find(&quorate.disks, me, strchr(rest, ' ') + 1));
    } else if (!strcmp(verb, "recv")) {
        library->receive(me, atoi(first), quorate_find(&quorate.messages, atoi(first), rest));
    } else if (!strcmp(verb, "timer")) {
        library->timer(me, first);
    } else if (!strcmp(verb, "task")) {
        library->task(me, first);
    } else if (!strcmp(verb, "call")) {
        const char *name = strsep(&first, ":");
        library->call(me, name, first ? atoi(first) : QUORATE_NOBODY, atoi(rest));
    } else {
        quorate_say("error the kit does not know the line: %s", verb);
        return;
    }
    if (!quorate.is_replay) library->describe(me);
}

/* Handles one line, which it changes, and writes its answer. */
static inline void quorate_answer(const struct quorate_library *library, char *line) {
    quorate.is_replay = line[0] == '!';
    if (!setjmp(quorate.after_panic)) quorate_handle(library, line + quorate.is_replay);
    quorate_say(".");
}

/* Answers the lines of standard input until it ends. What the library prints goes to standard error. */
static inline int quorate_serve(const struct quorate_library *library) {
    static char *line;
    static size_t capacity;
    if (!(quorate.out = fdopen(dup(STDOUT_FILENO), "w"))) return 1;
    dup2(STDERR_FILENO, STDOUT_FILENO);
    while (getline(&line, &capacity, stdin) > 0) {
        line[strcspn(line, "\n")] = 0;
        quorate_answer(library, line);
        if (!quorate.is_replay) fflush(quorate.out);
    }
    return 0;
}

#endif
