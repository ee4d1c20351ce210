/* Plays a run that `quorate check --trace FILE.lines` has saved, in a library's own tests. Copy this
 * file beside quorate_node.h, and include it after that. Its one public function is at the end. */
#ifndef QUORATE_PLAY_H
#define QUORATE_PLAY_H

#include "quorate_node.h"

#include <math.h>

struct quorate_lines {
    char **at;
    int count;
};

struct quorate_player {
    const char *path;
    int line_number;
    bool is_exact, is_traitor[QUORATE_NODES_MAX];
    /* The node that has the present event, and what all clocks show during it. */
    int me;
    double clocks[QUORATE_NODES_MAX];
    /* The last answer of each node, and the saved answer to the present event. */
    struct quorate_lines answers[QUORATE_NODES_MAX], saved;
    /* Each line `send` with its sender before it, as the nodes write it now and as it was saved. */
    struct quorate_lines sent, saved_sent;
    /* "KEY VALUE" for the first value of each key, and "ID INDEX" for each read that has begun. */
    struct quorate_lines values, reads;
    long long reached;
};

__attribute__((format(printf, 2, 3))) static inline void quorate_add(struct quorate_lines *lines, const char *format, ...) {
    va_list parts;
    va_start(parts, format);
    if (!(lines->at = realloc(lines->at, (lines->count + 1) * sizeof *lines->at))) abort();
    if (vasprintf(&lines->at[lines->count++], format, parts) < 0) abort();
    va_end(parts);
}

static inline void quorate_clear(struct quorate_lines *lines) {
    while (lines->count > 0) free(lines->at[--lines->count]);
    free(lines->at);
    lines->at = NULL;
}

/* Returns the rest of a line if its first word is the first word of `words`, and NULL otherwise. */
static inline const char *quorate_after(const char *line, const char *words) {
    size_t length = strcspn(words, " ");
    if (strncmp(line, words, length) || (line[length] && line[length] != ' ')) return NULL;
    return line + length + (line[length] == ' ');
}

/* Returns a line without its first word. */
static inline const char *quorate_rest(const char *line) { return quorate_after(line, line); }

/* Returns the rest of the next line from `*next` on that begins with a word, or NULL. */
static inline const char *quorate_next(const struct quorate_lines *lines, const char *words, int *next) {
    while (*next < lines->count) {
        const char *rest = quorate_after(lines->at[(*next)++], words);
        if (rest) return rest;
    }
    return NULL;
}

static inline int quorate_count(const struct quorate_lines *lines, const char *line) {
    int count = 0;
    for (int i = 0; i < lines->count; i++) count += !strcmp(lines->at[i], line);
    return count;
}

/* Prints why the run fails, and returns false. */
__attribute__((format(printf, 2, 3))) static inline bool quorate_fail(struct quorate_player *player, const char *format, ...) {
    va_list parts;
    va_start(parts, format);
    fprintf(stderr, "%s:%d: ", player->path, player->line_number);
    vfprintf(stderr, format, parts);
    fputc('\n', stderr);
    va_end(parts);
    return false;
}

static inline bool quorate_has_stopped(const struct quorate_player *player, int node) {
    return quorate_count(&player->answers[node], "stop") > 0;
}

/* Returns a copy of the line of a saved event, or NULL if the event cannot happen any more. */
static inline char *quorate_as_it_can_happen(struct quorate_player *player, const char *event) {
    const struct quorate_lines *answer = &player->answers[player->me];
    const char *first = quorate_rest(event), *rest = quorate_rest(first), *said;
    char *line;
    int next = 0;

    if (!quorate_after(event, "boot") && quorate_has_stopped(player, player->me)) return NULL;
    if (quorate_after(event, "recv")) {
        if (asprintf(&line, "%d send %d %s", atoi(first), player->me, rest) < 0) abort();
        int count = quorate_count(&player->sent, line), saved_count = quorate_count(&player->saved_sent, line);
        free(line);
        return count > 0 && count >= saved_count ? strdup(event) : NULL;
    }
    if (quorate_after(event, "timer") || quorate_after(event, "task")) {
        while ((said = quorate_next(answer, event, &next))) {
            if (quorate_after(said, first)) return strdup(event);
        }
        return NULL;
    }

    /* A repaired library may store something else, and restarts with that. */
    const char *disk = quorate_rest(rest);
    if (!quorate_after(event, "boot") || !strcmp(disk, "-")) return strdup(event);
    while ((said = quorate_next(answer, "unsynced", &next))) {
        if (!strcmp(said, disk)) return strdup(event);
    }
    said = quorate_next(answer, "disk", &(int){0});
    if (asprintf(&line, "boot %d %d %s", player->me, atoi(rest), said ? said : disk) < 0) abort();
    return line;
}

