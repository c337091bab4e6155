/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One non-blocking connection of the benchmark's TLS client or server. After the handshake, the server either sends one
 * byte and closes, or streams data indefinitely.
 *
 * A connection can run real TLS or replay a recorded handshake. The keys and the recordings are files in the working
 * directory.
 */
#ifndef WEIR_BENCH_TALK_H
#define WEIR_BENCH_TALK_H

#include <netinet/in.h>
#include <openssl/ssl.h>
#include <stdbool.h>

#define FLIGHTS 3 /* in a TLS 1.3 handshake: client, server, client */
#define FLIGHT_MAX_BYTES 8192
#define CHUNK (128 * 1024)
#define EVENTS 128

enum kind { FULL, RESUMED, RECORDED, BULK, KINDS };

enum progress { PENDING, DONE, BROKEN };

struct connection {
	int socket;
	bool is_server;
	bool handshake_done;
	SSL *tls;   /* NULL if a recorded handshake is replayed instead of real TLS */
	int flight; /* the index of the current flight (the handshake messages that one side sends in one go) */
	size_t at;  /* the number of bytes of the current TLS flight that have been sent or received */
	double start_time;
	long received; /* bytes received after the handshake */
};

void require(bool condition, const char *what);
enum kind parse_kind(const char *name);
struct sockaddr_in address_of(const char *address, const char *port);
int socket_new(void);
SSL_CTX *context_new(enum kind kind, bool is_server);
FILE *flight_open(int flight, const char *mode);
void flights_load(void);

/* Creates a connection and adds it to epoll. Pass a NULL context to replay recorded bytes instead of running TLS. */
struct connection *connection_new(int socket, int poll, SSL_CTX *context, bool is_server);
enum progress connection_handshake(struct connection *connection);
void connection_close(struct connection *connection);

#endif
