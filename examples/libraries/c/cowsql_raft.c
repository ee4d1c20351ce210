/* An adapter for raft_step() of cowsql's raft, with changes of members and transfers.
 *
 * The library numbers its members from 1, so p0 is its 1. A node has a clock inside, so there is no
 * `state`. The options are --pre-vote and --slow-write. */
#include "quorate_node.h"

#include <raft.h>

enum { ENTRIES_MAX = 512, TEXT_MAX = 64 * ENTRIES_MAX };

/* The value is the id of a command, or the set of voters. */
struct entry {
    unsigned short term, type, value;
};

struct disk {
    int term, vote, length;
    struct entry log[ENTRIES_MAX];
};

struct message {
    struct raft_message head;
    struct entry entries[ENTRIES_MAX];
};

/* A block of a node's memory. All are freed at its next boot, whoever owns them. */
struct block {
    struct block *next;
    size_t size;
    _Alignas(max_align_t) char bytes[];
};

static struct member {
    struct raft raft;
    struct block *blocks;
    struct disk memory, disk;
    bool has_unwritten, answers_old_term;
    unsigned applied;
    raft_time now;
} members[QUORATE_NODES_MAX], *self;

static bool pre_vote, slow_write;

static void *allocate(void *heap, size_t size) {
    struct block *new = calloc(1, sizeof *new + size);
    if (!new) abort();
    *new = (struct block){self->blocks, size};
    return (self->blocks = new)->bytes;
}

static void *allocate_many(void *heap, size_t count, size_t size) { return allocate(heap, count * size); }

static void *reallocate(void *heap, void *old, size_t size) {
    size_t had = old ? ((struct block *)((char *)old - offsetof(struct block, bytes)))->size : 0;
    void *new = allocate(heap, size);
    return old ? memcpy(new, old, had < size ? had : size) : new;
}

static void keep_until_boot(void *heap, void *bytes) {}

static const char *address(int id) {
    char *text = allocate(NULL, 12);
    sprintf(text, "%d", id);
    return text;
}

static struct raft_configuration configuration_of(unsigned voters) {
    struct raft_configuration new;
    raft_configuration_init(&new);
    for (int at = 0; at < QUORATE_NODES_MAX; at++)
        if (voters >> at & 1) raft_configuration_add(&new, at + 1, address(at + 1), RAFT_VOTER);
    return new;
}

static unsigned voters_of(const struct raft_configuration *configuration) {
    unsigned voters = 0;
    for (unsigned at = 0; at < configuration->n; at++) voters |= 1u << (configuration->servers[at].id - 1);
    return voters;
}

static struct raft_entry *unpack(const struct entry *entries, unsigned count) {
    struct raft_entry *all = count ? allocate(NULL, count * sizeof *all) : NULL;
    for (unsigned at = 0; at < count; at++) {
        all[at] = (struct raft_entry){entries[at].term, entries[at].type, {allocate(NULL, 8), 8}, all};
        *(unsigned short *)all[at].buf.base = entries[at].value;
        if (entries[at].type == RAFT_CHANGE) {
            struct raft_configuration configuration = configuration_of(entries[at].value);
            raft_configuration_encode(&configuration, &all[at].buf);
        }
    }
    return all;
}

static struct entry pack(const struct raft_entry *entry) {
    struct entry new = {entry->term, entry->type, 0};
    struct raft_configuration configuration;
    if (entry->type == RAFT_COMMAND) new.value = *(unsigned short *)entry->buf.base;
    if (entry->type == RAFT_CHANGE && !raft_configuration_decode(&entry->buf, &configuration))
        new.value = voters_of(&configuration);
    return new;
}

/* The next two functions write at the end of a text, and return its new end. */
static char *write_voters(char *end, const char *format, unsigned voters) {
    for (int at = 0; at < QUORATE_NODES_MAX; at++)
        if (voters >> at & 1) end += sprintf(end, format, at);
    return end;
}

static char *write_entries(char *end, const struct entry *entries, unsigned count) {
    for (const struct entry *it = entries; it < entries + count; it++) {
        if (it->type == RAFT_CHANGE) end = write_voters(stpcpy(end, " voters"), "-p%d", it->value);
        else if (it->type == RAFT_COMMAND) end += sprintf(end, " put-%d", it->value);
        else end = stpcpy(end, " barrier");
        end += sprintf(end, "@%d", it->term);
    }
    return end;
}

