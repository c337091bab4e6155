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
	char bytes[FLIGHT_ROOM];
	size_t length;
} flights[FLIGHTS];

void require(bool holds, const char *what)
{
	if (holds)
		return;
	fprintf(stderr, "cannot %s (last error: %s)\n", what, strerror(errno));
	ERR_print_errors_fp(stderr);
	exit(1);
}

enum kind kind_named(const char *name)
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

		flights[i].length = fread(flights[i].bytes, 1, FLIGHT_ROOM, file);
		require(flights[i].length && !fclose(file), "read a recorded flight");
	}
}

struct talk *talk_new(int socket, int poll, SSL_CTX *context, bool is_server)
{
	struct talk *talk = malloc(sizeof(*talk));
	struct epoll_event event = { .events = EPOLLIN | EPOLLOUT | EPOLLET, .data.ptr = talk };

	require(talk && !epoll_ctl(poll, EPOLL_CTL_ADD, socket, &event), "watch a connection");
	*talk = (struct talk){ .socket = socket, .is_server = is_server };
	if (context) {
		talk->tls = SSL_new(context);
		require(talk->tls && SSL_set_fd(talk->tls, socket), "begin TLS");
	}
	return talk;
}

/*
 * Replays a recorded TLS handshake, one flight (a group of handshake messages) at a time. Sends this side's flights,
 * and checks that the peer's flights match the recording.
 */
static enum progress replay(struct talk *talk)
{
	char got[FLIGHT_ROOM];

	while (talk->flight < FLIGHTS) {
		const char *next = flights[talk->flight].bytes + talk->at;
		size_t left = flights[talk->flight].length - talk->at;
		bool sends = talk->flight % 2 == talk->is_server;
		ssize_t passed = sends ? write(talk->socket, next, left) : read(talk->socket, got, left);

		if (passed < 0 && errno == EAGAIN)
			return WAITS;
		if (passed <= 0 || (!sends && memcmp(got, next, passed)))
			return BROKEN;
		talk->at += passed;
		if ((size_t)passed == left) {
			talk->flight++;
			talk->at = 0;
		}
	}
	return DONE;
}

static enum progress negotiate(struct talk *talk)
{
	switch (SSL_get_error(talk->tls, talk->is_server ? SSL_accept(talk->tls) : SSL_connect(talk->tls))) {
	case SSL_ERROR_NONE:
		return DONE;
	case SSL_ERROR_WANT_READ:
	case SSL_ERROR_WANT_WRITE:
		return WAITS;
	default:
		ERR_clear_error(); /* otherwise the next connection would see this error too */
		return BROKEN;
	}
}

enum progress talk_shake(struct talk *talk)
{
	enum progress progress = DONE;

	if (!talk->has_shaken)
		progress = talk->tls ? negotiate(talk) : replay(talk);
	talk->has_shaken = progress == DONE;
	return progress;
}

void talk_end(struct talk *talk)
{
	if (talk->tls) /* mark the shutdown as clean, or OpenSSL would not resume the session */
		SSL_set_shutdown(talk->tls, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
	SSL_free(talk->tls);
	close(talk->socket);
	free(talk);
}
