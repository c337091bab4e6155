// SPDX-License-Identifier: Apache-2.0
/*
 * Usage: record NAME
 *
 * Performs a full TLS handshake in memory, with NAME as the server name. Writes each flight of handshake messages to a
 * file.
 */
#include "talk.h"

int main(int count, char **arguments)
{
	SSL *ends[2];

	require(count == 2, "run without NAME");
	for (int i = 0; i < 2; i++) {
		ends[i] = SSL_new(context_new(FULL, i));
		require(ends[i], "begin TLS");
		SSL_set_bio(ends[i], BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
	}
	SSL_set_connect_state(ends[0]);
	SSL_set_accept_state(ends[1]);
	require(SSL_set_tlsext_host_name(ends[0], arguments[1]), "set the server name");
	for (int i = 0; i < FLIGHTS; i++) {
		FILE *file = flight_open(i, "w");
		char bytes[FLIGHT_MAX_BYTES];
		int length;

		SSL_do_handshake(ends[i % 2]);
		length = BIO_read(SSL_get_wbio(ends[i % 2]), bytes, sizeof(bytes));
		require(length > 0 && fwrite(bytes, length, 1, file) && !fclose(file), "record a flight");
		BIO_write(SSL_get_rbio(ends[1 - i % 2]), bytes, length);
	}
	require(SSL_do_handshake(ends[1]) == 1, "complete the handshake");
	return 0;
}
