/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs in a virtual machine. Loads the data path's BPF objects with one shared set of maps, and sends packets through
 * them. Prints one line per check, beginning with "ok" or "FAIL". The exit code is 1 if a check failed.
 *
 *   guest DIRECTORY INTERFACE PEER
 *
 * INTERFACE and PEER are the ends of a veth pair; see trials.sh for their addresses and neighbours.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_link.h>
#include <linux/pkt_cls.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <time.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include "guest.h"

#define TCX_INGRESS 46
#define LOG_SIZE (16 << 20) /* the largest verifier log that Linux 5.15 accepts */
#define LOG_STATISTICS 4

static const char *const object_names[] = { "weir_xdp",   "weir_tc",    "weir_expire",
					    "weir_order", "weir_hello", "weir_lost" };
#define OBJECTS 6
#define PROGRAMS 8 /* the most programs in one object */
static struct bpf_object *objects[OBJECTS];
static char log_text[LOG_SIZE];
static int failures;

bool check(bool passed, const char *what)
{
	printf("%s %s\n", passed ? "ok" : "FAIL", what);
	failures += !passed;
	return passed;
}

static bool kernel_is_at_least(int major, int minor)
{
	struct utsname name;
	int running_major = 0, running_minor = 0;

	uname(&name);
	sscanf(name.release, "%d.%d", &running_major, &running_minor);
	return running_major > major || (running_major == major && running_minor >= minor);
}

struct bpf_map *map_of(const char *name)
{
	struct bpf_map *map = NULL;

	for (int i = 0; i < OBJECTS && !map; i++)
		map = objects[i] ? bpf_object__find_map_by_name(objects[i], name) : NULL;
	return map;
}

int program_of(const char *name)
{
	struct bpf_program *program = NULL;

	for (int i = 0; i < OBJECTS && !program; i++)
		program = bpf_object__find_program_by_name(objects[i], name);
	return program ? bpf_program__fd(program) : -1;
}

/* Prints the end of the verifier's log, which has the reason for the rejection. */
static void print_log_end(void)
{
	char *at = log_text + strlen(log_text);

	for (int lines = 0; at > log_text && lines < 40; at--)
		lines += at[-1] == '\n';
	printf("%s\n", at);
}

/*
 * Returns the descriptor of an already loaded map with the same name, or -1 if there is none. This lets the BPF objects
 * share their maps.
 */
static int shared_map(const struct bpf_map *map)
{
	LIBBPF_OPTS(bpf_map_create_opts, options, .map_flags = BPF_F_MMAPABLE);
	const struct bpf_map *loaded = map_of(bpf_map__name(map));
	static int settings = -1;

	if (!bpf_map__is_internal(map) && strcmp(bpf_map__name(map), "settings"))
		return loaded ? bpf_map__fd(loaded) : -1;
	/*
	 * User space writes the settings to the map "settings", but the BPF programs read them from a global variable
	 * in .bss. So both must be the same kernel map. See bpf/abi/config_maps.h.
	 */
	if (settings < 0)
		settings = bpf_map_create(BPF_MAP_TYPE_ARRAY, "settings", sizeof(__u32), bpf_map__value_size(map), 1,
					  &options);
	return settings;
}

/* Opens a BPF object file, and makes it share the maps of the objects that are already loaded. */
static struct bpf_object *open_object(const char *directory, const char *name)
{
	struct bpf_object *object;
	struct bpf_map *map;
	char path[256];

	snprintf(path, sizeof(path), "%s/%s.bpf.o", directory, name);
	object = bpf_object__open_file(path, NULL);
	if (!object)
		return NULL;
	bpf_object__for_each_map(map, object)
	{
		const int shared = shared_map(map);

		if (shared >= 0 && bpf_map__reuse_fd(map, shared))
			printf("FAIL cannot share %s\n", bpf_map__name(map));
	}
	return object;
}

/* Loads all programs of an object, and prints the verifier's instruction count for each program. */
static struct bpf_object *load_object(const char *directory, const char *name)
{
	struct bpf_object *object = open_object(directory, name);
	struct bpf_program *program;
	static char logs[PROGRAMS][LOG_SIZE / PROGRAMS];
	const char *statistics;
	int count = 0;

	if (!object)
		return NULL;
	bpf_object__for_each_program(program, object)
	{
		bpf_program__set_log_buf(program, logs[count++ % PROGRAMS], sizeof(logs[0]));
		bpf_program__set_log_level(program, LOG_STATISTICS);
	}
	if (bpf_object__load(object)) {
		bpf_object__close(object);
		return NULL;
	}
	count = 0;
	bpf_object__for_each_program(program, object)
	{
		statistics = strstr(logs[count++ % PROGRAMS], "processed ");
		printf("ok verifier: %s %s", bpf_program__name(program), statistics ? statistics : "\n");
	}
	return object;
}

