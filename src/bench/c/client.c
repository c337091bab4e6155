// SPDX-License-Identifier: Apache-2.0
/*
 * Usage: client KIND NAME ADDRESS PORT CONNECTIONS MILLISECONDS
 *
 * Runs CONNECTIONS concurrent TLS handshakes in one thread, and prints the results as JSON. A handshake lasts from
 * connect() until the server confirms it with one byte.
 */
#include "talk.h"
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#define HANDSHAKE_TIMEOUT 5.0 /* the timeout in seconds, after which a handshake counts as failed */
#define SAMPLES (1 << 20)

static enum kind kind;
static const char *name;
static struct sockaddr_in address;
static SSL_CTX *context;
static SSL_SESSION *session;
static int poll;

static long underway, handshakes, broken, bytes;
static double durations[SAMPLES];

static double now(void)
{
	struct timespec time;

	clock_gettime(CLOCK_MONOTONIC, &time);
	return time.tv_sec + time.tv_nsec / 1e9;
}

/*
 * The busy time of all CPUs, in seconds. It is derived from the idle time, because the kernel measures idle time
 * exactly but only samples busy time.
 */
static double machine_seconds(void)
{
	FILE *file = fopen("/proc/stat", "r");
	double idle = 0, waiting = 0, stolen = 0;

	require(file && fscanf(file, "cpu %*f %*f %*f %lf %lf %*f %*f %lf", &idle, &waiting, &stolen) == 3,
		"read /proc/stat");
	fclose(file);
	return now() * sysconf(_SC_NPROCESSORS_ONLN) - (idle + waiting + stolen) / sysconf(_SC_CLK_TCK);
}

static void begin(void)
{
	int socket = socket_new();
	double began = now();
	struct talk *talk;

	require(!connect(socket, (struct sockaddr *)&address, sizeof(address)) || errno == EINPROGRESS, "connect");
	talk = talk_new(socket, poll, context, false);
	talk->began = began;
	if (talk->tls)
		require(SSL_set_tlsext_host_name(talk->tls, name) && SSL_set_session(talk->tls, session),
			"set the server name and the session");
	underway++;
}

static void count_handshake(const struct talk *talk)
{
	durations[handshakes++ % SAMPLES] = now() - talk->began;
	if (session)
		require(SSL_session_reused(talk->tls), "resume the session");
	else if (kind == RESUMED)
		session = SSL_get1_session(talk->tls);
}

static enum progress go_on(struct talk *talk, double until)
{
	static char chunk[CHUNK];
	enum progress progress = talk_shake(talk);
	ssize_t length;

	if (progress != DONE)
		return progress;
	while ((length = read(talk->socket, chunk, CHUNK)) > 0) {
		if (!talk->received)
			count_handshake(talk);
		talk->received += length;
		bytes += length;
		if (kind == BULK && now() >= until)
			return DONE;
	}
	if (length < 0 && errno == EAGAIN)
		return WAITS;
	return !length && talk->received == 1 ? DONE : BROKEN;
}

/*
 * Runs the given number of concurrent connections until the deadline, replacing each one that ends. Pass 0 to just wait
 * for the open connections to end.
 */
static void run(int connections, double until)
{
	struct epoll_event events[EVENTS];

	while (now() < until && (connections || underway)) {
		int ready;

		while (underway < connections)
			begin();
		ready = epoll_wait(poll, events, EVENTS, 10);
		for (int i = 0; i < ready; i++) {
			enum progress progress = go_on(events[i].data.ptr, connections ? until : 0);

			if (progress != WAITS) {
				talk_end(events[i].data.ptr);
				underway--;
				broken += progress == BROKEN;
			}
		}
	}
}

static int compare(const void *one, const void *other)
{
	double difference = *(const double *)one - *(const double *)other;

	return (difference > 0) - (difference < 0);
}

static void measure(int connections, double seconds)
{
	double worked = machine_seconds(), began = now();
	long samples;

	handshakes = bytes = 0;
	run(connections, began + seconds);
	/*
	 * Wait for the pending handshakes: they have already used CPU time, so they must be counted too. Keep the wait
	 * short, or one stalled handshake would distort the rate.
	 */
	run(0, now() + seconds / 5);
	printf("{\"seconds\": %f, \"machineSeconds\": %f, \"handshakes\": %ld, \"bytes\": %ld, ", now() - began,
	       machine_seconds() - worked, handshakes, bytes);
	run(0, now() + HANDSHAKE_TIMEOUT);
	samples = handshakes < SAMPLES ? handshakes : SAMPLES;
	qsort(durations, samples, sizeof(*durations), compare);
	printf("\"broken\": %ld, \"medianMillis\": %f, \"slowMillis\": %f}\n", broken + underway,
	       1e3 * durations[samples / 2], 1e3 * durations[samples * 99 / 100]);
}

int main(int count, char **arguments)
{
	require(count == 7, "run without KIND NAME ADDRESS PORT CONNECTIONS MILLISECONDS");
	signal(SIGPIPE, SIG_IGN);
	kind = kind_named(arguments[1]);
	name = arguments[2];
	address = address_of(arguments[3], arguments[4]);
	context = kind < RECORDED ? context_new(kind, false) : NULL;
	poll = epoll_create1(0);
	flights_load();
	/* The first handshake is not measured, because it resolves the neighbours' MACs and obtains the TLS session. */
	begin();
	run(0, now() + HANDSHAKE_TIMEOUT);
	require(handshakes == 1, "complete a first handshake");
	measure(atoi(arguments[5]), atoi(arguments[6]) / 1e3);
	return 0;
}