/* Compares the last answer with the saved one. */
static inline bool quorate_can_go_on(struct quorate_player *player) {
    /* These lines must stay as they were saved, if the file says `exact`. */
    static const char *const compared[] = {"send", "timer", "task", "done", "end", "reach", "members", "now", NULL};
    const struct quorate_lines *answers[] = {&player->answers[player->me], &player->saved};
    struct quorate_lines *sent[] = {&player->sent, &player->saved_sent};

    bool is_same = true;
    for (int side = 0; side < 2; side++) {
        for (int i = 0; i < answers[side]->count; i++) {
            const char *line = answers[side]->at[i];
            if (quorate_after(line, "send")) quorate_add(sent[side], "%d %s", player->me, line);
            for (const char *const *keyword = compared; *keyword; keyword++) {
                if (quorate_after(line, *keyword)) is_same &= quorate_count(answers[0], line) == quorate_count(answers[1], line);
            }
        }
    }
    return is_same || !player->is_exact;
}

/* Returns true if a node holds a key during the present event. */
static inline bool quorate_is_held(struct quorate_player *player, int node, const char *key) {
    const char *hold, *until;
    if (quorate_has_stopped(player, node)) return false;
    for (int next = 0; (hold = quorate_next(&player->answers[node], "holds", &next));) {
        if ((until = quorate_after(hold, key))) return player->clocks[node] < (*until ? atof(until) : INFINITY);
    }
    return false;
}

/* Judges the facts of the last answer. */
static inline bool quorate_judge(struct quorate_player *player) {
    const int me = player->me;
    const struct quorate_lines *answer = &player->answers[me];
    const char *fact, *known;

    if ((fact = quorate_next(answer, "error", &(int){0}))) return quorate_fail(player, "the adapter reports an error: %s", fact);
    if (player->is_traitor[me]) return true;
    if ((fact = quorate_next(answer, "panic", &(int){0}))) return quorate_fail(player, "violated: no-panic: p%d panics %s", me, fact);

    for (int next = 0; (fact = quorate_next(answer, "agree", &next));) {
        if (!(known = quorate_next(&player->values, fact, &(int){0}))) {
            quorate_add(&player->values, "%s", fact);
        } else if (strcmp(known, quorate_rest(fact))) {
            return quorate_fail(player, "violated: agreement: %.*s was %s, and p%d says %s", (int)strcspn(fact, " "), fact, known, me, quorate_rest(fact));
        }
    }

    /* What a step reaches counts last, because the order of its lines means nothing. */
    for (int next = 0; (fact = quorate_next(answer, "begin", &next));) {
        quorate_add(&player->reads, "%s %lld", fact, player->reached);
    }
    for (int next = 0; (fact = quorate_next(answer, "end", &next));) {
        if ((known = quorate_next(&player->reads, fact, &(int){0})) && atoll(quorate_rest(fact)) < atoll(known)) {
            return quorate_fail(player, "violated: fresh-reads: read %d ends at %s on p%d, but a node had reached %s before it began", atoi(fact), quorate_rest(fact), me, known);
        }
    }
    for (int next = 0; (fact = quorate_next(answer, "reach", &next));) {
        if (atoll(fact) > player->reached) player->reached = atoll(fact);
    }

    for (int next = 0; (fact = quorate_next(answer, "holds", &next));) {
        for (int rival = 0; rival < QUORATE_NODES_MAX; rival++) {
            if (rival != me && !player->is_traitor[rival] && quorate_is_held(player, me, fact) && quorate_is_held(player, rival, fact)) {
                return quorate_fail(player, "violated: mutual-exclusion: p%d and p%d hold %.*s", rival, me, (int)strcspn(fact, " "), fact);
            }
        }
    }
    return true;
}

