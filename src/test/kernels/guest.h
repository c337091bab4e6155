/* SPDX-License-Identifier: Apache-2.0 */
/* Declarations shared by guest.c and packets.c. */
#ifndef WEIR_GUEST_H
#define WEIR_GUEST_H

#include <linux/bpf.h>
#include <stdbool.h>
#include "abi/abi.h"

/* Records a test result, and prints it as "ok <what>" or "FAIL <what>". Returns whether the test passed. */
bool check(bool passed, const char *what);

/* Returns the loaded map with this name, or NULL. */
struct bpf_map *map_of(const char *name);

/* Returns the file descriptor of the loaded program with this name, or a negative number. */
int program_of(const char *name);

/* Reads one element of an array map. Leaves *value unchanged if there is no such element. */
void read_element(const char *map, __u32 index, void *value);

/* Configures one listener on port 80. It has one IPv4 and one IPv6 target, both reached through "interface". */
void configure(int interface);

/* Opens connections through the XDP and TC programs. Returns how many became established in the flow table. */
int send_packets(int interface);

/* Sets all flow timeouts to 0, so that every flow expires. */
void end_all_flows(void);

#endif
