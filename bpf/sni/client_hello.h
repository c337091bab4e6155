/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds the server name in a TLS ClientHello (RFC 8446 section 4.1.2, RFC 6066 section 3). The input may arrive in
 * pieces of any size.
 */
#ifndef WEIR_SNI_CLIENT_HELLO_H
#define WEIR_SNI_CLIENT_HELLO_H

#include "abi/hello_maps.h"
#include "packet/packet.h"
#include "sni/proxy_header.h"

#define RECORD_HEADER 5
#define RECORD_HANDSHAKE 22
#define RECORD_MAJOR_VERSION 3
#define RECORD_MAX_BYTES 16384
#define HANDSHAKE_CLIENT_HELLO 1
#define VERSION_AND_RANDOM 34
#define EXTENSION_SERVER_NAME 0
#define NAME_MAX_BYTES 254 /* including a trailing dot */

/*
 * The parser returns these codes while it has not finished. They are negative to avoid clashing with its final results
 * (enum hello_outcome).
 */
#define READ_CONTINUE -1
#define READ_MORE -2 /* the parser needs more bytes from the client */

/*
 * The ClientHello field that the parser reads next. Keep the order of these constants, for two reasons:
 * - The parser treats every field before FIELD_NAME as an integer.
 * - Their numbers are stored in a BPF map, whose contents survive an upgrade.
 */
enum field {
	FIELD_MESSAGE, /* the handshake message's type and length */
	FIELD_SESSION, /* the length of the session ID; the next three constants also stand for length fields */
	FIELD_CIPHERS,
	FIELD_COMPRESSIONS,
	FIELD_EXTENSIONS,
	FIELD_EXTENSION, /* one extension's type and length */
	FIELD_NAMES, /* the length of the server name list */
	FIELD_NAME_HEAD, /* one name's type and length */
	FIELD_NAME,
	FIELD_PROXY_HEADER, /* an optional PROXY protocol header, which precedes the ClientHello */
};

/* Reads one byte of a PROXY protocol header. If the stream has no such header, switches to parsing TLS. */
static __always_inline int read_proxy_header(struct hello_reader *reader, __u8 first_byte, __u8 byte)
{
	enum proxy_header header = may_begin_proxy_header(first_byte) ? proxy_header_read(reader, first_byte, byte) :
									PROXY_HEADER_COMPLETE;

	if (header == PROXY_HEADER_COMPLETE)
		*reader = (struct hello_reader){
			.at = reader->at, .start = reader->at, .field = FIELD_MESSAGE, .wanted = 4
		};
	return header == PROXY_HEADER_INVALID ? HELLO_NOT_TLS : READ_CONTINUE;
}

/*
 * Tells the parser which field comes next, how many bytes to skip before it, and how long it is. Returns:
 * - READ_CONTINUE if the field fits into the ClientHello.
 * - HELLO_NO_NAME if the ClientHello ends cleanly, with no further extension.
 * - HELLO_UNREADABLE if the ClientHello is truncated.
 */
static __always_inline int reader_expect(struct hello_reader *reader, __u32 skip, enum field field, __u32 bytes)
{
	if (skip + bytes > reader->left)
		return skip == reader->left && (field == FIELD_EXTENSIONS || field == FIELD_EXTENSION) ?
			       HELLO_NO_NAME :
			       HELLO_UNREADABLE;
	reader->left -= skip + bytes;
	reader->skip = skip;
	reader->field = field;
	reader->wanted = bytes;
	reader->value = 0;
	return READ_CONTINUE;
}

/*
 * Starts parsing a TLS vector (a length-prefixed list), and limits the parser to the vector's length. The last two
 * parameters give the type and size of the vector's first field.
 */
static __always_inline int reader_enter(struct hello_reader *reader, __u32 length, enum field field, __u32 bytes)
{
	if (length > reader->left)
		return HELLO_UNREADABLE;
	reader->left = length;
	return reader_expect(reader, 0, field, bytes);
}

static __always_inline int read_field(struct hello_reader *reader)
{
	__u32 value = reader->value, length = value & 0xffff;

	switch (reader->field) {
	case FIELD_MESSAGE:
		reader->left = value & 0xffffff;
		return value >> 24 == HANDSHAKE_CLIENT_HELLO ?
			       reader_expect(reader, VERSION_AND_RANDOM, FIELD_SESSION, 1) :
			       HELLO_UNREADABLE;
	case FIELD_SESSION:
		return reader_expect(reader, length, FIELD_CIPHERS, 2);
	case FIELD_CIPHERS:
		return reader_expect(reader, length, FIELD_COMPRESSIONS, 1);
	case FIELD_COMPRESSIONS:
		return reader_expect(reader, length, FIELD_EXTENSIONS, 2);
	case FIELD_EXTENSIONS:
		return reader_enter(reader, length, FIELD_EXTENSION, 4);
	case FIELD_EXTENSION:
		return value >> 16 == EXTENSION_SERVER_NAME ? reader_enter(reader, length, FIELD_NAMES, 2) :
							      reader_expect(reader, length, FIELD_EXTENSION, 4);
	case FIELD_NAMES:
		return reader_enter(reader, length, FIELD_NAME_HEAD, 3);
	case FIELD_NAME_HEAD:
		if (value >> 16 || !length || length > reader->left) /* the only valid type is host_name (0) */
			return HELLO_UNREADABLE;
		return length > NAME_MAX_BYTES ? HELLO_UNKNOWN_NAME : reader_expect(reader, 0, FIELD_NAME, length);
	default:
		return HELLO_ROUTED;
	}
}