static inline void quorate_forget(struct quorate_kept **tree) {
    if (!*tree) return;
    quorate_forget(&(*tree)->next[0]);
    quorate_forget(&(*tree)->next[1]);
    free((*tree)->text);
    free((*tree)->bytes);
    free(*tree);
    *tree = NULL;
}

/* Gives a line to the library, and replaces `answer` by the lines that it writes. */
static inline void quorate_give(const struct quorate_library *library, char *line, struct quorate_lines *answer) {
    char *text;
    size_t size;
    if (!(quorate.out = open_memstream(&text, &size))) abort();
    quorate_answer(library, line);
    fclose(quorate.out);

    quorate_clear(answer);
    for (char *rest = text; rest && *rest;) quorate_add(answer, "%s", strsep(&rest, "\n"));
    free(text);
}

/* Returns true if the file allows the run to end after so many events. */
static inline bool quorate_end_early(struct quorate_player *player, FILE *file, int played) {
    char wanted[32], *line = NULL;
    size_t capacity = 0;
    bool is_allowed = false;
    snprintf(wanted, sizeof wanted, "ends after %d", played);
    for (rewind(file); !is_allowed && getline(&line, &capacity, file) > 0;) {
        line[strcspn(line, "\r\n")] = 0;
        is_allowed = !strcmp(line, wanted);
    }
    free(line);
    return is_allowed || quorate_fail(player, "the run cannot go on here, so the rest is not tested: "
                                              "if a repair is the reason, add the line `%s` to the file", wanted);
}

/* Gives the events of a file to new nodes, and returns how many have happened. If the nodes violate a
 * requirement, or the file cannot be read or has no events, it prints why to standard error, and returns
 * -1. If the library now acts so that the run cannot go on after N events, it does so too, unless the
 * file has the line `ends after N`. */
static inline int quorate_play(const struct quorate_library *library, const char *path) {
    struct quorate_player player = {.path = path};
    for (int node = 0; node < QUORATE_NODES_MAX; node++) player.clocks[node] = INFINITY;
    FILE *file = fopen(path, "r");
    if (!file) return perror(path), -1;

    char *line = NULL, *event;
    size_t capacity = 0;
    int played = 0;
    bool is_right = true, can_go_on = true;
    while (is_right && can_go_on && getline(&line, &capacity, file) > 0) {
        line[strcspn(line, "\r\n")] = 0;
        player.line_number++;
        char *rest = (char *)quorate_rest(line);

        if (!strncmp(line, "> !", 3)) {
            if (quorate_after(rest, "!use")) player.me = (unsigned)atoi(quorate_rest(rest)) % QUORATE_NODES_MAX;
            quorate_give(library, rest, &player.saved);
        } else if (quorate_after(line, ">")) {
            if (!(can_go_on = (event = quorate_as_it_can_happen(&player, rest)) != NULL)) break;
            quorate_give(library, event, &player.answers[player.me]);
            free(event);
            quorate_clear(&player.saved);
            played++;
            is_right = quorate_judge(&player);
        } else if (quorate_after(line, ".")) {
            can_go_on = quorate_can_go_on(&player);
        } else if (quorate_after(line, "exact")) {
            player.is_exact = true;
        } else if (quorate_after(line, "traitor")) {
            player.is_traitor[(unsigned)atoi(rest) % QUORATE_NODES_MAX] = true;
        } else if (quorate_after(line, "clocks")) {
            for (int node = 0; *rest && node < QUORATE_NODES_MAX; node++) player.clocks[node] = strtod(rest, &rest);
        } else if (quorate_after(line, "stuck")) {
            is_right = quorate_fail(&player, "violated: %s", rest);
        } else {
            quorate_add(&player.saved, "%s", line);
        }
    }
    if (!can_go_on) is_right = quorate_end_early(&player, file, played);
    if (is_right && played == 0) is_right = quorate_fail(&player, "it has no events: save a run with --trace FILE.lines");

    free(line);
    fclose(file);
    quorate_forget(&quorate.messages);
    quorate_forget(&quorate.disks);
    for (int node = 0; node < QUORATE_NODES_MAX; node++) quorate_clear(&player.answers[node]);
    struct quorate_lines *others[] = {&player.saved, &player.sent, &player.saved_sent, &player.values, &player.reads};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) quorate_clear(others[i]);
    return is_right ? played : -1;
}

#endif