static void send_message(const struct raft_message *head) {
    static struct message message;
    static char text[TEXT_MAX];
    unsigned count = 0;
    message.head = *head;
    if (head->type == RAFT_APPEND_ENTRIES) {
        const struct raft_append_entries *it = &head->append_entries;
        count = it->n_entries;
        memcpy(message.entries, self->memory.log + it->prev_log_index, count * sizeof(struct entry));
        char *end = text + sprintf(text, "Append term %llu after %llu@%llu commit %llu", it->term,
                                   it->prev_log_index, it->prev_log_term, it->leader_commit);
        write_entries(end, message.entries, count);
    } else if (head->type == RAFT_APPEND_ENTRIES_RESULT) {
        struct raft_append_entries_result *it = &message.head.append_entries_result;
        /* The library leaves this field unset then, and its receiver does not read it. */
        if (self->answers_old_term) it->last_log_index = 0;
        sprintf(text, "Appended term %llu rejected %llu last %llu", it->term, it->rejected, it->last_log_index);
    } else if (head->type == RAFT_REQUEST_VOTE) {
        const struct raft_request_vote *it = &head->request_vote;
        sprintf(text, "%s term %llu for p%llu last %llu@%llu%s", it->pre_vote ? "PreAsk" : "Ask", it->term,
                it->candidate_id - 1, it->last_log_index, it->last_log_term, it->disrupt_leader ? " disrupts" : "");
    } else if (head->type == RAFT_REQUEST_VOTE_RESULT) {
        const struct raft_request_vote_result *it = &head->request_vote_result;
        sprintf(text, "%s%s term %llu", it->pre_vote ? "Pre" : "", it->vote_granted ? "Grant" : "Refuse", it->term);
    } else {
        const struct raft_timeout_now *it = &head->timeout_now;
        sprintf(text, "TimeoutNow term %llu last %llu@%llu", it->term, it->last_log_index, it->last_log_term);
    }
    quorate_send(head->server_id - 1, text, &message, offsetof(struct message, entries[count]));
}

static void step(struct raft_event event);

static void write_log(void) {
    self->disk = self->memory;
    self->has_unwritten = false;
    if ((raft_index)self->disk.length > self->raft.last_stored)
        step((struct raft_event){.type = RAFT_PERSISTED_ENTRIES, .persisted_entries = {self->disk.length}});
}

static void apply(void) {
    while (self->applied < raft_commit_index(&self->raft)) {
        struct entry entry = self->memory.log[self->applied++];
        char text[100];
        write_entries(text, &entry, 1);
        quorate_say("agree log/%u%s", self->applied, text);
        if (entry.type == RAFT_COMMAND) quorate_say("done %d", entry.value);
        if (entry.type == RAFT_CHANGE)
            step((struct raft_event){.type = RAFT_CONFIGURATION,
                                     .configuration = {self->applied, configuration_of(entry.value)}});
    }
}

static void step(struct raft_event event) {
    struct raft_update update;
    struct disk *memory = &self->memory;
    event.time = self->now;
    event.capacity = 1000;
    int error = raft_step(&self->raft, &event, &update);
    /* The library asks to be shut down if a leader contradicts what it has committed. */
    if (error == RAFT_SHUTDOWN) quorate_say("agree consistent no");
    /* Any other error refuses a call. */
    if (error) return;
    self->disk.term = memory->term = raft_current_term(&self->raft);
    self->disk.vote = memory->vote = raft_voted_for(&self->raft);
    if (update.flags & RAFT_UPDATE_ENTRIES) {
        memory->length = update.entries.index - 1;
        if (memory->length + update.entries.n > ENTRIES_MAX) quorate_panic("the adapter's log is full");
        for (unsigned at = 0; at < update.entries.n; at++)
            memory->log[memory->length++] = pack(&update.entries.batch[at]);
        self->has_unwritten = true;
    }
    if (update.flags & RAFT_UPDATE_MESSAGES && !quorate.is_replay)
        for (unsigned at = 0; at < update.messages.n; at++) send_message(&update.messages.batch[at]);
    if (self->has_unwritten && !slow_write) write_log();
    apply();
}

static size_t size_of(const struct disk *disk) { return offsetof(struct disk, log[disk->length]); }

