// SPDX-License-Identifier: Apache-2.0
#include "talk.h"
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

static struct flight {
	char bytes[FLIGHT_MAX_BYTES];
	size_t length;
} flights[FLIGHTS];

void require(bool condition, const char *what)
{
	if (condition)
		return;
	fprintf(stderr, "cannot %s (last error: %s)\n", what, strerror(errno));
	ERR_print_errors_fp(stderr);
	exit(1);
}

enum kind parse_kind(const char *name)
{
	static const char *const names[KINDS] = { "FULL", "RESUMED", "RECORDED", "BULK" };
	enum kind kind = FULL;

	while (kind < KINDS && strcmp(name, names[kind]))
		kind++;
	require(kind < KINDS, "find that kind of handshake");
	return kind;
}

struct sockaddr_in address_of(const char *address, const char *port)
{
	struct sockaddr_in made = { .sin_family = AF_INET, .sin_port = htons(atoi(port)) };

	require(inet_pton(AF_INET, address, &made.sin_addr) == 1, "read the address");
	return made;
}

int socket_new(void)
{
	int made = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;

	require(made >= 0 && !setsockopt(made, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), "make a socket");
	return made;
}

/*
 * Creates a TLS context. The session resumption benchmark (RESUMED) uses TLS 1.2, because TLS 1.3 would perform a key
 * exchange even when it resumes a session.
 */
SSL_CTX *context_new(enum kind kind, bool is_server)
{
	SSL_CTX *context = SSL_CTX_new(TLS_method());

	require(context && SSL_CTX_set_max_proto_version(context, kind == RESUMED ? TLS1_2_VERSION : TLS1_3_VERSION) &&
			SSL_CTX_set_cipher_list(context, "ECDHE-ECDSA-AES128-GCM-SHA256") &&
			SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") &&
			SSL_CTX_set1_groups_list(context, "X25519:P-256") && SSL_CTX_set_num_tickets(context, 0),
		"set up TLS");
	SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
	if (is_server)
		require(SSL_CTX_use_certificate_file(context, "certificate.pem", SSL_FILETYPE_PEM) == 1 &&
				SSL_CTX_use_PrivateKey_file(context, "key.pem", SSL_FILETYPE_PEM) == 1,
			"read certificate.pem and key.pem");
	return context;
}

FILE *flight_open(int flight, const char *mode)
{
	char name[32];
	FILE *file;

	snprintf(name, sizeof(name), "flight-%d", flight);
	file = fopen(name, mode);
	require(file, "open a recorded flight");
	return file;
}

void flights_load(void)
{
	for (int i = 0; i < FLIGHTS; i++) {
		FILE *file = flight_open(i, "r");

		flights[i].length = fread(flights[i].bytes, 1, FLIGHT_MAX_BYTES, file);
		require(flights[i].length && !fclose(file), "read a recorded flight");
	}
}

struct connection *connection_new(int socket, int poll, SSL_CTX *context, bool is_server)
{
	struct connection *connection = malloc(sizeof(*connection));
	struct epoll_event event = { .events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = connection };

	require(connection && !epoll_ctl(poll, EPOLL_CTL_ADD, socket, &event), "watch a connection");
	*connection = (struct connection){ .socket = socket, .is_server = is_server };
	if (context) {
		connection->tls = SSL_new(context);
		require(connection->tls && SSL_set_fd(connection->tls, socket), "begin TLS");
	}
	return connection;
}

/*
 * Replays a recorded TLS handshake, one flight (a group of handshake messages) at a time. Sends this side's flights,
 * and checks that the peer's flights match the recording.
 */
static enum progress replay(struct connection *connection)
{
	char got[FLIGHT_MAX_BYTES];

	while (connection->flight < FLIGHTS) {
		const char *next = flights[connection->flight].bytes + connection->at;
		size_t left = flights[connection->flight].length - connection->at;
		bool sends = connection->flight % 2 == connection->is_server;
		ssize_t passed = sends ? write(connection->socket, next, left) : read(connection->socket, got, left);

		if (passed < 0 && errno == EAGAIN)
			return PENDING;
		if (passed <= 0 || (!sends && memcmp(got, next, passed)))
			return BROKEN;
		connection->at += passed;
		if ((size_t)passed == left) {
			connection->flight++;
			connection->at = 0;
		}
	}
	return DONE;
}

static enum progress negotiate(struct connection *connection)
{
	switch (SSL_get_error(connection->tls,
			      connection->is_server ? SSL_accept(connection->tls) : SSL_connect(connection->tls))) {
	case SSL_ERROR_NONE:
		return DONE;
	case SSL_ERROR_WANT_READ:
	case SSL_ERROR_WANT_WRITE:
		return PENDING;
	default:
		ERR_clear_error(); /* otherwise the next connection would see this error too */
		return BROKEN;
	}
}

enum progress connection_handshake(struct connection *connection)
{
	enum progress progress = DONE;

	if (!connection->handshake_done)
		progress = connection->tls ? negotiate(connection) : replay(connection);
	connection->handshake_done = progress == DONE;
	return progress;
}

void connection_close(struct connection *connection)
{
	if (connection->tls) /* mark the shutdown as clean, or OpenSSL would not resume the session */
		SSL_set_shutdown(connection->tls, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
	SSL_free(connection->tls);
	close(connection->socket);
	free(connection);
}