/* Loads one program alone, and prints the verifier's log if the load fails. */
static void explain_program(const char *directory, const char *name, const char *only)
{
	struct bpf_object *object = open_object(directory, name);
	struct bpf_program *program;

	log_text[0] = 0;
	bpf_object__for_each_program(program, object)
	{
		bpf_program__set_autoload(program, !strcmp(only, bpf_program__name(program)));
		/*
		 * Provide a buffer for the verifier's log. At the default log level, libbpf fills the buffer only if
		 * the load fails.
		 */
		bpf_program__set_log_buf(program, log_text, sizeof(log_text));
	}
	if (bpf_object__load(object)) {
		printf("FAIL verifier: %s\n", only);
		print_log_end();
	}
	bpf_object__close(object);
}

/* Loads an object's programs one at a time, because libbpf stops at the first program that the verifier refuses. */
static void explain_object(const char *directory, const char *name)
{
	struct bpf_object *object = open_object(directory, name);
	struct bpf_program *program;

	if (!object)
		return;
	bpf_object__for_each_program(program, object)
	{
		explain_program(directory, name, bpf_program__name(program));
	}
	bpf_object__close(object);
}

static bool load(const char *directory)
{
	char line[128];
	int passed = 0;

	for (int i = 0; i < OBJECTS; i++) {
		objects[i] = load_object(directory, object_names[i]);
		if (!objects[i])
			explain_object(directory, object_names[i]);
		snprintf(line, sizeof(line), "load: %s", object_names[i]);
		passed += check(objects[i], line);
	}
	return passed == OBJECTS;
}

static void attach_tc(int interface, enum bpf_tc_attach_point point, const char *program)
{
	LIBBPF_OPTS(bpf_tc_hook, hook, .ifindex = interface, .attach_point = BPF_TC_INGRESS | BPF_TC_EGRESS);
	LIBBPF_OPTS(bpf_tc_opts, options, .prog_fd = program_of(program), .handle = 1, .priority = 1);
	char line[128];
	int error = bpf_tc_hook_create(&hook);

	hook.attach_point = point;
	if (!error || error == -EEXIST)
		error = bpf_tc_attach(&hook, &options);
	snprintf(line, sizeof(line), "attach: %s by clsact (%s)", program, error ? strerror(-error) : "done");
	check(!error, line);
}

static void attach(int interface, int peer)
{
	LIBBPF_OPTS(bpf_link_create_opts, no_options);

	/* Attach in native mode. BPF_PROG_TEST_RUN needs native XDP on the ingress interface of the test packets. */
	check(!bpf_xdp_attach(interface, program_of("weir_xdp"), XDP_FLAGS_DRV_MODE, NULL), "attach: weir_xdp, native");
	check(!bpf_xdp_attach(peer, program_of("weir_xdp"), XDP_FLAGS_SKB_MODE, NULL), "attach: weir_xdp, generic");
	check(bpf_link_create(program_of("weir_xdp"), if_nametoindex("lo"), BPF_XDP, &no_options) >= 0,
	      "attach: weir_xdp by a link");
	attach_tc(interface, BPF_TC_INGRESS, "weir_ingress");
	check(!bpf_map_update_elem(bpf_map__fd(map_of("tc_program")), &(__u32){ 0 },
				   &(int){ program_of("weir_ingress") }, BPF_ANY),
	      "attach: weir_ingress as the tail call of weir_egress");
	attach_tc(interface, BPF_TC_EGRESS, "weir_egress");
	if (kernel_is_at_least(6, 6))
		check(bpf_link_create(program_of("weir_ingress"), peer, TCX_INGRESS, &no_options) >= 0,
		      "attach: weir_ingress by TCX");
	else
		printf("-- no TCX before 6.6: the node takes clsact\n");
}

/* Makes every flow time out, starts the timer, and waits until no flow is left. */
static void expire(int flows)
{
	unsigned char frame[64] = { 0 };
	LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = frame, .data_size_in = sizeof(frame));
	const struct timespec moment = { .tv_nsec = 10 * 1000 * 1000 };
	struct expiry expiry = { .expired = 0 };
	char line[128];
	int deadline = 1000;

	check(!bpf_prog_test_run_opts(program_of("weir_expire"), &run) && run.retval == TC_ACT_OK,
	      "expiry: the timer starts");
	while (deadline-- && (int)expiry.expired < flows) {
		nanosleep(&moment, NULL);
		read_element("expiry_state", 0, &expiry);
	}
	snprintf(line, sizeof(line), "expiry: %llu of %d flows removed by the timer, %lld left", expiry.expired, flows,
		 expiry.flows);
	check((int)expiry.expired == flows && !expiry.flows, line);
}

int main(int count, char **arguments)
{
	int interface, flows;

	if (count != 4)
		return 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	libbpf_set_print(NULL);
	if (!load(arguments[1]))
		return 1;
	interface = if_nametoindex(arguments[2]);
	attach(interface, if_nametoindex(arguments[3]));
	configure(interface);
	flows = send_packets(interface);
	end_all_flows();
	expire(flows);
	return failures > 0;
}