static void boot(int me, int n, const void *stored) {
    self = &members[me];
    for (struct block *next, *block = self->blocks; block; block = next) {
        next = block->next;
        free(block);
    }
    memset(self, 0, sizeof *self);
    struct disk *disk = &self->disk;
    if (stored) memcpy(disk, stored, size_of(stored));
    else if (me < n) *disk = (struct disk){.term = 1, .length = 1, .log = {{1, RAFT_CHANGE, (1u << n) - 1}}};
    self->memory = *disk;
    quorate_say("agree consistent yes");
    raft_init(&self->raft, NULL, NULL, me + 1, address(me + 1));
    raft_seed(&self->raft, 1);
    raft_set_pre_vote(&self->raft, pre_vote);
    raft_set_election_timeout(&self->raft, 100);
    raft_set_heartbeat_timeout(&self->raft, 50);
    step((struct raft_event){
        .type = RAFT_START,
        .start = {disk->term, disk->vote, NULL, 1, unpack(disk->log, disk->length), disk->length}});
}

static void receive(int me, int from, const void *kept) {
    const struct message *message = kept;
    struct raft_message head = message->head;
    self = &members[me];
    head.server_id = from + 1;
    head.server_address = address(from + 1);
    if (head.type == RAFT_APPEND_ENTRIES) {
        head.append_entries.entries = unpack(message->entries, head.append_entries.n_entries);
        self->answers_old_term = head.append_entries.term < raft_current_term(&self->raft);
    }
    step((struct raft_event){.type = RAFT_RECEIVE, .receive = {&head}});
    self->answers_old_term = false;
}

static void timer(int me, const char *name) {
    self = &members[me];
    if (raft_timeout(&self->raft) > self->now) self->now = raft_timeout(&self->raft);
    step((struct raft_event){.type = RAFT_TIMEOUT});
}

static void task(int me, const char *name) {
    self = &members[me];
    write_log();
}

static void call(int me, const char *name, int member, int id) {
    self = &members[me];
    unsigned voters = voters_of(&self->raft.configuration), named = member < 0 ? 0 : 1u << member;
    struct entry entry = {raft_current_term(&self->raft), RAFT_COMMAND, id};
    if (raft_state(&self->raft) != RAFT_LEADER) return;
    if (!strcmp(name, "transfer")) {
        if (voters & named && member != me && !raft_transferee(&self->raft))
            step((struct raft_event){.type = RAFT_TRANSFER, .transfer = {member + 1}});
        return;
    }
    if (named) {
        entry.type = RAFT_CHANGE;
        entry.value = strcmp(name, "add") ? voters & ~named : voters | named;
        /* The leader stays a member, since the last voter would take over in the same term. */
        if (entry.value == voters || member == me) return;
    }
    step((struct raft_event){.type = RAFT_SUBMIT, .submit = {unpack(&entry, 1), 1}});
}

static void describe(int me) {
    static char text[TEXT_MAX];
    const struct disk *disk = &self->disk;
    bool leads = raft_state(&self->raft) == RAFT_LEADER;
    if (leads) quorate_say("agree leader/%d p%d", disk->term, me);
    if (self->has_unwritten) quorate_say("task write");
    if (write_voters(text, " %d", voters_of(&self->raft.configuration)) > text) quorate_say("members%s", text);
    quorate_say("timer %s", leads ? "heartbeat 50" : "election 100");
    quorate_say("round %d", disk->term ? disk->term - 1 : 0);
    write_entries(text + sprintf(text, "term %d vote %d", disk->term, disk->vote), disk->log, disk->length);
    quorate_disk(text, disk, size_of(disk));
}

int main(int count, char **options) {
    static struct raft_heap heap = {
        .malloc = allocate, .free = keep_until_boot, .calloc = allocate_many, .realloc = reallocate};
    for (int at = 1; at < count; at++) {
        if (!strcmp(options[at], "--pre-vote")) pre_vote = true;
        else if (!strcmp(options[at], "--slow-write")) slow_write = true;
        else return fprintf(stderr, "the options are --pre-vote and --slow-write\n"), 2;
    }
    raft_heap_set(&heap);
    return quorate_serve(&(struct quorate_library){
        .name = "cowsql raft 0.22.1", .links = "tcp", .restarts = true, .joins = true,
        .calls = "put remove:member add:member transfer:member",
        .boot = boot, .receive = receive, .timer = timer, .task = task, .call = call, .describe = describe});
}
