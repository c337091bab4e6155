/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Lists the types and maps shared with user space, so that clang emits BTF for all of them. The object has no programs.
 * User space loads it to create the maps.
 */
#include "abi/diagnosis_maps.h"
#include "abi/hello_maps.h"

/*
 * This struct has one member for every struct and enum of abi/abi.h. Each member is named after its type. Reordering
 * the members changes the ABI hash, and therefore the name of the directory in which the maps are pinned.
 */
struct abi {
	struct flow_key flow_key;
	struct hop hop;
	struct client_hop client_hop;
	struct tunnel tunnel;
	struct flow flow;
	struct flow_addresses flow_addresses;
	struct packet packet;
	struct flow_home flow_home;
	struct flow_entry flow_entry;
	struct end_rewrite end_rewrite;
	struct rewrite rewrite;
	struct flow_bucket flow_bucket;
	struct service_key service_key;
	struct range_key range_key;
	struct service service;
	struct route_key route_key;
	struct route route;
	struct group group;
	struct answer answer;
	struct target target;
	struct target_key target_key;
	struct target_counters target_counters;
	struct source_key source_key;
	struct connection_key connection_key;
	struct connection_counts connection_counts;
	struct handshake_counts handshake_counts;
	struct flow_totals flow_totals;
	struct direct_connection direct_connection;
	struct fragment_key fragment_key;
	struct fragment fragment;
	struct link link;
	struct retiring_link retiring_link;
	struct own_address own_address;
	struct announcement_key announcement_key;
	struct server_mac server_mac;
	struct settings settings;
	struct waiting_line waiting_line;
	struct quote quote;
	struct scratch scratch;
	struct event event;
	struct expiry expiry;
	struct shadow_owner shadow_owner;
	struct shadow_state shadow_state;
	struct flow_order flow_order;
	struct sni_key sni_key;
	struct hello_counts hello_counts;
	struct hello_state hello_state;
	struct arrival arrival;
	struct segment segment;
	struct hello_reader hello_reader;
	struct span span;
	struct hello hello;
	struct hello_set hello_set;
	struct target_options target_options;
	struct hello_scratch hello_scratch;
	struct port_slot port_slot;
	struct port_set port_set;
	struct port_key port_key;
	struct port_offer port_offer;
	struct check_key check_key;
	struct check check;
	struct port_choice port_choice;
	struct load load;
	struct access_key access_key;
	struct proxy_options proxy_options;
	struct persistence_key persistence_key;
	struct persistence persistence;
	struct first_choice first_choice;
	struct saved_syn saved_syn;
	struct choice choice;
	struct flow_ends flow_ends;
	struct failure_key failure_key;
	struct failure failure;
	struct failure_mark failure_mark;
	struct budget budget;
	struct trace_filter trace_filter;
	struct trace trace;
	struct tracing tracing;
	struct question question;

	enum family family;
	enum direction direction;
	enum flow_state flow_state;
	enum flow_flag flow_flag;
	enum flow_mode flow_mode;
	enum reason reason;
	enum service_flag service_flag;
	enum port_bit port_bit;
	enum link_flag link_flag;
	enum settings_flag settings_flag;
	enum expiry_pause expiry_pause;
	enum event_type event_type;
	enum order_work order_work;
	enum order_result order_result;
	enum hello_outcome hello_outcome;
	enum source_number source_number;
	enum reply_cache_size reply_cache_size;
	enum failure_kind failure_kind;
	enum budget_number budget_number;
	enum trace_hook trace_hook;
	enum trace_verdict trace_verdict;
	enum choice_by choice_by;
	enum handshake_event handshake_event;
};

struct abi abi;