static __always_inline int read_record_header(struct hello_reader *reader, __u8 byte)
{
	__u32 index = reader->header++;

	if ((index == 0 && byte != RECORD_HANDSHAKE) || (index == 1 && byte != RECORD_MAJOR_VERSION))
		return reader->at - reader->start <= RECORD_HEADER ? HELLO_NOT_TLS : HELLO_UNREADABLE;
	reader->record = reader->record << 8 | byte; /* keeps the header's last two bytes, which are the length */
	return index == RECORD_HEADER - 1 && (!reader->record || reader->record > RECORD_MAX_BYTES) ? HELLO_UNREADABLE :
												      READ_CONTINUE;
}

/*
 * Appends a byte to the server name. Returns false if the byte is not allowed in a name. "*" is refused because it
 * would match a wildcard route.
 */
static __always_inline bool read_name(struct hello *hello, __u8 byte)
{
	struct hello_reader *reader = &hello->reader;

	if (byte <= ' ' || byte > '~' || byte == '*' || (byte == '.' && !reader->name_length))
		return false;
	if (byte == '.' && reader->wanted == 1)
		return true;
	if (byte == '.' && !reader->first_label)
		reader->first_label = reader->name_length;
	hello->name[reader->name_length++] = byte >= 'A' && byte <= 'Z' ? byte + ('a' - 'A') : byte;
	return true;
}

/*
 * Parses one byte, or skips a run of bytes. This function is global, so that the verifier checks it once and not for
 * each loop iteration.
 */
__noinline int read_step(struct hello *hello)
{
	struct hello_reader *reader;
	__u32 step;
	__u8 byte;

	if (!hello)
		return HELLO_UNREADABLE;
	reader = &hello->reader;
	if (reader->at >= hello->spans[0].to)
		return reader->at >= HELLO_ROOM ? HELLO_UNREADABLE : READ_MORE;
	byte = hello->bytes[at_most(reader->at, HELLO_ROOM)];
	if (reader->field == FIELD_PROXY_HEADER)
		return read_proxy_header(reader, hello->bytes[0], byte);
	if (reader->header < RECORD_HEADER) {
		reader->at++;
		return read_record_header(reader, byte);
	}
	step = reader->skip ? min_u32(min_u32(reader->skip, reader->record), hello->spans[0].to - reader->at) : 1;
	reader->at += step;
	reader->record -= step;
	if (!reader->record)
		reader->header = 0;
	if (reader->skip) {
		reader->skip -= step;
		return READ_CONTINUE;
	}
	if (reader->field == FIELD_NAME && !read_name(hello, byte))
		return HELLO_UNKNOWN_NAME;
	reader->value = reader->value << 8 | byte;
	return --reader->wanted ? READ_CONTINUE : read_field(reader);
}

#define READ_STEPS 128

__noinline int read_steps(struct hello *hello)
{
	int result = READ_CONTINUE;

#pragma clang loop unroll(disable)
	for (int i = 0; i < READ_STEPS && result == READ_CONTINUE; i++)
		result = read_step(hello);
	return result;
}

/* Parses the buffered ClientHello up to the first missing byte. Returns an enum hello_outcome, or READ_MORE. */
__noinline int hello_read(struct hello *hello)
{
	int result = READ_CONTINUE;

#pragma clang loop unroll(disable)
	for (int i = 0; i <= HELLO_ROOM / READ_STEPS && result == READ_CONTINUE; i++)
		result = read_steps(hello);
	return result;
}

/* Whether any part of the ClientHello has arrived. */
static __always_inline bool hello_has_begun(const struct hello *hello)
{
	__u32 beyond_gaps = 0;

	for (int i = 1; i < HELLO_SPANS; i++)
		beyond_gaps |= hello->spans[i].to;
	return beyond_gaps || hello->spans[0].to != hello->reader.start;
}

/*
 * Copies the server name into the key, skipping the name's first "from" bytes. The name is zero-padded, so a fixed-size
 * copy is safe.
 */
static __always_inline void name_copy(struct sni_key *key, const struct hello *hello, __u8 from)
{
	__builtin_memcpy((__u64 *)key->name, (const __u64 *)(hello->name + from), NAME_ROOM);
}

/*
 * Finds the SNI route for the server name. If no route has the exact name, the first label is replaced with "*" and the
 * lookup is repeated. Stores the route in binding->route, or returns false if there is none.
 */
__noinline bool sni_route_find(struct hello *hello)
{
	/*
	 * Build the map key in per-CPU scratch memory. Before Linux 6.2, the verifier rejects a key that points into a
	 * function argument.
	 */
	struct hello_scratch *binding = hello_scratch_find();
	const struct route *route;

	if (!hello || !binding)
		return false;
	binding->name.proxy = hello->proxy;
	binding->name.pad = 0;
	name_copy(&binding->name, hello, 0);
	route = bpf_map_lookup_elem(&sni_routes, &binding->name);
	if (!route && hello->reader.first_label) {
		name_copy(&binding->name, hello, hello->reader.first_label - 1);
		binding->name.name[0] = '*';
		route = bpf_map_lookup_elem(&sni_routes, &binding->name);
	}
	if (!route)
		return false;
	binding->route = *route;
	return true;
}

#endif
