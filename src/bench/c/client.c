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

static long in_flight, handshakes, broken, bytes;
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
static double host_cpu_seconds(void)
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
	double start_time = now();
	struct connection *connection;

	require(!connect(socket, (struct sockaddr *)&address, sizeof(address)) || errno == EINPROGRESS, "connect");
	connection = connection_new(socket, poll, context, false);
	connection->start_time = start_time;
	if (connection->tls)
		require(SSL_set_tlsext_host_name(connection->tls, name) && SSL_set_session(connection->tls, session),
			"set the server name and the session");
	in_flight++;
}

static void count_handshake(const struct connection *connection)
{
	durations[handshakes++ % SAMPLES] = now() - connection->start_time;
	if (session)
		require(SSL_session_reused(connection->tls), "resume the session");
	else if (kind == RESUMED)
		session = SSL_get1_session(connection->tls);
}

static enum progress advance_connection(struct connection *connection, double until)
{
	static char chunk[CHUNK];
	enum progress progress = connection_handshake(connection);
	ssize_t length;

	if (progress != DONE)
		return progress;
	while ((length = read(connection->socket, chunk, CHUNK)) > 0) {
		if (!connection->received)
			count_handshake(connection);
		connection->received += length;
		bytes += length;
		if (kind == BULK && now() >= until)
			return DONE;
	}
	if (length < 0 && errno == EAGAIN)
		return PENDING;
	return !length && connection->received == 1 ? DONE : BROKEN;
}

/*
 * Runs the given number of concurrent connections until the deadline, replacing each one that ends. Pass 0 to just wait
 * for the open connections to end.
 */
static void run(int connections, double until)
{
	struct epoll_event events[EVENTS];

	while (now() < until && (connections || in_flight)) {
		int ready;

		while (in_flight < connections)
			begin();
		ready = epoll_wait(poll, events, EVENTS, 10);
		for (int i = 0; i < ready; i++) {
			enum progress progress = advance_connection(events[i].data.ptr, connections ? until : 0);

			if (progress != PENDING) {
				connection_close(events[i].data.ptr);
				in_flight--;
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
	double cpu_start = host_cpu_seconds(), start_time = now();
	long samples;

	handshakes = bytes = 0;
	run(connections, start_time + seconds);
	/* Let the handshakes in progress finish. Limit the wait, so that a stalled one cannot skew the result. */
	run(0, now() + seconds / 5);
	printf("{\"seconds\": %f, \"machineSeconds\": %f, \"handshakes\": %ld, \"bytes\": %ld, ", now() - start_time,
	       host_cpu_seconds() - cpu_start, handshakes, bytes);
	run(0, now() + HANDSHAKE_TIMEOUT);
	samples = handshakes < SAMPLES ? handshakes : SAMPLES;
	qsort(durations, samples, sizeof(*durations), compare);
	printf("\"broken\": %ld, \"medianMillis\": %f, \"slowMillis\": %f}\n", broken + in_flight,
	       1e3 * durations[samples / 2], 1e3 * durations[samples * 99 / 100]);
}

int main(int count, char **arguments)
{
	require(count == 7, "run without KIND NAME ADDRESS PORT CONNECTIONS MILLISECONDS");
	signal(SIGPIPE, SIG_IGN);
	kind = parse_kind(arguments[1]);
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
