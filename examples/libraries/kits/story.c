/* The node of the test of the kits: see test.sh. */
#include "../c/quorate_node.h"
#include "../c/quorate_play.h"

#include <assert.h>

static struct { int n, count; } nodes[QUORATE_NODES_MAX];

/* The text of a disk leaves out its owner. */
struct disk { int owner, count; };

static void boot(int me, int n, const void *stored) {
    const struct disk *disk = stored;
    assert(!disk || disk->owner == me);
    nodes[me].n = n;
    nodes[me].count = disk ? disk->count : 0;
}

static void receive(int me, int from, const void *count) { nodes[me].count += *(const int *)count + from; }

static void timer(int me, const char *name) {
    char label[30];
    sprintf(label, "Count %d", nodes[me].count);
    quorate_send(1 - me, label, &nodes[me].count, sizeof(int));
}

static void task(int me, const char *name) {
    if (!strcmp(name, "lease")) {
        quorate_holds_until("job", quorate_clock() + 10000);
        quorate_holds("seat");
        quorate_timer_at("renew", quorate_clock() + 5000);
        return;
    }
    if (!strcmp(name, "quit")) {
        quorate_stop();
        return;
    }
    nodes[me].count += 10;
    assert(strcmp(name, "fail"));
}

static void call(int me, const char *name, int member, int id) {
    char lines[200] = "";
    for (size_t i = 4; i < strlen(name); i++) lines[i - 4] = name[i] == '_' ? ' ' : name[i] == '+' ? '\n' : name[i];
    if (!strncmp(name, "say_", 4)) quorate_say("%s", lines);
    else if (member == QUORATE_NOBODY) quorate_say("now %s %d", name, id);
    else quorate_say("now %s %d p%d", name, id, member);
}

static void describe(int me) {
    char text[12];
    struct disk now = {me, nodes[me].count}, next = {me, now.count + 1};
    quorate_say("state %d of %d", me, nodes[me].n);
    sprintf(text, "%d", next.count);
    quorate_unsynced(text, &next, sizeof next);
    sprintf(text, "%d", nodes[me].count);
    quorate_disk(text, &now, sizeof now);
}

int main(int count, char **arguments) {
    const struct quorate_library library = {
        "story 1.0", "tcp", "put remove:member", true, true, true, boot, receive, timer, task, call, describe, true};
    if (count == 1) return quorate_serve(&library);

    int played = quorate_play(&library, arguments[1]);
    if (played >= 0) printf("played %d\n", played);
    return played < 0;
}
