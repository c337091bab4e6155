// SPDX-License-Identifier: Apache-2.0
/* Usage: server KIND PORT... Answers TLS handshakes in one thread, until the process is killed. */
#define _GNU_SOURCE
#include "talk.h"
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <unistd.h>

/* Opens a listening socket and adds it to the epoll set. */
static void listen_on(const char *port, int poll)
{
	struct sockaddr_in address = address_of("0.0.0.0", port);
	int listener = socket_new(), on = 1;

	require(!setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) &&
			!bind(listener, (struct sockaddr *)&address, sizeof(address)) && !listen(listener, 4096),
		"listen");
	/* Add the listening socket to epoll. is_server = false tells the event loop to call accept_all() for it. */
	connection_new(listener, poll, NULL, false);
}

static void accept_all(int listener, int poll, SSL_CTX *context)
{
	int accepted;

	while ((accepted = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0)
		connection_new(accepted, poll, context, true);
	require(errno == EAGAIN, "accept");
}

static enum progress serve(struct connection *connection, enum kind kind)
{
	static char zeros[CHUNK];
	enum progress progress = connection_handshake(connection);

	if (progress != DONE)
		return progress;
	while (write(connection->socket, zeros, kind == BULK ? CHUNK : 1) > 0)
		if (kind != BULK)
			return DONE;
	return errno == EAGAIN ? PENDING : BROKEN;
}

int main(int count, char **arguments)
{
	struct epoll_event events[EVENTS];
	int poll = epoll_create1(0);
	SSL_CTX *context;
	enum kind kind;

	require(count >= 3, "run without KIND PORT...");
	signal(SIGPIPE, SIG_IGN);
	kind = parse_kind(arguments[1]);
	context = kind < RECORDED ? context_new(kind, true) : NULL;
	flights_load();
	for (int i = 2; i < count; i++)
		listen_on(arguments[i], poll);
	fputs("listening\n", stderr);
	for (;;) {
		int ready = epoll_wait(poll, events, EVENTS, -1);

		for (int i = 0; i < ready; i++) {
			struct connection *connection = events[i].data.ptr;

			if (!connection->is_server)
				accept_all(connection->socket, poll, context);
			else if (serve(connection, kind) != PENDING)
				connection_close(connection);
		}
	}
}
