/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Finds the server name in a ClientHello (RFC 8446 section 4.1.2, RFC 6066 section 3). It reads a byte at a time and jumps over what it
 * does not need, so that records and segments may end anywhere, and no byte is read twice when more come.
 */
#ifndef WEIR_SNI_CLIENT_HELLO_H
#define WEIR_SNI_CLIENT_HELLO_H

#include "abi/hello_maps.h"
#include "packet/packet.h"

#define RECORD_HEADER 5
#define RECORD_HANDSHAKE 22
#define RECORD_MAJOR_VERSION 3
#define RECORD_MOST 16384
#define HANDSHAKE_CLIENT_HELLO 1
#define VERSION_AND_RANDOM 34
#define EXTENSION_SERVER_NAME 0
#define NAME_MOST 254 /* with a final dot */

/* In place of an enum hello_outcome, of which HELLO_ROUTED here means no more than that there is a name. */
#define READ_ON -1
#define READ_MORE -2 /* all that has come is read */

/* What is read next: a number, but for the last. */
enum field {
	FIELD_MESSAGE, /* type and length */
	FIELD_SESSION, /* the length of each of these four */
	FIELD_CIPHERS,
	FIELD_COMPRESSIONS,
	FIELD_EXTENSIONS,
	FIELD_EXTENSION, /* type and length */
	FIELD_NAMES, /* length */
	FIELD_NAME_HEAD, /* type and length */
	FIELD_NAME,
};

static __always_inline void reader_begin(struct hello_reader *reader)
{
	*reader = (struct hello_reader){ .field = FIELD_MESSAGE, .wanted = 4 };
}

/* A field of so many bytes follows behind so many others. A hello may end before its extensions, and between them. */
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
	return READ_ON;
}

/* The same at the beginning of a vector of this length, behind which nothing matters. */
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
		if (value >> 16 || !length || length > reader->left) /* there is no other type than host_name */
			return HELLO_UNREADABLE;
		return length > NAME_MOST ? HELLO_UNKNOWN_NAME : reader_expect(reader, 0, FIELD_NAME, length);
	default:
		return HELLO_ROUTED;
	}
}

static __always_inline int read_record_header(struct hello_reader *reader, __u8 byte)
{
	__u32 index = reader->header++;

	if ((index == 0 && byte != RECORD_HANDSHAKE) || (index == 1 && byte != RECORD_MAJOR_VERSION))
		return reader->at <= RECORD_HEADER ? HELLO_NOT_TLS : HELLO_UNREADABLE;
	reader->record = reader->record << 8 | byte; /* the last two stay */
	return index == RECORD_HEADER - 1 && (!reader->record || reader->record > RECORD_MOST) ? HELLO_UNREADABLE :
												 READ_ON;
}

/* False for what no name has: a zero would cut it short, and a star would be taken for a route's. */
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

/* One byte, or one jump. Global functions: the verifier looks at each once, not for each turn of the loop above it. */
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
		return READ_ON;
	}
	if (reader->field == FIELD_NAME && !read_name(hello, byte))
		return HELLO_UNKNOWN_NAME;
	reader->value = reader->value << 8 | byte;
	return --reader->wanted ? READ_ON : read_field(reader);
}

#define READ_STEPS 128

__noinline int read_steps(struct hello *hello)
{
	int result = READ_ON;

#pragma clang loop unroll(disable)
	for (int i = 0; i < READ_STEPS && result == READ_ON; i++)
		result = read_step(hello);
	return result;
}

/* Reads on as far as the hello has come: an enum hello_outcome, or READ_MORE. */
__noinline int hello_read(struct hello *hello)
{
	int result = READ_ON;

#pragma clang loop unroll(disable)
	for (int i = 0; i <= HELLO_ROOM / READ_STEPS && result == READ_ON; i++)
		result = read_steps(hello);
	return result;
}

/* By words; there are enough zeros behind the name. */
static __always_inline void name_copy(struct sni_key *key, const struct hello *hello, __u8 from)
{
	__builtin_memcpy((__u64 *)key->name, (const __u64 *)(hello->name + from), NAME_ROOM);
}

/* Puts the route of a name that was read into the scratch memory: its own, else that for any first label. 0: there is none. */
__noinline int sni_route_find(struct hello *hello)
{
	struct hello_scratch *work = hello_scratch_find();
	const struct route *route;

	if (!hello || !work)
		return 0;
	work->name.proxy = hello->proxy;
	work->name.pad = 0;
	name_copy(&work->name, hello, 0);
	route = bpf_map_lookup_elem(&sni_routes, &work->name);
	if (!route && hello->reader.first_label) {
		name_copy(&work->name, hello, hello->reader.first_label - 1);
		work->name.name[0] = '*';
		route = bpf_map_lookup_elem(&sni_routes, &work->name);
	}
	if (!route)
		return 0;
	work->route = *route;
	return 1;
}

#endif
