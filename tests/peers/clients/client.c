// librdkafka's producer and consumer at their defaults. load/client.go describes the commands.
#include <librdkafka/rdkafka.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define KEYS 100000
#define RECORDS_MAX (1L << 31)
#define SECOND 1000000000L
#define PATIENCE (60 * SECOND)

// A value begins with a stamp.
struct stamp {
    long due, number;
};

static struct {
    rd_kafka_t *producer, *consumer;
    rd_kafka_topic_t *topic;
    pthread_t reader;
    atomic_bool closing;
    char *value;
    long size, sent, acked;
    atomic_long received, doubled;
    // seen has a bit for each record.
    unsigned char *seen;
    // latencies has the microseconds of count records, from the number first on. The three fields
    // are only set while no record is on its way.
    long *latencies, first, count;
} c;

static char reason[512];

static void check(int ok, const char *problem) {
    if (!ok) {
        fprintf(stderr, "librdkafka client: %s\n", problem);
        exit(1);
    }
}

static long now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * SECOND + t.tv_nsec;
}

static char *next_word(void) { return strtok(NULL, "\t\n"); }

static void set(rd_kafka_conf_t *settings, const char *name, const char *value) {
    check(rd_kafka_conf_set(settings, name, value, reason, sizeof reason) == RD_KAFKA_CONF_OK, reason);
}

static void on_ack(rd_kafka_t *producer, const rd_kafka_message_t *m, void *unused) {
    check(!m->err, rd_kafka_err2str(m->err));
    c.acked++;
}

static void count_record(const rd_kafka_message_t *m) {
    struct stamp s;
    check(m->len == c.size, "the topic has records of another size");
    memcpy(&s, m->payload, sizeof s);
    check(s.number >= 0 && s.number < RECORDS_MAX, "a record's number is out of range");
    int bit = 1 << (s.number % 8);
    if (c.seen[s.number / 8] & bit) {
        c.doubled++;
        return;
    }
    c.seen[s.number / 8] |= bit;
    if (s.number >= c.first && s.number - c.first < c.count) {
        c.latencies[s.number - c.first] = (now() - s.due) / 1000;
    }
    c.received++;
}

static void *read_records(void *unused) {
    while (!c.closing) {
        rd_kafka_message_t *m = rd_kafka_consumer_poll(c.consumer, 100);
        if (!m) {
            continue;
        }
        if (m->err) {
            fprintf(stderr, "librdkafka consumer: %s\n", rd_kafka_message_errstr(m));
        } else {
            count_record(m);
        }
        rd_kafka_message_destroy(m);
    }
    return NULL;
}

static void open_clients(void) {
    const char *topic = next_word();
    c.size = atol(next_word());
    c.value = malloc(c.size);
    c.seen = calloc(RECORDS_MAX / 8, 1);
    check(c.value && c.seen, "out of memory");
    srandom(1);
    for (long i = 0; i < c.size; i++) {
        c.value[i] = random();
    }
    rd_kafka_conf_t *writing = rd_kafka_conf_new(), *reading = rd_kafka_conf_new();
    for (const char *name = next_word(); name; name = next_word()) {
        const char *value = next_word();
        set(writing, name, value);
        set(reading, name, value);
    }
    rd_kafka_conf_set_dr_msg_cb(writing, on_ack);
    set(reading, "group.id", topic);
    set(reading, "auto.offset.reset", "earliest");
    c.producer = rd_kafka_new(RD_KAFKA_PRODUCER, writing, reason, sizeof reason);
    c.consumer = rd_kafka_new(RD_KAFKA_CONSUMER, reading, reason, sizeof reason);
    check(c.producer && c.consumer, reason);
    c.topic = rd_kafka_topic_new(c.producer, topic, NULL);
    rd_kafka_poll_set_consumer(c.consumer);
    rd_kafka_topic_partition_list_t *topics = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(topics, topic, RD_KAFKA_PARTITION_UA);
    check(c.topic && !rd_kafka_subscribe(c.consumer, topics), "cannot subscribe to the topic");
    rd_kafka_topic_partition_list_destroy(topics);
    check(!pthread_create(&c.reader, NULL, read_records, NULL), "cannot start a thread");
    puts("{}");
}

static void send_at(long due) {
    while (now() < due) {
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){due / SECOND, due % SECOND}, NULL);
    }
    struct stamp s = {due, c.sent++};
    memcpy(c.value, &s, sizeof s);
    char key[16];
    int length = snprintf(key, sizeof key, "key-%ld", random() % KEYS);
    while (rd_kafka_produce(c.topic, RD_KAFKA_PARTITION_UA, RD_KAFKA_MSG_F_COPY, c.value, c.size, key, length, NULL)) {
        check(rd_kafka_last_error() == RD_KAFKA_RESP_ERR__QUEUE_FULL, rd_kafka_err2str(rd_kafka_last_error()));
        rd_kafka_poll(c.producer, 10);
    }
    rd_kafka_poll(c.producer, 0);
}

static void send_records(void) {
    long rate = atol(next_word());
    long millis = atol(next_word());
    c.first = c.sent;
    c.count = rate * millis / 1000;
    free(c.latencies);
    c.latencies = calloc(c.count + 1, sizeof *c.latencies);
    check(c.latencies != NULL, "out of memory");
    long start = now();
    for (long i = 0; i < c.count; i++) {
        send_at(start + i * SECOND / rate);
    }
    while (rate == 0 && now() - start < millis * 1000000) {
        send_at(start);
    }
    for (start = now(); (c.acked < c.sent || c.received < c.sent) && now() - start < PATIENCE;) {
        rd_kafka_poll(c.producer, 2);
    }
    printf("{\"sent\":%ld,\"acked\":%ld,\"received\":%ld,\"doubled\":%ld,\"latencies\":[",
           c.sent, c.acked, (long)c.received, (long)c.doubled);
    for (long i = 0; i < c.count; i++) {
        printf("%s%ld", i ? "," : "", c.latencies[i]);
    }
    puts("]}");
}

static void close_clients(void) {
    c.closing = 1;
    pthread_join(c.reader, NULL);
    rd_kafka_consumer_close(c.consumer);
    rd_kafka_destroy(c.consumer);
    rd_kafka_topic_destroy(c.topic);
    rd_kafka_destroy(c.producer);
    free(c.value);
    free(c.seen);
    free(c.latencies);
    memset(&c, 0, sizeof c);
    puts("{}");
}

int main(void) {
    char line[8192];
    while (fgets(line, sizeof line, stdin)) {
        const char *command = strtok(line, "\t\n");
        check(command != NULL, "empty command");
        if (!strcmp(command, "open")) {
            open_clients();
        } else if (!strcmp(command, "send")) {
            send_records();
        } else {
            check(!strcmp(command, "close"), "unknown command");
            close_clients();
        }
        fflush(stdout);
    }
    return 0;
}
